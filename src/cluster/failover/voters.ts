/**
 * Who votes in elections and about failures, and whose majority a primary needs to accept writes. In Redis these are the
 * primaries with slots. Here witnesses (`cluster-witness`) vote, too: nodes without data, for sites with two large
 * machines and a third small one.
 *
 * While a witness is known and one primary has all slots, its replicas also vote. A primary, a replica and a witness are
 * then three voters, and any one of them may fail. With only two voters the loss of either would stop the cluster.
 *
 * Without a witness, the voters of a single shard are those on its primary's list, if it has made one (`listing.ts`).
 * In the durable mode they are its members.
 *
 * In a site of several shards, each box has one vote, whatever the roles of its nodes. Otherwise a box that has taken
 * over a second primary would be the majority, and nothing could replace it. The boxes name the voters, and change them
 * one at a time (`src/keeper/voters.ts`).
 */

import { doReplicasVote, majorityOf, votesByRole } from "../../base/votes.ts";
import { NodeFlag } from "../bus/message.ts";
import type { VoterList } from "../bus/voter-list.ts";
import { electingCore } from "../durable/candidates.ts";
import type { ClusterNode, ClusterState } from "../state.ts";

export function hasVote(state: ClusterState, node: ClusterNode): boolean {
  const ids = listedIds(state);
  if (ids !== undefined) return ids.includes(node.id);
  const role = node.is(NodeFlag.witness) ? "witness" : node.isPrimary ? "primary" : "replica";
  const primary = node.isPrimary ? node : node.isReplica ? node.primary : null;
  return votesByRole(role, primary !== null && primary.slotCount > 0, state.replicasVote);
}

function listedIds({ boxVoterIds, listInForce }: ClusterState): readonly string[] | undefined {
  return boxVoterIds ?? listInForce?.ids;
}

/** Determines who votes now. Must be called after changes of roles, slots and nodes. */
export function updateVoters(state: ClusterState): void {
  let primaries = 0;
  let anyWitness = false;
  for (const node of state.nodes.values()) {
    if (node.is(NodeFlag.witness)) anyWitness = true;
    else if (node.isPrimary && node.slotCount > 0) primaries++;
  }
  const { myself } = state;
  const ownsAll = primaries === 1 && (myself.primary ?? myself).slotCount > 0;
  state.size = primaries;
  state.listInForce = ownsAll && !anyWitness ? shardList(state) : null;
  const members = electingCore(state)?.ledger.members;
  if (members !== undefined) state.listInForce = { ...members, epoch: members.term, primaryId: "" };
  state.replicasVote = doReplicasVote(primaries, anyWitness, state.listInForce !== null);
  // A listed node counts even if we do not know it.
  state.voters =
    listedIds(state)?.length ?? state.nodeList.filter((node) => hasVote(state, node)).length;
}

/** Returns the list that the primary of our shard has made, unless it is empty. */
export function shardList({ myself, voterList }: ClusterState): VoterList | null {
  const isOurs = voterList?.primaryId === (myself.primary ?? myself).id;
  return isOurs && voterList.ids.length > 0 ? voterList : null;
}

/** A node that has just started suspects no node yet, so only nodes that have sent something count. */
export function isReachable({ myself }: ClusterState, node: ClusterNode): boolean {
  const hasSentData = node === myself || node.dataReceivedMs !== 0;
  return hasSentData && !node.is(NodeFlag.fail | NodeFlag.pfail);
}

export function reachableVoters(state: ClusterState): ClusterNode[] {
  return state.nodeList.filter((node) => hasVote(state, node) && isReachable(state, node));
}

/**
 * A second primary has got slots, but the replicas of the first may not know that, and elect one of them for all slots.
 * Returns true for both primaries while the first cannot reach the majority of its list.
 */
export function mayBeOutvoted(state: ClusterState): boolean {
  if (state.replicasVote || state.myself.slotCount === 0) return false;
  const list = shardList(state);
  if (list === null) {
    return state.nodeList.some((node) => node.slotCount > 0 && node.lacksListedMajority);
  }
  const listed = state.nodeList.filter(({ id }) => list.ids.includes(id));
  return listed.filter((node) => isReachable(state, node)).length < majorityOf(list.ids.length);
}

/** Returns true when the other voters could elect a replica if the only primary failed now. */
export function canFailOver(state: ClusterState): boolean {
  const primary = state.nodeList.find((node) => node.slotCount > 0);
  if (!state.replicasVote || primary === undefined) return false;
  const voters = reachableVoters(state).filter((node) => node !== primary);
  const isCandidate = (node: ClusterNode): boolean =>
    node.primary === primary && !node.is(NodeFlag.noFailover);
  return voters.length >= state.quorum && voters.some(isCandidate);
}
