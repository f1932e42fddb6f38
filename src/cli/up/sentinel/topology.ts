/** The `Topology` for `atoll up --sentinel`, which runs a primary with its replicas and sentinels. */
import { messageOf } from "../../../base/attempt.ts";
import { poll } from "../../../remote/poll.ts";
import { RespClient } from "../../../remote/resp-client.ts";
import { infoNumber, infoText } from "../../../resp/info-fields.ts";
import type { NodePlace } from "../../../supervisor/node.ts";
import { commandLine, suggest } from "../../../supervisor/texts.ts";
import { placesOf } from "../layout.ts";
import { passwordOf, SENTINEL_SETUP } from "../options.ts";
import { StatusProbe } from "../probe.ts";
import { summarize } from "../summary.ts";
import {
  promoteFreshest,
  replicationInfo,
  TAKEOVER_POLL_MS,
  TAKEOVER_TIMEOUTS_MAX,
} from "../takeover.ts";
import { OK_WITHIN_MS, type Topology, type UpContext } from "../topology.ts";
import { correctFile, storedDownAfterMs, storedPassword, storedPrimary } from "./files.ts";

const PROBE_TIMEOUT_MS = 2_000;
/** Beyond down-after-milliseconds, for an election and for sentinels that have to start first. */
const ELECTION_MS = 5_000;

export class SentinelTopology implements Topology {
  readonly password: string | undefined;
  /** Empty if the user removes the password. */
  private readonly wantedPassword: string | undefined;
  private readonly places: NodePlace[];
  private readonly servers: NodePlace[];
  private readonly sentinels: NodePlace[];
  /** The server that has replaced a dead primary, while the sentinels still name that one. */
  private successor: NodePlace | undefined;

  constructor(private readonly context: UpContext) {
    this.places = placesOf(context.directory, context.layout);
    this.servers = this.places.filter(({ kind }) => kind === "server");
    this.sentinels = this.places.filter(({ kind }) => kind === "sentinel");
    const stored = storedPassword(this.places);
    this.wantedPassword = passwordOf(context.options.serverArguments) ?? stored;
    this.password = this.wantedPassword || undefined;
  }

  /** Sentinels would take a primary that is still starting for dead. But a dead one needs them to be replaced. */
  stages(): NodePlace[][] {
    const { servers, sentinels } = this;
    if (this.context.nodes.size > 0 && this.password !== storedPassword(servers)) {
      const down = suggest("down", this.context.options.directory);
      throw new Error(`the running nodes keep their password; to change it, run ${down} first`);
    }
    const isRunning = servers.some(({ port }) => this.context.nodes.has(port));
    const primary = servers.filter((place) => this.isPrimary(place));
    const replicas = servers.filter((place) => !primary.includes(place));
    return isRunning ? [sentinels, primary, replicas] : [primary, replicas, sentinels];
  }

  prepare(place: NodePlace): void {
    const successor = this.isPrimary(place) ? this.successor : undefined;
    correctFile(place, successor ?? storedPrimary(this.places), this.wantedPassword);
  }

  /**
   * Sentinels that were down as well may find the replicas' data too old. One is then promoted here, which is safe
   * because the primary's process has certainly ended. If the sentinels do not follow in time, the primary returns as
   * its replica.
   */
  async waitForTakeover(place: NodePlace): Promise<void> {
    if (!this.isPrimary(place)) return;
    const roundMs = storedDownAfterMs(this.places) + ELECTION_MS;
    const startMs = performance.now();
    const others = this.servers.filter((each) => each.port !== place.port);
    while (!this.context.isStopping() && this.isPrimary(place)) {
      const infos = await Promise.all(others.map((each) => replicationInfo(each, this.password)));
      this.successor = others.find((_, index) => infoText(infos[index]!, "role") === "master");
      const heirs = others.filter((_, index) => isHeir(infos[index]!));
      const rounds = (performance.now() - startMs) / roundMs;
      if (rounds > TAKEOVER_TIMEOUTS_MAX) return;
      if (this.successor === undefined) {
        if (heirs.length === 0) return;
        if (rounds > 2) await promoteFreshest(heirs, this.password, ["REPLICAOF", "NO", "ONE"]);
      }
      await Bun.sleep(TAKEOVER_POLL_MS);
    }
    this.successor = undefined;
  }

  async settle(): Promise<void> {
    const { layout, options, print, isStopping } = this.context;
    print("Waiting until the sentinels know the replicas and each other...\n");
    const probes = this.places.map(
      (place) => new StatusProbe(place, PROBE_TIMEOUT_MS, this.password),
    );
    let health = "";
    const isOk = await poll(async () => {
      const readings = await Promise.all(probes.map((probe) => probe.read()));
      const summary = summarize(layout, readings);
      // Waiting does not mend a wrong password.
      for (const { failure } of probes)
        if (failure?.refusal !== undefined && failure.refusal !== "loading") throw failure;
      health = summary.health;
      return summary.isOk || isStopping();
    }, OK_WITHIN_MS).finally(() => {
      for (const probe of probes) probe.close();
    });
    if (isStopping()) throw new Error("stopped");
    if (!isOk && !layout.formed)
      throw new Error(`the Sentinel setup was not ok within ${OK_WITHIN_MS / 1000} s: ${health}`);
    if (!isOk)
      print(
        `[WARNING] The Sentinel setup is not ok yet; ${suggest("status", options.directory)} shows the nodes.\n`,
      );
    if (options.serverArguments.length > 0) await this.storeArguments();
  }

  howToConnect(access: (port: number) => string[]): string[] {
    const { name } = SENTINEL_SETUP;
    const primary = storedPrimary(this.places) ?? this.servers[0]!;
    const addresses = this.sentinels.map(({ host, port }) => `${host}:${port}`);
    const ask = ["sentinel", "get-master-addr-by-name", name];
    return [
      `Connect with     ${commandLine("cli", ...access(primary.port))}`,
      `or any client    in Sentinel mode: name ${name}, sentinels ${addresses.join(" ")}`,
      ...(this.password === undefined
        ? []
        : ["                 The sentinels have the same password as the servers."]),
      `Find the primary ${commandLine("cli", ...access(this.sentinels[0]!.port), ...ask)}`,
    ];
  }

  private isPrimary({ host, port }: NodePlace): boolean {
    const primary = storedPrimary(this.places);
    return primary?.host === host && primary.port === port;
  }

  /** A failover would store them in some of the files only, and the servers would differ at the next start. */
  private async storeArguments(): Promise<void> {
    for (const place of this.servers) {
      const options = { ...place, password: this.password, timeoutMs: OK_WITHIN_MS };
      try {
        await RespClient.once(options, (client) => client.call("CONFIG", "REWRITE"));
      } catch (error) {
        this.context.print(
          `[WARNING] The server options could not be stored: ${messageOf(error)}\n`,
        );
      }
    }
  }
}

/**
 * Returns true for a replica that has had a link, so that its data may be newer than the files, and that may be
 * promoted.
 */
function isHeir(info: string): boolean {
  return (
    infoText(info, "role") === "slave" &&
    infoNumber(info, "master_link_down_since_seconds") !== -1 &&
    infoNumber(info, "slave_priority") !== 0
  );
}
