/**
 * Who votes in elections and about failures, and whose majority a primary needs to accept writes. In Redis these are the
 * primaries with slots. Here witnesses (`cluster-witness`) vote, too: nodes without data, for sites with two large
 * machines and a third small one.
 *
 * While a witness is known and one primary has all slots, its replicas also vote. A primary, a replica and a witness are
 * then three voters, and any one of them may fail. With only two voters the loss of either would stop the cluster.
 */
import { NodeFlag } from "../bus/message.ts";
import type { ClusterNode, ClusterState } from "../state.ts";

export function hasVote(state: ClusterState, node: ClusterNode): boolean {
  if (node.is(NodeFlag.witness)) return true;
  if (node.isPrimary) return node.slotCount > 0;
  return (
    state.replicasVote && node.isReplica && node.primary !== null && node.primary.slotCount > 0
  );
}

/** Determines who votes now. Must be called after changes of roles, slots and nodes. */
export function updateVoters(state: ClusterState): void {
  let primaries = 0;
  let anyWitness = false;
  for (const node of state.nodes.values()) {
    if (node.is(NodeFlag.witness)) anyWitness = true;
    else if (node.isPrimary && node.slotCount > 0) primaries++;
  }
  state.size = primaries;
  state.replicasVote = anyWitness && primaries === 1;
  state.voters = 0;
  for (const node of state.nodes.values()) if (hasVote(state, node)) state.voters++;
}
