/**
 * Lets a restarted primary hand its slots over to a replica that has more data.
 *
 * If the primary's data file is old or lost, and it simply continued, the replica would overwrite its newer data with
 * the primary's. So the primary reports itself as failed to all nodes, and the replica is elected as after any failure.
 * This needs no special support from Redis nodes. (In a cluster of only Redis nodes, these writes are lost.)
 *
 * We recognize such a replica because it asks to continue a replication history beyond the end of our data. That is
 * either the history of our file or a later one: nodes.conf stores the last replication ID that a replica has followed.
 * Data that an operator has restored belongs to neither (`src/persistence/recovery.ts`).
 *
 * In a site, a replica that has also restarted reports how far its append-only file goes, and nodes.conf also stores
 * the offset at which the primary began to serve under the stored ID. If our file ends before that offset, it is
 * damaged, so any replica with a higher offset is ahead, whatever its history. A replica is also ahead if its history
 * is a successor of the stored ID, because our whole data folder is then an old copy.
 *
 * Damaged files cannot show whether the first replica that asks is a current one. So a primary of a site with such
 * files waits for its other replicas, too, before it reports itself as failed.
 *
 * The first box of a small site hands over only if its files are damaged or old. After an ordinary crash it keeps its
 * slots, as a single box would, because the site would stop if the second box took over and then failed.
 */

import { NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import {
  crashLossBytesMax,
  handOverNodeTimeouts,
  handOverRepeatMs,
  replicaWaitAfterLossMsMax,
  replicaWaitMsMax,
} from "../limits.ts";
import { forgetReplacedDamage, refusesOwnFiles } from "./bad-files.ts";
import { hasSuccessor, isReachable } from "./voters.ts";

/**
 * Called when a replica asks to continue from a point that our data has not reached. `leadBytes` is its lead, or
 * undefined if its history is not the one that our files end in.
 */
export function onReplicaAhead(context: ClusterContext, leadBytes: number | undefined): void {
  const { handOver, nowMs } = context;
  handOver.wasReplicaAhead = true;
  // In durable mode, Raft's terms decide whose data is valid, and not the offsets.
  if (context.electorate.mode === "members") return;
  const isCrashLoss = leadBytes !== undefined && leadBytes <= crashLossBytesMax;
  if (isCrashLoss && continuesAsSingleBox(context)) return;
  if (!handOver.isPossible || handOver.startMs !== 0 || !hasSuccessor(context)) return;
  context.log(
    "warning",
    "A replica has writes that this master has lost. Waiting for a replica to take over.",
  );
  handOver.startMs = nowMs;
  context.due.updateHealth = true;
  advanceHandOver(context);
}

/**
 * Counts a replica that has asked to synchronize, once per address. A replica that truncates its file asks twice, and
 * counting it twice would end the wait for another replica.
 */
export function countReplica(
  { handOver, myself }: ClusterContext,
  address: string | undefined,
): void {
  const { countedAddresses } = handOver;
  if (address !== undefined && countedAddresses.size < myself.replicas.length) {
    if (countedAddresses.has(address)) return;
    countedAddresses.add(address);
  }
  handOver.syncCount++;
}

/** Notes a replica that has asked to synchronize during the hand-over. */
export function noteRefusedReplica({ handOver, myself }: ClusterContext, address: string): void {
  const { refusedAddresses, countedAddresses } = handOver;
  if (refusedAddresses.size < myself.replicas.length && !countedAddresses.has(address))
    refusedAddresses.add(address);
}

/**
 * Returns true after a restart, while a replica that may have more data than we has not synchronized yet.
 * `refusedCount` replicas are not waited for.
 */
export function awaitsReplicas(context: ClusterContext, refusedCount = 0): boolean {
  const { electorate, handOver, health, myself, state, nowMs } = context;
  if (electorate.mode === "members") return false;
  if (!handOver.isPossible || myself.isReplica || state.sharedHistory === "") return false;
  if (continuesAsSingleBox(context) || isLeftAlone(context)) return false;
  // If we know or suspect that we have lost data, wait even for replicas that are marked as failed. Their boxes may
  // just be slower to start.
  const excluded = NodeFlag.noFailover | (handOver.hasLostData ? 0 : NodeFlag.fail);
  const expected = myself.replicas.filter((replica) => !replica.is(excluded));
  const waitMs = handOver.hasLostData ? replicaWaitAfterLossMsMax : replicaWaitMsMax;
  return (
    handOver.syncCount + refusedCount < expected.length && nowMs - health.firstCheckMs < waitMs
  );
}

/** Returns true on the first box of a small site if it has loaded an append-only file that shows no sign of damage. */
function continuesAsSingleBox({ site, facts, hasIntactFiles }: ClusterContext): boolean {
  return site?.isSoleVoter === true && facts.loadedOffset !== undefined && hasIntactFiles;
}

/**
 * Returns true on the first box of a small site if neither the other boxes nor their replicas answer. They may never
 * return, so waiting would make two boxes less available than one. A late replica sets its last writes aside.
 */
function isLeftAlone({ isAloneWithIntactFiles, myself, state }: ClusterContext): boolean {
  return isAloneWithIntactFiles && !myself.replicas.some((replica) => isReachable(state, replica));
}

/** Called when the node begins to serve. From then on, it no longer gives way to a replica. */
export function endReturn({ handOver, state, due }: ClusterContext): void {
  handOver.isPossible = false;
  handOver.startMs = 0;
  if (state.wasSetBack) due.save = true;
  state.wasSetBack = false;
}

/**
 * Returns true while this primary waits for a replica to take over. It gives up after `handOverNodeTimeouts`, because
 * the cluster then needs it even with its older data, unless it refuses its files. It also gives up if no replica is
 * allowed to fail over, which a restarted node learns only from the replicas' first messages.
 */
export function isHandingOver(context: ClusterContext): boolean {
  const { myself, handOver, options, nowMs } = context;
  if (myself.isPrimary && context.state.durable?.stepsAside) return true;
  if (myself.isReplica || handOver.startMs === 0 || !hasSuccessor(context)) return false;
  if (refusesOwnFiles(context)) return true;
  const timeouts = isLeftAlone(context) ? 1 : handOverNodeTimeouts;
  return nowMs - handOver.startMs < options.nodeTimeoutMs * timeouts;
}

/** Returns true while the replica that has begun the hand-over may be far behind another one that has not asked yet. */
function awaitsOtherReplicas(context: ClusterContext): boolean {
  const { site, myself, hasIntactFiles, handOver } = context;
  if (site === null || hasIntactFiles || myself.replicas.length < 2) return false;
  return awaitsReplicas(context, handOver.refusedAddresses.size);
}

/** Returns true while this primary hands over, and lets its replicas be elected. */
export function asksForSuccessor(context: ClusterContext): boolean {
  return isHandingOver(context) && !awaitsOtherReplicas(context);
}

/**
 * During a hand-over, periodically broadcasts a FAIL message about this node. It is repeated because links may have
 * been closed, and because the other nodes clear the FAIL flag after a while.
 */
export function advanceHandOver(context: ClusterContext): void {
  const { myself, handOver, nowMs } = context;
  forgetReplacedDamage(context);
  if (myself.isReplica) handOver.startMs = 0;
  // The time for the election counts from the end of that wait.
  if (handOver.startMs !== 0 && awaitsOtherReplicas(context)) handOver.startMs = nowMs;
  if (!asksForSuccessor(context) || nowMs < handOver.nextReportMs) return;
  handOver.nextReportMs = nowMs + handOverRepeatMs;
  context.broadcast(context.message({ type: "fail", nodeId: myself.id }));
}
