/**
 * Turns the limit that the site's memory plan gives a shard into the ceiling of one node, for `MemoryWatch`. The
 * ceiling never falls below data that has already fitted, so a smaller box or an upgrade evicts nothing.
 */
import { fitTolerance } from "../../base/memory-shares.ts";

/**
 * Room above data that exceeds the plan, so that writes do not stop at once. A cache would only grow by it at each
 * failover.
 */
const headroomBytes = 2 ** 20;
/** A cache gets only this much, so that the buffers of new clients evict no key. */
const clientsBytes = 2 ** 16;

export interface CeilingFacts {
  readonly plannedBytes: number;
  readonly usedBytes: number;
  /**
   * The last ceiling of a primary. Undefined if the data has come from a file or from replication, and may have any
   * size.
   */
  readonly lastBytes: number | undefined;
  readonly evicts: boolean;
  /** True if the last ceiling was kept above the plan for the sake of the data. */
  readonly wasKept: boolean;
}

export interface SiteCeiling {
  readonly bytes: number;
  readonly isKept: boolean;
}

export function siteCeiling(facts: CeilingFacts): SiteCeiling {
  const { plannedBytes, usedBytes, lastBytes, evicts, wasKept } = facts;
  // A write that has passed the last ceiling must not raise the next one.
  const mostBytes = lastBytes ?? Number.POSITIVE_INFINITY;
  const fittedBytes = Math.min(usedBytes, mostBytes);
  if (fittedBytes <= plannedBytes * fitTolerance)
    return { bytes: Math.max(plannedBytes, fittedBytes), isKept: false };
  // Until the data fits the plan, the memory of deleted keys stays usable. Otherwise a cache would shrink with each
  // eviction, and a queue would never accept a write.
  if (wasKept && lastBytes !== undefined) return { bytes: lastBytes, isKept: true };
  return {
    bytes: Math.min(usedBytes + (evicts ? clientsBytes : headroomBytes), mostBytes),
    isKept: true,
  };
}
