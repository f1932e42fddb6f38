/**
 * A primary that has restarted may lack writes that a replica still has: its file is old or lost. If it continued, the
 * replica would replace its data by the older data. So the primary reports itself as failed to all nodes, and the
 * replica is elected as after any failure. Redis nodes take part without knowing it. (When all nodes are Redis, these
 * writes are lost.)
 *
 * Such a replica asks to continue a history beyond our data. Either it is the history of our file, or one that began
 * later: nodes.conf has the ID of the last one that a replica has followed. Data that an operator has restored
 * belongs to neither (`src/persistence/recovery.ts`). In a site, a replica that has restarted, too, says how far its
 * append-only file goes. And there, nodes.conf has the offset at which the primary began to serve under that ID. A file
 * that ends before it is damaged, so a replica that has got further is ahead whatever its history is. So is one
 * whose history has followed that ID: then the whole folder is an old copy.
 */

import { NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import {
  handOverNodeTimeouts,
  handOverRepeatMs,
  replicaWaitAfterLossMsMax,
  replicaWaitMsMax,
} from "../limits.ts";

/** Called when a replica asks to continue from a point that our data has not reached. */
export function onReplicaAhead(context: ClusterContext): void {
  const { handOver, nowMs } = context;
  if (!context.electorate.yieldsToReplicaAhead) return;
  if (!handOver.isPossible || handOver.startMs !== 0 || !hasSuccessor(context)) return;
  context.log("warning", "A replica has writes that this master has lost: it should take over.");
  handOver.startMs = nowMs;
  context.due.updateHealth = true;
  advanceHandOver(context);
}

/** Counts a replica that has asked to synchronize. One that cuts its file asks twice, which must not end the wait for another. */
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

/** Returns true after a restart, while a replica that may have more data than we has not asked to synchronize yet. */
export function awaitsReplicas({
  electorate,
  handOver,
  health,
  myself,
  state,
  nowMs,
}: ClusterContext): boolean {
  if (!electorate.yieldsToReplicaAhead) return false;
  if (!handOver.isPossible || myself.isReplica || state.sharedHistory === "") return false;
  // A known or suspected loss is worth the whole wait: the replica's box may only be slower to start.
  const excluded = NodeFlag.noFailover | (handOver.hasLostData ? 0 : NodeFlag.fail);
  const expected = myself.replicas.filter((replica) => !replica.is(excluded));
  const waitMs = handOver.hasLostData ? replicaWaitAfterLossMsMax : replicaWaitMsMax;
  return handOver.syncCount < expected.length && nowMs - health.firstLookMs < waitMs;
}

/** Called when the node begins to serve. From then on, it no longer gives way to a replica. */
export function endReturn({ handOver, state, due }: ClusterContext): void {
  handOver.isPossible = false;
  if (state.wasSetBack) due.save = true;
  state.wasSetBack = false;
}

/** Returns true when a replica could replace us. */
export function hasSuccessor({ myself }: ClusterContext): boolean {
  return myself.replicas.some((replica) => !replica.is(NodeFlag.noFailover));
}

/**
 * Returns true until a replica has taken over. If none does for long, the cluster needs this primary as it is. It may
 * also turn out that none is allowed to: after a restart, that is known only when the replicas have sent a message.
 */
export function isHandingOver(context: ClusterContext): boolean {
  const { myself, handOver, options, nowMs } = context;
  if (myself.isPrimary && context.state.durable?.stepsAside) return true;
  if (myself.isReplica || handOver.startMs === 0 || !hasSuccessor(context)) return false;
  return nowMs - handOver.startMs < options.nodeTimeoutMs * handOverNodeTimeouts;
}

/** Repeats the report, because links may have been closed, and the other nodes forget it after a while. */
export function advanceHandOver(context: ClusterContext): void {
  const { myself, handOver, nowMs } = context;
  if (myself.isReplica) handOver.startMs = 0;
  if (!isHandingOver(context) || nowMs < handOver.nextReportMs) return;
  handOver.nextReportMs = nowMs + handOverRepeatMs;
  context.broadcast(context.message({ type: "fail", nodeId: myself.id }));
}
