/**
 * Decides whether a primary has the memory for its part of a backup. The estimate is never exact, so the rules keep its
 * error away from the point where a restore would fail:
 *
 * - In a session, Atoll takes data beyond its limit. A low estimate must be near that limit, so that the backup of a
 *   full server passes, and a high estimate must fit the budget, which is larger.
 * - Other servers refuse writes or evict keys at their limit, so the high estimate must fit that. With --force, the low
 *   one must.
 */

import { dataShare, engineBudget, stretchedDataShare } from "../base/memory-shares.ts";
import { bytesText } from "../base/text/format.ts";
import { infoNumber, infoText } from "../resp/info-fields.ts";
import { type Load, sum } from "./restore-load.ts";

/** A key's share of a table of keys or of expiry times, and what Redis and Valkey add to each key. */
const keyBytes = { least: 6, atoll: 16, other: 24 };
/**
 * Atoll allocates a directory for each database, a record for each slot with keys, buckets for a slot with several
 * keys, and facts for a slot with expiry times.
 */
const tables = {
  directoryBytes: 5120,
  slotBytes: 16,
  bucketBytes: 64,
  bucketKeys: 10,
  factsBytes: 20,
};
/** The error of the estimate of values, and the buffers that a server needs for the restore itself. */
const margin = { factor: 1.04, bytes: 512 * 1024 };
/** Redis 8.8 needed 0.6 (small sets) to 2.1 times (large sorted sets) the estimate. */
const otherGrowth = { least: 0.6, most: 2.2 };
/** A server holds a command in its input and in its journal, which has some spare room. */
export const COMMAND_COPIES = 2.2;

export interface Room {
  readonly address: string;
  readonly info: string;
  /** The `maxmemory` of a configuration that the restore brings; 0: none. */
  readonly comingLimit: number;
  /** As the server has stated it for the session. */
  readonly budgetBytes: number | undefined;
  /** The memory of the keys that a restore by pattern replaces, as far as it is known. */
  readonly replacedBytes: number;
}

/** In bytes, for the whole server. */
interface Estimate {
  readonly limit: number;
  /** Whether the limit is `maxmemory`, and does not follow from a machine. */
  readonly isConfigured: boolean;
  /** What the server uses besides the restored keys. */
  readonly rest: number;
  readonly low: number;
  readonly high: number;
}

/** Returns the reason to refuse the restore, with advice, or undefined. */
export function memoryRefusal(load: Load, room: Room): string | undefined {
  const { isForced, pattern } = load.rules;
  const { isAtoll, hasSession } = load.abilities;
  if (pattern !== undefined && load.keys === 0) return undefined;
  const estimate = estimateOf(load, room);
  const { limit, isConfigured, rest, low, high } = estimate;
  if (isAtoll) {
    const budget = budgetOf(room);
    const peak = peakOf(load, rest + margin.bytes, low * margin.factor + margin.bytes);
    if (peak > budget)
      return refusalText(room, "does", peak, {
        limit: low > limit && !isConfigured ? limit : budget,
        isConfigured: false,
      });
  }
  if (hasSession) return sessionRefusal(load, room, estimate);
  const buffer = Math.max(load.longestPayload, load.longestCommand);
  const savings = isAtoll ? 0 : (1 - otherGrowth.least) * (load.bytes - load.stringBytes);
  const least = (low - savings) * margin.factor + margin.bytes + buffer;
  const most = Math.max(least, high + buffer);
  if (least > limit) return refusalText(room, "does", most, estimate);
  return most > limit && !isForced ? refusalText(room, "may", most, estimate) : undefined;
}

/**
 * Returns the most that Atoll may allocate. In a site, a coming `maxmemory` only raises that if the present one holds
 * it down.
 */
function budgetOf({ info, budgetBytes, comingLimit }: Room): number {
  const limit = infoNumber(info, "maxmemory") || Infinity;
  if (infoText(info, "maxmemory_source") !== "maxmemory") return budgetBytes ?? limit / dataShare;
  const machineBytes = engineBudget(infoNumber(info, "total_system_memory") || Infinity, 1);
  return Math.max(budgetBytes ?? Infinity, Math.min(comingLimit / dataShare, machineBytes));
}

/** Returns the memory that a session reserves at its start, besides the `workBytes` of large keys. */
export function reservationOf(load: Load): number {
  const tableBytes = (load.keys + load.expiringKeys) * keyBytes.least + slotTableBytes(load);
  return load.bytes + tableBytes + load.longestPayload * COMMAND_COPIES;
}

/** The data fits the budget, so the restore would succeed. This judges the state in which it would leave the server. */
function sessionRefusal(load: Load, room: Room, estimate: Estimate): string | undefined {
  const { limit, low, high } = estimate;
  const policy = infoText(room.info, "maxmemory_policy") ?? "";
  const evicts =
    policy.startsWith("allkeys-") || (policy.startsWith("volatile-") && load.expiringKeys > 0);
  const isWhole = load.rules.pattern === undefined && load.keys > 0;
  const needed = (isWhole ? Math.min(low, load.savedBytes) : low) / margin.factor;
  // A server that does not evict accepts one last write of any size while it is below its limit.
  const belowLimit = needed - (evicts ? 0 : load.largestWrite);
  if (belowLimit <= limit)
    return isWhole && !load.rules.isForced ? lastChanceRefusal(room, belowLimit) : undefined;
  const text = refusalText(room, "does", high, estimate);
  // A script, or a limit that was lowered, may have left it even fuller. What it holds now, its replicas hold, too.
  const heldBytes = Math.max(limit / dataShare, infoNumber(room.info, "used_memory") ?? 0);
  if (evicts || needed > heldBytes) return text;
  if (load.rules.isForced) return undefined;
  return `${text}. With --force, this node takes all its keys, but then refuses writes until some are deleted`;
}

/** A shard of a site may have its limit only because of the data that it holds, which the restore deletes. */
function lastChanceRefusal(
  { address, info, comingLimit }: Room,
  needed: number,
): string | undefined {
  const emptyLimit = infoNumber(info, "cluster_site_empty_maxmemory") || Infinity;
  if (needed <= Math.max(emptyLimit, comingLimit)) return undefined;
  return (
    `The backup needs about ${bytesText(needed)} on ${address}, ` +
    `but the boxes of that shard allow only ${bytesText(emptyLimit)} for new data. If the restore is interrupted, ` +
    "they will need more memory before you can repeat it. Give them more memory first, or add --force"
  );
}

function refusalText(
  { address }: Room,
  verb: "does" | "may",
  needed: number,
  { limit, isConfigured }: Pick<Estimate, "limit" | "isConfigured">,
): string {
  const need = `${verb === "does" ? "about" : "up to"} ${bytesText(needed)}`;
  const advice = isConfigured
    ? "Raise that limit if its machine and those of its replicas have the memory"
    : "Use machines with more memory";
  return (
    `The backup ${verb} not fit: ${address} needs ${need} during the restore, ` +
    `and its ${isConfigured ? "'maxmemory'" : "memory"} allows ${bytesText(limit)}. ${advice}`
  );
}

function estimateOf(load: Load, room: Room): Estimate {
  const { info, replacedBytes } = room;
  const comingLimit = Math.min(room.comingLimit, budgetOf(room) * stretchedDataShare);
  const { isWary, pattern } = load.rules;
  const { isAtoll } = load.abilities;
  const figure = (name: string): number => infoNumber(info, name) ?? 0;
  const kept =
    pattern === undefined
      ? sum(["used_memory_startup", "mem_replication_backlog", "mem_clients_normal"].map(figure))
      : figure("used_memory") - replacedBytes;
  const rest = Math.max(figure("used_memory_startup"), kept - figure("mem_not_counted_for_evict"));
  const fixed = rest + (isAtoll ? slotTableBytes(load) : 0);
  const growth = !isAtoll && isWary ? otherGrowth.most : margin.factor;
  const tableBytes = (load.keys + load.expiringKeys) * keyBytes[isAtoll ? "atoll" : "other"];
  const hasSetting = isAtoll
    ? infoText(info, "maxmemory_source") === "maxmemory"
    : figure("maxmemory") > 0;
  return {
    limit: comingLimit || figure("maxmemory") || figure("total_system_memory") || Infinity,
    isConfigured: comingLimit > 0 ? comingLimit === room.comingLimit : hasSetting,
    rest,
    low: load.bytes + (isAtoll ? load.keys * keyBytes.least : tableBytes) + fixed,
    high: growth * (load.bytes + tableBytes) + fixed + margin.bytes,
  };
}

/** The large keys come first, while the server still has room to work. */
function peakOf(load: Load, emptyBytes: number, fullBytes: number): number {
  let peak = fullBytes + load.longestPayload * COMMAND_COPIES;
  let bytes = load.rules.pattern === undefined ? emptyBytes : fullBytes;
  for (const { key, workBytes } of load.large) {
    if (load.rules.pattern === undefined) bytes += key.bytes * margin.factor;
    peak = Math.max(peak, bytes + workBytes);
  }
  return peak;
}

/** Returns what the tables of the slots need beyond the least for each key. With few keys, that is a large share. */
function slotTableBytes({ databases, expiringKeys }: Load): number {
  let bytes = databases.size * tables.directoryBytes;
  let slots = 0;
  for (const counts of databases.values()) {
    for (const count of counts.filter((each) => each > 0)) {
      const buckets = count === 1 ? 0 : Math.ceil(count / tables.bucketKeys);
      bytes += tables.slotBytes + buckets * tables.bucketBytes - count * keyBytes.least;
      slots++;
    }
  }
  return bytes + Math.min(slots, expiringKeys) * tables.factsBytes;
}
