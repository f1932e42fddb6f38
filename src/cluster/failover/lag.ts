/**
 * In a site, a replica counts as a copy only while it is current: it lacks at most the writes of `lagMsMax`. Each message
 * of the bus has its sender's replication offset, so every node knows how far a primary was that long before its last
 * message. The primary names the replicas that have got so far, and the voters refuse all others.
 *
 * The lease makes this hold when links break: a primary that confirms writes is heard by one voter of any majority.
 */

import type { ClusterContext } from "../context.ts";
import { lagMsMax, offsetSamplePeriodMs } from "../limits.ts";
import type { ClusterNode } from "../state.ts";

const earlyMsMax = 20;
/**
 * A primary's pings may be a second apart, so the sample from two pings ago may be slightly younger than `lagMsMax`. It still
 * counts, or a replica could lack a whole second more. The samples that remain must span the time that `offsetDue` requires.
 */
const pingJitterMs = 200;

/**
 * Notes the offset that a node shows now. It may be our own. `isOk` is its state: a primary that has restarted shows 0
 * while it loads its files, and these may still have the newest data.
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
  // A primary that has restarted may continue from further back.
  for (const sample of samples) sample.offset = Math.min(sample.offset, offset);
  const last = samples.at(-1);
  // A tick that is timed for the period may come a little early.
  if (last === undefined || nowMs - last.atMs >= offsetSamplePeriodMs - earlyMsMax) {
    samples.push({ atMs: nowMs, offset });
  }
  const isNewest = node !== context.myself && samples.at(-1)?.atMs === nowMs;
  const ageMs = isNewest ? lagMsMax - pingJitterMs : lagMsMax;
  while (nowMs - (samples[1]?.atMs ?? nowMs) >= ageMs) samples.shift();
}

/** Returns the offset that a current replica of this primary has reached. */
function offsetDue({ offsetSamples }: ClusterNode): number {
  const [first, last] = [offsetSamples[0], offsetSamples.at(-1)];
  if (first === undefined || last === undefined) return 0;
  return last.atMs - first.atMs >= lagMsMax - offsetSamplePeriodMs ? first.offset : 0;
}

/** `cluster-replica-validity-factor 0` says that old data is better than none. */
export function isTooFarBehind(
  { options }: ClusterContext,
  primary: ClusterNode | null,
  offset: number,
): boolean {
  return options.replicaValidityFactor !== 0 && primary !== null && offset < offsetDue(primary);
}

/** On a primary. A replica that is silent may have stopped, even if nothing was written since. */
export function currentReplicas({ myself, nowMs }: ClusterContext): ClusterNode[] {
  return myself.replicas.filter(
    ({ dataReceivedMs, replicationOffset }) =>
      nowMs - dataReceivedMs < lagMsMax && replicationOffset >= offsetDue(myself),
  );
}

/** On a replica: its primary is heard on the bus, and has writes that should have arrived by now. */
export function missesWrites({ myself: { primary }, facts, nowMs }: ClusterContext): boolean {
  if (primary === null || nowMs - primary.dataReceivedMs >= lagMsMax) return false;
  return facts.offset < offsetDue(primary);
}
