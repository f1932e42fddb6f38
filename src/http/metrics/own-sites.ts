/**
 * Reads the status records that sites send to a centre, for `http-sites-metrics`. A primary reads only the records in
 * its own slots, so each site appears in the metrics of exactly one node.
 */
import { SlotState } from "../../../assembly/abi.ts";
import { Gate } from "../../../assembly/settings.ts";
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import { sitesScrapeMsMax } from "../../base/limits.ts";
import { keyHashSlot } from "../../base/redis/hash-slot.ts";
import { prefixesIn } from "../../config/site-prefixes.ts";
import { nodesOf } from "../../deployment/collect/collect.ts";
import { refusalOf, silence, type Words } from "../../deployment/collect/source.ts";
import type { Fleet } from "../../deployment/fleet.ts";
import {
  type AskNode,
  expecting,
  readSites,
  type SiteList,
  withRefusal,
} from "../../deployment/sites/list.ts";
import { LocalPeer } from "../../node/migration/local-peer.ts";
import type { Node } from "../../node/node.ts";
import type { Reply } from "../../resp/reply.ts";
import { statusKeyOf } from "../../uplink/status.ts";
import { KnownSites } from "../known-sites.ts";
import { sitesMetricsText } from "./sites-metrics.ts";

/** An estimate for a command, its reply, and the lines that follow from it. */
const garbageBytesPerCommand = 16 * 1024;

const refusingGates = Gate.DiskError | Gate.AofError | Gate.NoReplicas | Gate.NoMajority;

export class OwnSites {
  private known: KnownSites;
  private running: Promise<SiteList> | undefined;

  constructor(private readonly node: Node) {
    this.known = new KnownSites(node, 0);
  }

  /** An ACL user gets only the sites whose records it may read, because the sites' own users may run INFO, too. */
  async metricsText(user: string | undefined): Promise<string> {
    if (this.node.replication.isReplica) return "";
    this.running ??= this.read().finally(() => {
      this.running = undefined;
    });
    // CLIENT PAUSE holds the commands back. The node's other metrics must not wait for its end.
    const timeout = new Promise<void>((end) => this.node.system.after(sitesScrapeMsMax, end));
    const list = await Promise.race([this.running, timeout]);
    if (list === undefined) return sitesMetricsText([], false);
    const sites = list.sites.filter(
      ({ prefix }) => user === undefined || this.mayRead(user, prefix),
    );
    return sitesMetricsText(sites, list.gaps.length === 0 && sites.length === list.sites.length);
  }

  private async read(): Promise<SiteList> {
    const { cluster, configuration, engine } = this.node;
    const database = configuration.get("http-sites-db");
    if (database !== this.known.database) this.known = new KnownSites(this.node, database);
    const owned = cluster && engine.slots.statesView().map((state) => state & SlotState.Owned);
    const layout = owned === undefined ? "" : latin1Text(owned);
    const ask: AskNode = async (_address, commands) => {
      if (database === 0) return this.run(commands);
      const [selected, ...replies] = await this.run([["SELECT", `${database}`], ...commands]);
      return selected?.type === "error" ? refusalOf("SELECT", selected) : replies;
    };
    const fleet = singlePrimary();
    const expected = prefixesIn(configuration.get("expected-sites"));
    const found = expecting(await this.known.find({ ask, fleet, layout }), expected);
    const prefixes = found.prefixes.filter(
      (prefix) => owned?.[keyHashSlot(statusKeyOf(prefix))] !== 0,
    );
    const list = await readSites(ask, fleet, { ...found, prefixes });
    return this.node.gates.has(refusingGates)
      ? withRefusal(list, "This node refuses writes.")
      : list;
  }

  private async run(commands: readonly Words[]): Promise<Reply[]> {
    const peer = new LocalPeer(this.node);
    const replies = await Promise.all(
      commands.map((words) => new Promise<Reply>((resolve) => peer.call(words, resolve))),
    );
    peer.close();
    this.node.system.garbage?.add(garbageBytesPerCommand * commands.length);
    return replies;
  }

  private mayRead(user: string, prefix: string): boolean {
    const { access, commands } = this.node;
    const row = commands.lookup("hmget");
    // The user may have been deleted while the records were read.
    if (row === undefined || access.user(user) === undefined) return false;
    const words = ["hmget", statusKeyOf(prefix), "report"].map((word) => latin1(word));
    return access.dryRun(user, row, words, this.known.database) === undefined;
  }
}

function singlePrimary(): Fleet {
  const address = "localhost:0";
  const reading = silence("It was not asked for INFO.");
  const nodes = nodesOf([{ address, host: "localhost", role: "primary", reading }], address, 0);
  return { kind: "servers", nowMs: 0, nodes, groups: [], missingRight: null };
}
