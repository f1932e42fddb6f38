/**
 * Tracks the replication lag in a site, where a replica counts as a copy only while it is current: it may lack at most
 * the writes of the last `lagMsMax`. Every bus message carries its sender's replication offset, so every node knows
 * which offset a primary had `lagMsMax` before its last message. The primary reports the replicas that have reached
 * that offset, and the voters refuse to elect any other.
 *
 * The lease (`lease.ts`) keeps this true when links break: as long as a primary confirms writes, at least one voter of
 * any majority hears from it. `saved-lag.ts` keeps it true when the voters restart.
 */

import type { ClusterContext } from "../context.ts";
import { lagMsMax, offsetSamplePeriodMs } from "../limits.ts";
import type { ClusterNode } from "../state.ts";

const earlyMsMax = 20;
/**
 * Tolerance for the age of offset samples. A primary's pings may be a second apart, so the sample from two pings ago
 * may be slightly younger than `lagMsMax`. It still counts as old enough; otherwise a replica could lag by a whole
 * second more. The remaining samples must still span the time that `offsetDue` requires.
 */
const pingJitterMs = 200;

/**
 * Records a sample of a primary's replication offset; the node may be our own. `isOk` says whether its cluster state is
 * ok. If not, the offset is ignored: a restarted primary reports 0 while it loads its files, although they may hold the
 * newest data.
 */
export function noteOffset(
  context: ClusterContext,
  node: ClusterNode,
  offset: number,
  isOk: boolean,
): void {
  if (context.site === null) return;
  const { nowMs } = context;
  const samples = node.offsetSamples;
  if (!node.isPrimary) samples.length = 0;
  if (!node.isPrimary || !isOk) return;
  // A restarted primary may continue from a lower offset, so cap the earlier samples at the current one.
  for (const sample of samples) sample.offset = Math.min(sample.offset, offset);
  const last = samples.at(-1);
  // Allow some tolerance, because a tick that is scheduled for the end of the sampling period may fire slightly early.
  if (last === undefined || nowMs - last.atMs >= offsetSamplePeriodMs - earlyMsMax) {
    samples.push({ atMs: nowMs, offset });
  }
  const isNewest = node !== context.myself && samples.at(-1)?.atMs === nowMs;
  const ageMs = isNewest ? lagMsMax - pingJitterMs : lagMsMax;
  while (nowMs - (samples[1]?.atMs ?? nowMs) >= ageMs) samples.shift();
}

/**
 * Returns the offset that a replica must have reached to count as current: the primary's offset about `lagMsMax` before
 * its last sample, or 0 if that is unknown.
 */
export function offsetDue({ offsetSamples }: ClusterNode): number {
  const first = offsetSamples[0];
  const last = offsetSamples.at(-1);
  if (first === undefined || last === undefined) return 0;
  return last.atMs - first.atMs >= lagMsMax - offsetSamplePeriodMs ? first.offset : 0;
}

/**
 * Returns true if a replica at `offset` lags too far to be elected. `cluster-replica-validity-factor 0` disables the
 * check, because it says that old data is better than none.
 */
export function isTooFarBehind(
  { options }: ClusterContext,
  primary: ClusterNode | null,
  offset: number,
): boolean {
  return options.replicaValidityFactor !== 0 && primary !== null && offset < offsetDue(primary);
}

/**
 * Returns true while this replica catches up with a primary that has not served since our own start, as after a power
 * failure. Such a primary may have been marked as failed only because it started late. No voter knows its earlier
 * offsets, and the new replication link makes even very old data look recent. So the replica must first have everything
 * that the primary has, unless the primary asks to be replaced (`hand-over.ts`).
 */
export function isCatchingUp(context: ClusterContext): boolean {
  const { myself, facts, nowMs } = context;
  const { primary } = myself;
  if (context.site === null || primary === null || primary.offsetSamples.length > 0) return false;
  const heardMs = Math.max(primary.dataReceivedMs, facts.lastContactMs);
  if (!facts.linkUp || nowMs - heardMs >= lagMsMax || context.isAskedToTakeOver) return false;
  // A primary reports the offset 0 while it loads its files, and its next message may not have arrived yet.
  return primary.replicationOffset === 0 || facts.offset < primary.replicationOffset;
}

/**
 * Returns the replicas of this primary that are up to date. A replica that has been silent on the bus is left out even
 * if nothing was written since, because it may have stopped.
 */
export function currentReplicas({ myself, nowMs }: ClusterContext): ClusterNode[] {
  return myself.replicas.filter(
    ({ dataReceivedMs, replicationOffset }) =>
      nowMs - dataReceivedMs < lagMsMax && replicationOffset >= offsetDue(myself),
  );
}

/**
 * Returns true if this replica still hears its primary on the bus, but lacks writes that replication should have
 * delivered by now.
 */
export function missesWrites({ myself: { primary }, facts, nowMs }: ClusterContext): boolean {
  if (primary === null || nowMs - primary.dataReceivedMs >= lagMsMax) return false;
  return facts.offset < offsetDue(primary);
}
