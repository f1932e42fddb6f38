/**
 * Decides whether a primary has the memory for its part of a backup. The estimate is never exact, so the rules keep its
 * error away from the point where a restore would fail:
 *
 * - In a session, Atoll takes data beyond its limit. A low estimate must be near that limit, so that the backup of a full
 *   server passes, and a high estimate must fit the budget, which is at least a quarter larger.
 * - Other servers refuse writes or evict keys at their limit, so the high estimate must fit that. With --force, the low one must.
 */
import { megabytes } from "../base/text/megabytes.ts";
import { infoNumber, infoText } from "../resp/info-fields.ts";
import { type Load, sum } from "./restore-load.ts";

/** A key's share of a table of keys or of expiry times, and what Redis and Valkey add to each key. */
const keyBytes = { least: 6, atoll: 16, other: 24 };
/** Atoll allocates a bucket for each slot with keys, and a block for each 16 slots. */
const tables = { bucketBytes: 64, bucketKeys: 10, blockBytes: 576, blockSlots: 16 };
/** The error of the estimate of values, and the buffers that a server needs for the restore itself. */
const margin = { factor: 1.04, bytes: 512 * 1024 };
/** Redis 8.8 needed 0.6 (small sets) to 2.1 times (large sorted sets) the estimate. */
const otherGrowth = { least: 0.6, most: 2.2 };
/** A server holds a command in its input and in its journal, which has some spare room. */
export const COMMAND_COPIES = 2.2;
/** Atoll's budget in relation to a limit that it derives from a machine, which in a site may be that of a replica. */
const BUDGET_FACTOR = 1.25;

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

/** Returns the reason to refuse the restore, or undefined. */
export function memoryRefusal(load: Load, room: Room): string | undefined {
  const { isForced, isWary, pattern } = load.rules;
  const { isAtoll, hasSession } = load.abilities;
  if (pattern !== undefined && load.keys === 0) return undefined;
  const figure = (name: string): number => infoNumber(room.info, name) ?? 0;
  const kept =
    pattern === undefined
      ? sum(["used_memory_startup", "mem_replication_backlog", "mem_clients_normal"].map(figure))
      : figure("used_memory") - room.replacedBytes;
  const rest = Math.max(figure("used_memory_startup"), kept - figure("mem_not_counted_for_evict"));
  const limit =
    room.comingLimit || figure("maxmemory") || figure("total_system_memory") || Infinity;
  const isConfigured =
    room.comingLimit > 0 ||
    (isAtoll ? infoText(room.info, "maxmemory_source") === "maxmemory" : figure("maxmemory") > 0);
  const refusal = (needed: number, allowed: number, isCertain: boolean): string => {
    const isSetting = isConfigured && allowed === limit;
    const advice = isSetting
      ? "Raise that limit if the machine has the memory"
      : "Restore to machines with more memory";
    return `The backup ${isCertain ? "does" : "may"} not fit: ${room.address} needs ${isCertain ? "about" : "up to"} ${megabytes(needed)} during the restore, and its ${isSetting ? "'maxmemory'" : "memory"} allows ${megabytes(allowed)}. ${advice}, or restore fewer keys with atoll restore --keys`;
  };

  const slotBytes = isAtoll ? slotTableBytes(load) : 0;
  const low = load.bytes + load.keys * keyBytes.least + slotBytes + rest;
  const highKeyBytes = isAtoll
    ? load.keys * keyBytes.atoll
    : (load.keys + load.expiringKeys) * keyBytes.other;
  const high = (growth: number): number =>
    growth * (load.bytes + highKeyBytes) + slotBytes + rest + margin.bytes;
  if (hasSession) {
    // A server that does not evict accepts one last write of any size while it is below its limit.
    const excess = infoText(room.info, "maxmemory_policy")?.startsWith("allkeys-")
      ? 0
      : load.largestWrite;
    const lowest = pattern === undefined && load.keys > 0 ? Math.min(low, load.savedBytes) : low;
    if (lowest - excess > limit * margin.factor) return refusal(high(margin.factor), limit, true);
  } else {
    const buffer = Math.max(
      load.longestPayload,
      ...load.large.map(({ workBytes }) => workBytes / COMMAND_COPIES),
    );
    const least = isAtoll
      ? low + margin.bytes + buffer
      : low - (1 - otherGrowth.least) * (load.bytes - load.stringBytes);
    const isRough = !isAtoll && isWary;
    const most = high(isRough ? otherGrowth.most : margin.factor) + buffer;
    if (least > limit) return refusal(most, limit, true);
    if (most > limit && !isForced) return refusal(most, limit, false);
  }
  if (!isAtoll) return undefined;
  const stated = Math.max(room.budgetBytes ?? Infinity, room.comingLimit * BUDGET_FACTOR);
  const budget = isConfigured ? stated : Math.min(stated, limit * BUDGET_FACTOR);
  const peak = peakOf(load, rest + margin.bytes, low * margin.factor + margin.bytes);
  return peak > budget ? refusal(peak, budget, true) : undefined;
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
function slotTableBytes({ databases }: Load): number {
  let bytes = 0;
  for (const counts of databases.values()) {
    for (let first = 0; first < counts.length; first += tables.blockSlots) {
      const used = counts.subarray(first, first + tables.blockSlots).filter((count) => count > 0);
      if (used.length > 0) bytes += tables.blockBytes;
      for (const count of used)
        bytes += Math.ceil(count / tables.bucketKeys) * tables.bucketBytes - count * keyBytes.least;
    }
  }
  return bytes;
}
