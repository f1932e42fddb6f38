/**
 * Saves in nodes.conf which replicas of a site are not current, because the samples of `lag.ts` do not survive a
 * restart. Each voter does so for the replicas of other nodes, and each replica for itself. The file is synced before
 * the pong that renews the primary's lease, so one voter of any majority has the record.
 *
 * The record is the offset that the replica needs in order to be elected:
 * - A silent replica needs the offset that its primary had when the lag was noticed. If it catches up unobserved, the
 *   record does not stand in its way.
 * - A replica that answers but lags would soon pass any saved offset. So it needs `Infinity`, which means that it must
 *   first be compared with its primary again.
 *
 * Nothing is written while all replicas are current. A period of lag costs at most four writes, however long it lasts:
 * two offsets, `Infinity`, and the removal. Removals are rationed, which bounds the writes for a replica that flaps.
 */
import type { ClusterContext } from "../context.ts";
import { lagMsMax, lagProbeAgeMs, lagRemovalBurst, lagRemovalPeriodMs } from "../limits.ts";
import type { ClusterNode } from "../state.ts";
import { offsetDue } from "./lag.ts";

const nobody: readonly ClusterNode[] = [];

/** Returns true if the saved record forbids the election of `replica` with this offset. */
export function isRecordedAsBehind(
  { options }: ClusterContext,
  replica: ClusterNode,
  offset: number,
): boolean {
  if (options.replicaValidityFactor === 0 || replica.primary === null) return false;
  return offset < Math.min(replica.lag.neededOffset, sufficientOffset(replica.primary));
}

/** Returns an offset that proves a replica current, according to what the primary has told us since our start. */
function sufficientOffset({ offsetSamples, replicationOffset }: ClusterNode): number {
  // A primary that does not serve yet has no samples, and it reports 0 until it has loaded its files.
  return offsetSamples[0]?.offset ?? (replicationOffset || Number.POSITIVE_INFINITY);
}

/**
 * Updates the records after a ping or pong from `sender`. Returns the replicas that the caller must ping, because their
 * last known offsets would look like lag at the primary's next message.
 */
export function reviewLag(context: ClusterContext, sender: ClusterNode): readonly ClusterNode[] {
  const { myself, state, nowMs } = context;
  if (sender.primary !== null) reviewReport(context, sender, sender.replicationOffset);
  if (sender === myself.primary) reviewReport(context, myself, context.comparableOffset);
  if (sender.slotCount === 0 || !keepsRecords(context) || !context.electorate.hasVote(myself))
    return nobody;
  const soonDue = sender.offsetSamples.findLast(({ atMs }) => nowMs - atMs >= lagProbeAgeMs);
  if (soonDue === undefined) return nobody;
  const outdated: ClusterNode[] = [];
  for (const node of state.nodeList) {
    if (node === myself || node.slotCount > 0 || shardPrimaryOf(node) !== sender) continue;
    const offset = node.primary === sender ? node.replicationOffset : 0;
    if (offset < offsetDue(sender)) recordSilence(context, node, sender);
    if (offset < soonDue.offset && node.pingSentMs === 0) outdated.push(node);
  }
  return outdated;
}

/** The durable mode needs no records, because its elections compare the positions in the data files. */
function keepsRecords({ site, state }: ClusterContext): boolean {
  return site !== null && state.durable === null;
}

function shardPrimaryOf({ primary, lag }: ClusterNode): ClusterNode | null {
  return primary !== null && primary.slotCount > 0 ? primary : (lag.nextPrimary ?? primary);
}

/** Judges a replica, which may be this node, by the offset that it has right now. */
function reviewReport(context: ClusterContext, replica: ClusterNode, offset: number): void {
  const { myself, nowMs } = context;
  const { primary, lag } = replica;
  if (primary === null || primary.slotCount === 0) return;
  if (offset >= sufficientOffset(primary)) {
    if (lag.neededOffset === 0 || isFlapping(context, replica)) return;
    lag.rationedUntilMs = Math.max(lag.rationedUntilMs, nowMs) + lagRemovalPeriodMs;
    record(context, replica, 0);
    return;
  }
  // A primary votes for its own replica only when it asks to be replaced, and then it compares the offsets.
  if (!keepsRecords(context) || primary === myself) return;
  if (replica !== myself && !context.electorate.hasVote(myself)) return;
  if (offset < offsetDue(primary) && nowMs - primary.dataReceivedMs < lagMsMax)
    record(context, replica, Number.POSITIVE_INFINITY);
}

/**
 * Records a replica that has not reported the offset that is due. It may have received all writes so far just before it
 * fell silent, so the record is raised once more when later writes are due.
 */
function recordSilence(context: ClusterContext, replica: ClusterNode, primary: ClusterNode): void {
  const { lag } = replica;
  if (lag.wasRaised || offsetDue(primary) <= lag.neededOffset) return;
  lag.wasRaised = lag.neededOffset !== 0;
  // The record of a flapping replica outlasts this period of lag, so it must also cover the following ones.
  const offset = isFlapping(context, replica)
    ? Number.POSITIVE_INFINITY
    : Math.max(primary.replicationOffset, offsetDue(primary));
  record(context, replica, offset);
}

function isFlapping({ nowMs }: ClusterContext, { lag }: ClusterNode): boolean {
  return lag.rationedUntilMs - nowMs > (lagRemovalBurst - 1) * lagRemovalPeriodMs;
}

function record(context: ClusterContext, { lag }: ClusterNode, offset: number): void {
  if (lag.neededOffset === offset) return;
  lag.neededOffset = offset;
  if (offset === 0) lag.wasRaised = false;
  context.due.save = true;
}

/**
 * Lowers the records of a primary's replicas, because it has lost writes and asks to be replaced. A replica that has
 * lagged must still have as much as that primary has left.
 */
export function lowerLag(context: ClusterContext, primary: ClusterNode): void {
  for (const replica of primary.replicas)
    record(context, replica, Math.min(replica.lag.neededOffset, primary.replicationOffset));
}

/**
 * Called when a replica becomes a primary. The other nodes of its shard are compared with it from now on, even if they
 * have not heard of the change. Their records stay valid, because the new primary continues the offsets.
 */
export function noteSuccessor(context: ClusterContext, successor: ClusterNode): void {
  const replaced = shardPrimaryOf(successor);
  record(context, successor, 0);
  for (const node of context.state.nodeList) {
    if (replaced !== null && (node === replaced || shardPrimaryOf(node) === replaced))
      node.lag.nextPrimary = successor;
  }
  successor.lag.nextPrimary = null;
}
