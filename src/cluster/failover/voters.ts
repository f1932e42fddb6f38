/**
 * Determines which voters this node can reach, for the cluster state and CLUSTER INFO, and whether they could elect a
 * successor. `electorate/` decides which nodes are voters.
 */

import { majorityOf } from "../../base/redis/votes.ts";
import { NodeFlag } from "../bus/message.ts";
import type { VoterList } from "../bus/voter-list.ts";
import type { Electorate } from "../electorate/electorate.ts";
import type { ClusterNode, ClusterState } from "../state.ts";

/** The part of `ClusterContext` that is needed here. It is declared separately to avoid an import cycle. */
interface Cluster {
  readonly state: ClusterState;
  readonly electorate: Electorate;
}

/** Returns the voter list that our shard's primary has created, or null if there is none or it is empty. */
export function shardList({ myself, voterList }: ClusterState): VoterList | null {
  const isOurs = voterList?.primaryId === (myself.primary ?? myself).id;
  return isOurs && voterList.ids.length > 0 ? voterList : null;
}

/**
 * Returns true if the node is neither suspected nor failed, and has sent us a message. The message is required because
 * we suspect no node just after our own start.
 */
export function isReachable({ myself }: ClusterState, node: ClusterNode): boolean {
  const hasSentData = node === myself || node.dataReceivedMs !== 0;
  return hasSentData && !node.is(NodeFlag.fail | NodeFlag.pfail);
}

export function reachableVoters({ state, electorate }: Cluster): ClusterNode[] {
  return state.nodeList.filter((node) => electorate.hasVote(node) && isReachable(state, node));
}

/**
 * Returns true if this primary could lose its slots in an election under an old voter list. When a second primary gains
 * slots, the first primary's replicas may not know that, and may elect one of themselves for all slots. Both primaries
 * are at risk while the first cannot reach a majority of its list.
 */
export function mayBeOutvoted({ state, electorate }: Cluster): boolean {
  if (state.keepsBoxVoters) return false;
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

/**
 * Returns true if `primary` sends its frequent lease pings to `node`. It pings the voters, and also its replicas, whose
 * pongs report their replication offsets (`lag.ts`).
 */
export function getsLeasePings(
  { site, electorate }: Cluster & { readonly site: object | null },
  node: ClusterNode,
  primary: ClusterNode,
): boolean {
  if (site === null || primary.slotCount === 0) return false;
  return node.primary === primary || electorate.hasVote(node);
}

/** Returns true when a replica could replace us. */
export function hasSuccessor({ myself }: { readonly myself: ClusterNode }): boolean {
  return myself.replicas.some((replica) => !replica.is(NodeFlag.noFailover));
}
