/**
 * Failure detection. A peer that does not reply within the node timeout is suspected (PFAIL), which is our own opinion
 * only. It becomes FAIL when the majority of the voters has reported the same within two node timeouts.
 * We then notify all nodes, and every node that receives the message agrees. The agreement is weak, since the opinions
 * are from different moments. But a FAIL without a real majority leads to no promotion, and is cleared when the node is
 * reachable again.
 * Source: Redis Cluster Specification, "Failure detection".
 */

import { assert } from "../../base/assert.ts";
import { NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { failReportNodeTimeouts, failUndoNodeTimeouts } from "../limits.ts";
import type { ClusterNode } from "../state.ts";
import { isLeaseRevoked } from "./granted-lease.ts";
import { distrustRole, isOnlyVoter } from "./health.ts";
import { mayOnlyStartLate, onLeftBehind } from "./own-file.ts";
import { lowerLag } from "./saved-lag.ts";
import { countFailure, hasFallenSilent, isOverdue } from "./silence.ts";
import { isHearsay, isProtected } from "./small-site.ts";
import { hasSuccessor } from "./voters.ts";

/** Adds or renews a report. Returns true when this reporter had none. */
export function addFailReport(
  context: ClusterContext,
  failing: ClusterNode,
  reporter: ClusterNode,
): boolean {
  const isNew = !failing.failReports.has(reporter);
  failing.failReports.set(reporter, context.nowMs);
  return isNew;
}

/** Removes a report. Returns false when this reporter had none. */
export function removeFailReport(
  context: ClusterContext,
  node: ClusterNode,
  reporter: ClusterNode,
): boolean {
  if (!node.failReports.delete(reporter)) return false;
  dropOldReports(context, node);
  return true;
}

export function failReportCount(context: ClusterContext, node: ClusterNode): number {
  dropOldReports(context, node);
  return node.failReports.size;
}

function dropOldReports(context: ClusterContext, node: ClusterNode): void {
  if (node.failReports.size === 0) return;
  const ageMaxMs = context.options.nodeTimeoutMs * failReportNodeTimeouts;
  for (const [reporter, reportedMs] of node.failReports) {
    if (context.nowMs - reportedMs > ageMaxMs) node.failReports.delete(reporter);
  }
}

/**
 * Changes PFAIL to FAIL if we suspect the node ourselves and the majority of the voters agrees. Redis also counts the
 * reports of primaries without slots.
 */
export function markFailingIfAgreed(context: ClusterContext, node: ClusterNode): void {
  if (!node.isSuspected || node.isFailed) return;
  const { electorate } = context;
  // Return early while there are too few reports for a quorum. In a large cluster, hundreds arrive before counting them
  // is worthwhile.
  if (node.failReports.size + 1 < electorate.quorum) return;
  dropOldReports(context, node);
  let agreed = electorate.hasVote(context.myself) ? 1 : 0;
  for (const reporter of node.failReports.keys()) if (electorate.hasVote(reporter)) agreed++;
  if (agreed < electorate.quorum) return;
  context.log("notice", `Marking node ${node.id} as failing (quorum reached).`);
  declareFailed(context, node);
}

export function declareFailed(context: ClusterContext, node: ClusterNode): void {
  if (!node.isFailed) setFailed(context, node);
  const spared = mayOnlyStartLate(context, node) ? node : undefined;
  context.broadcast(context.message({ type: "fail", nodeId: node.id }), spared);
}

export function onFail(
  context: ClusterContext,
  sender: ClusterNode | null,
  senderId: string,
  failedId: string,
): void {
  if (sender === null) {
    const text = `Ignoring FAIL message from unknown node ${senderId} about ${failedId}`;
    context.log("notice", text);
    return;
  }
  const node = context.state.find(failedId);
  if (node !== null && isHearsay(context, sender, node)) return;
  if (node === context.myself) onOwnFailure(context, senderId);
  // Our primary reports itself as failed because it has lost writes (`hand-over.ts`). Treat our data as current: if we
  // have restarted too, its age is unknown, but that must not block our election.
  if (node === sender && node === context.myself.primary) context.dataCurrentMs = context.nowMs;
  // A primary that reports itself as failed has no newer data to wait for, so forget the offsets that its replicas had
  // to reach (`lag.ts`).
  if (node === sender) {
    sender.hasAskedForSuccessor = true;
    sender.offsetSamples.length = 0;
    lowerLag(context, sender);
  }
  if (node === null || node.is(NodeFlag.fail | NodeFlag.myself)) return;
  context.log("notice", `FAIL message received from ${senderId} about ${failedId}`);
  setFailed(context, node);
}

/**
 * Handles a FAIL message about this node. A primary stops accepting writes: the majority considers it failed and a
 * replica is about to replace it, so the writes would be lost.
 */
function onOwnFailure(context: ClusterContext, senderId: string): void {
  const { myself, state } = context;
  if (myself.isReplica) onLeftBehind(context);
  if (myself.isReplica || isOnlyVoter(context) || !hasSuccessor(context)) return;
  if (state.state === "ok") {
    context.log(
      "warning",
      `Node ${senderId} reports that this node has failed. Refusing writes for now, because a replica may take over.`,
    );
  }
  distrustRole(context);
}

function setFailed(context: ClusterContext, node: ClusterNode): void {
  node.flags = (node.flags & ~NodeFlag.pfail) | NodeFlag.fail;
  node.failedMs = context.nowMs;
  countFailure(context, node);
  // The election need not wait for the next tick.
  if (node === context.myself.primary && hasFallenSilent(context, node))
    context.due.failover = true;
  context.due.save = true;
  context.due.updateHealth = true;
}

/**
 * Called for each message in which a node says that it serves. A primary has then given up its hand-over. In a small
 * site, its FAIL flag must not wait for our next ping, because a late request for a vote would be granted until then.
 */
export function onServing(context: ClusterContext, node: ClusterNode): void {
  if (!node.hasAskedForSuccessor) return;
  node.hasAskedForSuccessor = false;
  if (node.isFailed && isProtected(context, node)) clearFailureIfAllowed(context, node);
}

/** Handles a PONG: the node is no longer suspected, and FAIL is cleared if the rules allow it. */
export function onNodeReachable(context: ClusterContext, node: ClusterNode): void {
  if (node.isSuspected) {
    node.flags &= ~NodeFlag.pfail;
    context.due.save = true;
    context.due.updateHealth = true;
  } else if (node.isFailed) {
    clearFailureIfAllowed(context, node);
  }
}

function clearFailureIfAllowed(context: ClusterContext, node: ClusterNode): void {
  assert(node.isFailed, "only a FAIL can be taken back");
  if (node.isReplica || node.slotCount === 0) {
    const what = node.isReplica ? "replica" : "master without slots";
    clearFailure(context, node, `${what} is reachable again`);
    return;
  }
  if (node.replicas.length === 0) {
    clearFailure(context, node, "master without replicas is reachable again");
    return;
  }
  // We have stopped this primary for an election, which needs the FAIL flag until it has ended.
  if (isLeaseRevoked(context, node)) return;
  if (isProtected(context, node)) {
    clearFailure(context, node, "master of a small site is reachable again");
    return;
  }
  // A primary that still owns its slots after this time was not replaced: no other node will serve them.
  const quietMs = context.options.nodeTimeoutMs * failUndoNodeTimeouts;
  if (node.isPrimary && context.nowMs - node.failedMs > quietMs) {
    const reason = "is reachable again and nobody is serving its slots after some time";
    clearFailure(context, node, reason);
  }
}

export function clearFailure(context: ClusterContext, node: ClusterNode, reason: string): void {
  context.log("notice", `Clear FAIL state for node ${node.id}: ${reason}.`);
  node.flags &= ~NodeFlag.fail;
  node.hasAskedForSuccessor = false;
  context.due.save = true;
  context.due.updateHealth = true;
}

/** Sets PFAIL for a peer that has been silent for too long. Returns true if it was not suspected before. */
export function suspectIfOverdue(context: ClusterContext, node: ClusterNode): boolean {
  if (node.is(NodeFlag.pfail | NodeFlag.fail) || !isOverdue(context, node)) return false;
  context.log("debug", `*** NODE ${node.id} possibly failing`);
  node.flags |= NodeFlag.pfail;
  context.due.updateHealth = true;
  return true;
}
