/**
 * The rules for which nodes vote and how many votes are needed. The cluster and Sentinel logic apply these rules; the
 * dashboard and the tools use them to predict outcomes. `src/cluster/electorate/` explains the reasoning.
 */

/** With fewer voters, no majority remains when one fails. */
export const VOTERS_MIN = 3;

export function majorityOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

export function isMajority(ids: readonly string[], counts: (id: string) => boolean): boolean {
  return ids.filter(counts).length >= majorityOf(ids.length);
}

/** `sentinels` counts all that the group has ever had, running or not, and the one that asks. */
export function sentinelVotesNeeded(sentinels: number, quorum: number): number {
  return Math.max(majorityOf(sentinels), quorum);
}

/** Replicas vote only in a cluster of one shard: beside a witness, or when their primary has made a list of voters. */
export function doReplicasVote(shards: number, hasWitness: boolean, hasList: boolean): boolean {
  return shards === 1 && (hasWitness || hasList);
}

export type VoterRole = "primary" | "replica" | "witness";

/** While a list of voters is in force, a node must also be on it. */
export function votesByRole(
  role: VoterRole,
  shardHasSlots: boolean,
  replicasVote: boolean,
): boolean {
  return role === "witness" || (shardHasSlots && (role === "primary" || replicasVote));
}

/** What the boxes of a site want from its durable shards. The keeper sends it to the nodes. */
export interface DurablePlan {
  /** One node of each box that votes. If this is undefined, the list's own rule for voters stays in force. */
  readonly voterIds?: readonly string[] | undefined;
  /** The number of members below which the shard stops confirming writes instead of dropping another one. */
  readonly membersMin: number;
  /** True if each shard is meant to have a replica. One that lacks it then takes no slots. */
  readonly hasReplicas?: boolean | undefined;
  /** What `cluster-durable-reads auto` means: true if the primary may answer reads under a lease. */
  readonly hasLeaseReads?: boolean | undefined;
}
