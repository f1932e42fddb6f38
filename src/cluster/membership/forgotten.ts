/** Keeps gossip from bringing back the nodes that CLUSTER FORGET has removed. */
import { type GossipEntry, NodeFlag, type PingExtensions } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { blacklistMs } from "../limits.ts";

export function isBlacklisted(context: ClusterContext, nodeId: string): boolean {
  const { blacklist } = context.state;
  for (const [id, untilMs] of blacklist) {
    if (untilMs < context.nowMs) blacklist.delete(id);
  }
  return blacklist.has(nodeId);
}

/** Returns true for a report about a node that we have forgotten and that the reporter cannot reach. */
export function isGhost(context: ClusterContext, { nodeId, flags }: GossipEntry): boolean {
  const { state } = context;
  if ((flags & (NodeFlag.fail | NodeFlag.pfail)) === 0) return false;
  if (state.forgotten.has(nodeId)) return true;
  return state.find(nodeId) === null && isBlacklisted(context, nodeId);
}

/**
 * Returns the ping extension that tells a peer which nodes in its gossip we have forgotten. It may have missed CLUSTER
 * FORGET while it was down or cut off. Nodes that the peer can reach are left out, because an operator may have added
 * them again.
 */
export function forgottenAmong(
  context: ClusterContext,
  gossip: readonly GossipEntry[],
): Pick<PingExtensions, "forgotten"> {
  const forgotten = gossip
    .filter((entry) => isGhost(context, entry))
    .map(({ nodeId }) => ({ nodeId, seconds: blacklistMs / 1000 }));
  return forgotten.length === 0 ? {} : { forgotten };
}
