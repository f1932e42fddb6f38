/**
 * A box's connection to one of its own nodes. The box uses it to poll the node's state in each round, and to send it
 * commands.
 */

import type { Death } from "../base/redis/deaths.ts";
import { clauseAfterName } from "../health/cause.ts";
import { HeartbeatPage } from "../io/process/heartbeat-page.ts";
import { type OwnNode, ownLineOf } from "../keeper/report.ts";
import type { Site } from "../keeper/site.ts";
import { CallFailure } from "../remote/call-failure.ts";
import { ClientPool } from "../remote/client-pool.ts";
import type { Login } from "../remote/login.ts";
import { RespClient } from "../remote/resp-client.ts";
import { comparisonReport, readComparison } from "../resp/comparison-info.ts";
import { readDurableFacts } from "../resp/durable-info.ts";
import { readFileCheck } from "../resp/file-check-info.ts";
import { hiddenSamplesText } from "../resp/hidden-info.ts";
import { infoKeyCount, infoNumber, infoText } from "../resp/info-fields.ts";
import { isRunningJob, parseClusterNodes } from "../resp/node-lines.ts";
import type { Reply } from "../resp/reply.ts";
import { recordsIn } from "../resp/reply.ts";
import { readSiteFacts } from "../resp/site-instructions.ts";
import { nodesPassword, nodesUser } from "../secret/derived.ts";
import type { Secrets } from "../secret/secret.ts";
import type { NodePlace } from "../supervisor/node.ts";
import { COMPARED_DIRECTIVES } from "./digests.ts";
import { nodeCauses } from "./node-causes.ts";

export function loginOf(secrets: Secrets, site: Site): Login {
  return { user: nodesUser, password: nodesPassword(secrets, site.id) };
}

const TIMEOUT_MS = 2_000;
/**
 * How often the hashes of a node's users and settings are recomputed. This is not done in every round, because ACL LIST
 * is slow on a node with thousands of users.
 */
const DIGESTS_EVERY_MS = 2_500;
const SECTIONS = [
  "clients",
  "memory",
  "persistence",
  "replication",
  "cluster",
  "verification",
  "retention",
  "keyspace",
];

/**
 * Parses a node's state from its replies. `info` holds the replies to INFO and CLUSTER INFO, `nodes` the reply to
 * CLUSTER NODES, and `jobs` the reply to CLUSTER GETSLOTMIGRATIONS.
 */
export function ownNodeOf(port: number, info: string, nodes: string, jobs: Reply): OwnNode {
  const view = parseClusterNodes(nodes);
  const own = ownLineOf(view);
  const primary = view.find(({ id }) => id === own?.primaryId);
  const durable = readDurableFacts(info);
  const comparison = own?.isPrimary ? readComparison(info) : undefined;
  const causes = nodeCauses(info, comparison);
  const site = readSiteFacts(info);
  if (site === undefined) throw new Error("was not started by a box");
  return {
    port,
    view,
    isOk: infoText(info, "cluster_state") === "ok",
    isSynchronized:
      infoText(info, "master_link_status") === "up" &&
      infoText(info, "replica_lacks_data") === undefined &&
      infoText(info, "master_host") === primary?.host &&
      infoNumber(info, "master_port") === primary?.port,
    hasKeys: infoKeyCount(info) > 0,
    isMoving: recordsIn(jobs).some(isRunningJob),
    usedBytes: infoNumber(info, "used_memory") ?? 0,
    limitBytes: infoNumber(info, "maxmemory") ?? 0,
    evicts: infoText(info, "maxmemory_policy") !== "noeviction",
    isPaused: infoNumber(info, "cluster_keeper_paused") === 1,
    offset: infoNumber(info, "master_repl_offset"),
    isTransferring: infoNumber(info, "master_sync_in_progress") === 1,
    causes: causes.length > 0 ? causes : undefined,
    warning: causes[0] && clauseAfterName(causes[0]),
    comparison: comparison && comparisonReport(comparison),
    hiddenSamples: hiddenSamplesText(info),
    site,
    durable,
    dailyWrittenBytes: dailyWrittenBytesOf(info),
    lacksLog: infoNumber(info, "aof_enabled") === 0 || undefined,
  };
}

/** A disk writes whole pages, so each sync writes about one page more than the node has appended. */
const PAGE_BYTES = 4096;

/** Keeps two digits, so that a report does not change with each write. */
function dailyWrittenBytesOf(info: string): number {
  const lastDay = (name: string): number => infoNumber(info, `disk_${name}_last_day`) ?? 0;
  const files = lastDay("written_aof") + lastDay("written_rdb") + lastDay("written_nodes_conf");
  return Number((files + PAGE_BYTES * lastDay("synced_aof")).toPrecision(2));
}

export class NodeLink {
  /** The error of the most recent poll of the node that failed. */
  failure: CallFailure | undefined;
  /** True if the node had an fsync pending in two consecutive polls. */
  isSyncSlow = false;
  /** True if the node reported in the last poll that its files have been damaged repeatedly. */
  isDiskBad = false;
  /**
   * The shared memory page through which the node and the box exchange heartbeats. Undefined if the system refuses it.
   */
  page: HeartbeatPage | undefined;
  /** The node's counter of state changes (`cluster_site_changes`) at the last poll. */
  changeCount = 0;
  /**
   * The node's shared configuration version and its keyspace notification setting at the last poll. When either
   * changes, the cached digests are recomputed.
   */
  private sharedState = "";
  /** The process that has answered last. Unlike `page`, this outlasts the connection. */
  private lastRun: { pid: number | undefined; nodeId: string; page: HeartbeatPage } | undefined;
  private wasSyncing = false;
  private digested: { readonly digests: OwnNode["digests"]; readonly atMs: number } | undefined;
  private readonly pool = new ClientPool(() => this.connect());

  constructor(
    readonly place: NodePlace,
    private readonly login: () => Login,
    private readonly digest?: (users: string[], settings: string[]) => OwnNode["digests"],
  ) {}

  /**
   * Polls the node's state. Returns "silent" if it gives no usable reply. `pid` is the node's process ID, which is
   * needed to open its heartbeat page.
   */
  async poll(pid?: number): Promise<OwnNode | "loading" | "silent"> {
    try {
      const client = await this.pool.clientOf(this.place);
      const [info, clusterInfo, nodes, jobs] = await client.together(() =>
        Promise.all([
          client.text("INFO", ...SECTIONS),
          client.text("CLUSTER", "INFO"),
          client.text("CLUSTER", "NODES"),
          client.call("CLUSTER", "GETSLOTMIGRATIONS"),
        ]),
      );
      if (infoNumber(info, "loading") === 1) return "loading";
      const isSyncing = (infoNumber(info, "aof_pending_bio_fsync") ?? 0) > 0;
      this.isSyncSlow = isSyncing && this.wasSyncing;
      this.wasSyncing = isSyncing;
      this.isDiskBad = readFileCheck(info)?.isDiskBad === true;
      this.changeCount = infoNumber(info, "cluster_site_changes") ?? 0;
      const descriptor = infoNumber(info, "cluster_site_heartbeat_fd");
      if (pid !== undefined && descriptor !== undefined)
        this.page ??= HeartbeatPage.open(pid, descriptor);
      const node = ownNodeOf(this.place.port, `${info}\n${clusterInfo}`, nodes, jobs);
      const nodeId = ownLineOf(node.view)?.id;
      if (nodeId !== undefined && this.page !== undefined)
        this.lastRun = { pid, nodeId, page: this.page };
      const sharedState = `${node.site.configVersion} ${infoText(info, "cluster_site_key_events")}`;
      if (sharedState !== this.sharedState) this.digested = undefined;
      this.sharedState = sharedState;
      return { ...node, digests: await this.digests(client) };
    } catch (error) {
      this.digested = undefined;
      this.failure = CallFailure.from(error);
      return this.failure.refusal === "loading" ? "loading" : "silent";
    }
  }

  /**
   * Returns the report about the process that has answered last, if it was a primary and has ended. `runningPid` is the
   * node's present process.
   */
  death(runningPid: number | undefined): Death | undefined {
    const { lastRun } = this;
    if (lastRun === undefined || lastRun.pid === runningPid) return undefined;
    const { confirmed } = lastRun.page;
    return confirmed && { nodeId: lastRun.nodeId, ...confirmed };
  }

  /**
   * Called when a change on a node wakes the box from its heartbeat-only rest. The change may be a slow fsync, so it
   * counts as the first of the two consecutive polls that `isSyncSlow` requires.
   */
  suspectSync(): void {
    this.wasSyncing = true;
  }

  private async digests(client: RespClient): Promise<OwnNode["digests"]> {
    const { digest, digested } = this;
    const atMs = performance.now();
    if (digest === undefined) return undefined;
    if (digested !== undefined && atMs < digested.atMs + DIGESTS_EVERY_MS) return digested.digests;
    const [users, settings] = await client.together(() =>
      Promise.all([
        client.call("ACL", "LIST"),
        client.call("CONFIG", "GET", ...COMPARED_DIRECTIVES),
      ]),
    );
    const textsIn = ({ items }: Reply): string[] => items.map(({ text }) => text);
    this.digested = { digests: digest(textsIn(users), textsIn(settings)), atMs };
    return this.digested.digests;
  }

  /** Sends a command to the node. Rejects if the connection fails or the node replies with an error. */
  async call(...words: string[]): Promise<Reply> {
    return (await this.pool.clientOf(this.place)).call(...words);
  }

  close(): void {
    this.pool.close(this.place);
  }

  private connect(): Promise<RespClient> {
    this.page = undefined;
    return RespClient.connect({ ...this.place, ...this.login(), timeoutMs: TIMEOUT_MS });
  }
}
