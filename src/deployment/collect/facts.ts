/** Extracts the facts that the collector needs about a node from the INFO reply of Atoll, Redis or Valkey. */

import { keeperTextBytesMax } from "../../base/limits.ts";
import { addressText } from "../../base/net/address.ts";
import { parseLineageInfo } from "../../base/redis/lineage.ts";
import { printableUnicode } from "../../base/text/printable.ts";
import { diskCause } from "../../health/box-phrases.ts";
import { clauseAfterName } from "../../health/cause.ts";
import { comparisonCause, readComparison } from "../../resp/comparison-info.ts";
import { readDurableFacts } from "../../resp/durable-info.ts";
import { DAMAGES_FILES, fileCheckCause, readFileCheck } from "../../resp/file-check-info.ts";
import { infoDatabases, infoNumber, infoText } from "../../resp/info-fields.ts";
import { type KeeperInfo, readKeeperInfo } from "../../resp/keeper-info.ts";
import { readSiteFacts } from "../../resp/site-instructions.ts";
import { readLimitFacts } from "../../resp/site-memory.ts";
import { readUplinkInfo } from "../../resp/uplink-info.ts";
import type { NodeFacts, ReplicationFacts } from "../fleet.ts";
import type { Answer } from "./source.ts";

/**
 * A link counts as up for a minute after its other end has lost power. By default, a primary pings its replicas every
 * ten seconds, so a link that has been silent for longer than this is no sign of life.
 */
export const HEARD_WITHIN_SECONDS = 15;

function numberIn(info: string, field: string): number {
  return infoNumber(info, field) ?? 0;
}

export function isReplica({ info }: Answer): boolean {
  return infoText(info, "role") === "slave";
}

export function roleIn(answer: Answer): NodeFacts["role"] {
  if (infoText(answer.info, "sentinel_masters") !== undefined) return "sentinel";
  return isReplica(answer) ? "replica" : "primary";
}

export function isLoading({ info }: Answer): boolean {
  return numberIn(info, "loading") === 1;
}

/** `primary` is the answer of the node's primary, if there is one. */
export function factsOf(answer: Answer, primary: Answer | undefined, nowMs: number): NodeFacts {
  const { info } = answer;
  const number = (field: string): number => numberIn(info, field);
  const databases = infoDatabases(info);
  const limit = number("maxmemory");
  const policy = infoText(info, "maxmemory_policy") ?? "";
  const hasVictims = policy.startsWith("volatile") && databases.some(({ expires }) => expires > 0);
  const durable = readDurableFacts(info);
  const uplink = readUplinkInfo(info);
  const keeper = readKeeperInfo(info);
  const site = keeper?.doBoxesVote && readSiteFacts(info);
  const fileDamage = infoText(info, "files_damage");
  const damage = damageOf(answer);
  return {
    ...productOf(info),
    runId: infoText(info, "run_id") ?? "",
    role: roleIn(answer),
    uptimeSeconds: number("uptime_in_seconds"),
    isLoading: isLoading(answer),
    ...(number("sentinel_tilt") === 1 && { isTilted: true }),
    ...(infoText(info, "paused_reason") === "client_pause" && {
      pauseLeftMs: number("paused_timeout_milliseconds"),
    }),
    memoryBytes: number("used_memory"),
    uncountedBytes: number("mem_not_counted_for_evict"),
    ceilingBytes: limit || number("total_system_memory"),
    evicts: limit > 0 && (policy.startsWith("allkeys") || hasVictims),
    keys: databases.map(({ database, keys }) => [database, keys]),
    clients: number("connected_clients"),
    commandsPerSecond: number("instantaneous_ops_per_sec"),
    link: isReplica(answer) ? linkOf(answer, primary) : null,
    replication: replicationOf(answer),
    dataAgeSeconds: infoNumber(info, "cluster_data_age_seconds"),
    save: saveOf(info, nowMs),
    ...(fileDamage && { fileDamage: shown(fileDamage) }),
    ...(number("files_are_refused") === 1 && { refusesFiles: true as const }),
    ...(damage && { damage: shown(damage) }),
    ...(durable && { durable: { ...durable, trouble: shown(durable.trouble) } }),
    ...(uplink && { uplink: { ...uplink, reason: shown(uplink.reason) } }),
    ...(number("hidden_series") > 0 && { hiddenSeries: number("hidden_series") }),
    ...(keeper && { keeper: withPrintableTexts(keeper), limit: readLimitFacts(info) }),
    ...(site && { boxVotes: { hasOne: site.hasVote, count: site.voterCount } }),
  };
}

function shown(text: string): string {
  return printableUnicode(text.slice(0, 2 * keeperTextBytesMax));
}

function withPrintableTexts({ next, health, backup, ...rest }: KeeperInfo): KeeperInfo {
  return {
    ...rest,
    next: printableUnicode(next.slice(0, keeperTextBytesMax)),
    ...(health && { health: { ...health, reason: shown(health.reason) } }),
    ...(backup && { backup: { ...backup, note: shown(backup.note) } }),
  };
}

/** Atoll and Valkey have a `redis_version` too, which is for client libraries. */
function productOf(info: string): Pick<NodeFacts, "product" | "version"> {
  const server = info.slice(0, info.indexOf("# Clients"));
  for (const product of ["Atoll", "Valkey", "Redis"] as const) {
    const version = infoText(server, `${product.toLowerCase()}_version`);
    if (version !== undefined) return { product, version: version.slice(0, 40) };
  }
  return { product: "Redis", version: "" };
}

function damageOf(answer: Answer): string | undefined {
  const comparison = isReplica(answer) ? undefined : readComparison(answer.info);
  const files = readFileCheck(answer.info);
  const ofFiles = files?.isDiskBad ? diskCause("", DAMAGES_FILES) : fileCheckCause(files);
  const cause = comparisonCause(comparison) ?? ofFiles;
  return cause && clauseAfterName(cause);
}

function replicationOf(answer: Answer): ReplicationFacts {
  const { info } = answer;
  const host = infoText(info, "master_host");
  const missingData = infoText(info, "replica_lacks_data");
  const isRecent = (seconds = -1): boolean => seconds >= 0 && seconds <= HEARD_WITHIN_SECONDS;
  const acknowledgements = [...info.matchAll(/^slave\d+:ip=([^,]*),port=(\d+),.*,lag=(\d+)/gm)];
  return {
    id: infoText(info, "master_replid") ?? "",
    formerId: infoText(info, "master_replid2") ?? "",
    offset: numberIn(info, isReplica(answer) ? "slave_repl_offset" : "master_repl_offset"),
    fileOffset: infoNumber(info, "replica_file_offset"),
    descent: descentOf(info),
    replicaCount: numberIn(info, "connected_slaves"),
    goodReplicaCount: infoNumber(info, "min_slaves_good_slaves") ?? null,
    replicas: acknowledgements.map(([, host = "", port, lag]) => ({
      host,
      port: Number(port),
      lagSeconds: Number(lag),
    })),
    awaitsSuccessor: infoText(info, "master_failover_state") === "waiting-for-sync",
    hearsPrimary:
      isRecent(infoNumber(info, "master_last_io_seconds_ago")) ||
      isRecent(infoNumber(info, "master_sync_last_io_seconds_ago")),
    source: host === undefined ? null : addressText(host, numberIn(info, "master_port")),
    ...(missingData && { shortfall: shown(missingData) }),
    priority: infoNumber(info, "slave_priority") ?? 100,
    linkDownMs: 1000 * numberIn(info, "master_link_down_since_seconds"),
  };
}

function descentOf(info: string): ReplicationFacts["descent"] {
  const lineage = parseLineageInfo(infoText(info, "replica_lineage"));
  if (lineage !== undefined) return lineage;
  // A replica that has restarted without its history reports a random ID, and the offset 0 or 1.
  const replid = infoText(info, "master_replid");
  const offset = numberIn(info, "slave_repl_offset");
  if (replid === undefined || offset <= 1) return undefined;
  const former = {
    replid: infoText(info, "master_replid2") ?? "",
    offset: numberIn(info, "second_repl_offset") - 1,
  };
  return { replid, offset, ancestors: former.offset < 0 ? [] : [former] };
}

function linkOf(replica: Answer, primary: Answer | undefined): NodeFacts["link"] {
  if (infoText(replica.info, "master_link_status") === "up")
    return { state: "up", lagBytes: primary === undefined ? null : lagOf(replica, primary) };
  const isSynchronizing = numberIn(replica.info, "master_sync_in_progress") === 1;
  return { state: isSynchronizing ? "synchronizing" : "down", lagBytes: null };
}

/** The two offsets are from different moments. What the primary may have sent between them is no lag. */
function lagOf(replica: Answer, primary: Answer): number | null {
  if (infoText(replica.info, "master_replid") !== infoText(primary.info, "master_replid"))
    return null;
  const gap =
    numberIn(primary.info, "master_repl_offset") - numberIn(replica.info, "slave_repl_offset");
  const kibPerSecond =
    infoText(primary.info, "instantaneous_output_repl_kbps") ??
    infoText(primary.info, "instantaneous_input_kbps");
  const seconds = Math.max(0, primary.answeredMs - replica.askedMs) / 1000;
  return Math.max(0, Math.round(gap - (Number(kibPerSecond) || 0) * 1024 * seconds));
}

function saveOf(info: string, nowMs: number): NodeFacts["save"] {
  const number = (field: string): number => numberIn(info, field);
  const hasFailed = (field: string): boolean => infoText(info, field) === "err";
  // The node's own clock, if it tells it: a small machine's may be far off.
  const nowSeconds = number("server_time_usec") / 1e6 || nowMs / 1000;
  const savedSeconds = number("rdb_last_save_time") || nowSeconds;
  const isAppendOnly = number("aof_enabled") === 1;
  return {
    ageSeconds: Math.max(0, Math.floor(nowSeconds - savedSeconds)),
    changes: number("rdb_changes_since_last_save"),
    isRunning: number("rdb_bgsave_in_progress") === 1,
    hasFailed:
      hasFailed("rdb_last_bgsave_status") || (isAppendOnly && hasFailed("aof_last_write_status")),
    ...(isAppendOnly && hasFailed("aof_last_bgrewrite_status") && { hasFailedRewrite: true }),
    ...(number("aof_rewrite_missing_bytes") > 0 && { lacksRoom: true }),
    ...(number("aof_is_missing") === 1 && { lacksFile: true }),
    isAppendOnly,
  };
}
