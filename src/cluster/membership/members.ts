/**
 * Removes nodes from the cluster state, and blacklists the IDs of forgotten nodes so that gossip does not add them
 * again.
 */
import type { ClusterContext } from "../context.ts";
import { unlist } from "../failover/listing.ts";
import { resetManualFailover } from "../failover/manual-failover.ts";
import { blacklistMs, nodesMax } from "../limits.ts";
import type { ClusterNode } from "../state.ts";
import { closeLink } from "./links.ts";

/** Deletes a node from all tables and closes its links. */
export function deleteNode(context: ClusterContext, node: ClusterNode): void {
  if (node.link !== null) closeLink(context, node.link);
  if (node.inboundLink !== null) closeLink(context, node.inboundLink);
  if (context.manual.replica === node) resetManualFailover(context);
  context.state.remove(node);
}

/** Deletes the node, and ignores gossip about it for `durationMs`. */
export function forgetNode(
  context: ClusterContext,
  node: ClusterNode,
  durationMs = blacklistMs,
): void {
  const { blacklist, forgotten } = context.state;
  blacklist.set(node.id, context.nowMs + Math.min(durationMs, blacklistMs));
  if (!mayBeReplaced(node)) forgotten.add(node.id);
  const [oldest = ""] = forgotten;
  if (forgotten.size > nodesMax) forgotten.delete(oldest);
  deleteNode(context, node);
  unlist(context, node);
  context.due.save = true;
  context.due.updateHealth = true;
}

/**
 * True for a primary with slots and replicas. CLUSTER FORGET of such a node is not spread: nodes that had forgotten it
 * would not report its failure, so no replica would take over.
 */
const mayBeReplaced = (node: ClusterNode): boolean =>
  node.slotCount > 0 && node.replicas.length > 0;

/**
 * Forgets a node because a peer reports that it has run CLUSTER FORGET for it. As with the command, a replica never
 * forgets its own primary.
 */
export function onForgotten(context: ClusterContext, nodeId: string, seconds: number): void {
  const { state, myself } = context;
  const node = state.find(nodeId);
  if (node === null || node === myself || node === myself.primary || mayBeReplaced(node)) return;
  context.log(
    "notice",
    `Forgetting node ${nodeId}, because it was removed from the cluster with CLUSTER FORGET.`,
  );
  forgetNode(context, node, seconds * 1000);
}
