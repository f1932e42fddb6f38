/** Which voters this node reaches. `electorate/` says who they are. */

import { majorityOf } from "../../base/redis/votes.ts";
import { NodeFlag } from "../bus/message.ts";
import type { VoterList } from "../bus/voter-list.ts";
import type { Electorate } from "../electorate/electorate.ts";
import type { ClusterNode, ClusterState } from "../state.ts";

/** A part of `ClusterContext`, which imports this file. */
interface Cluster {
  readonly state: ClusterState;
  readonly electorate: Electorate;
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

export function reachableVoters({ state, electorate }: Cluster): ClusterNode[] {
  return state.nodeList.filter((node) => electorate.hasVote(node) && isReachable(state, node));
}

/**
 * A second primary has got slots, but the replicas of the first may not know that, and elect one of them for all slots.
 * Returns true for both primaries while the first cannot reach the majority of its list.
 */
export function mayBeOutvoted({ state, electorate }: Cluster): boolean {
  if (electorate.replicasVote || state.myself.slotCount === 0) return false;
  const list = shardList(state);
  if (list === null) {
    return state.nodeList.some((node) => node.slotCount > 0 && node.lacksListedMajority);
  }
  const listed = state.nodeList.filter(({ id }) => list.ids.includes(id));
  return listed.filter((node) => isReachable(state, node)).length < majorityOf(list.ids.length);
}

/** Returns true when the other voters could elect a replica if the only primary failed now. */
export function canFailOver(cluster: Cluster): boolean {
  const { state, electorate } = cluster;
  const primary = state.nodeList.find((node) => node.slotCount > 0);
  if (!electorate.replicasVote || primary === undefined) return false;
  const voters = reachableVoters(cluster).filter((node) => node !== primary);
  const isCandidate = (node: ClusterNode): boolean =>
    node.primary === primary && !node.is(NodeFlag.noFailover);
  return voters.length >= electorate.quorum && voters.some(isCandidate);
}
