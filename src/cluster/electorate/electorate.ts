/**
 * The interface for the election rules that depend on the cluster's mode. `choose.ts` picks an implementation. The
 * rules that all modes share are in `failover/election.ts` (for the candidate) and `failover/ballot.ts` (for the
 * voter).
 */
import type { BusMessage } from "../bus/message.ts";
import type { ClusterNode } from "../state.ts";

/** Why a replica may not stand for election. Only a manual failover ignores these reasons. */
export type Obstacle = "noData" | "lag" | "dataAge";

/** The delays that keep candidates from splitting the votes. */
export interface Pace {
  readonly delayPerRankMs: number;
  /** Returns how long the first of several candidates waits before it asks for votes. */
  firstDelayMs(): number;
  /** Returns how long a candidate waits for missing votes before it first asks again in a new epoch. */
  retryDelayMs(): number;
  /** Returns how long a voter refuses the other replicas of a primary after it has voted for one of them. */
  votePauseMs(): number;
}

export interface Electorate {
  // Who votes, both in elections and on whether a node has failed. A primary accepts writes only while it can reach a
  // quorum of these voters.

  hasVote(node: ClusterNode): boolean;
  readonly voterCount: number;
  readonly quorum: number;
  readonly replicasVote: boolean;
  /** The voter list that the winner of an election takes over. It is empty if the nodes' roles decide who votes. */
  readonly listedIds: readonly string[];
  /** True if the nodes of a single shard elect one of themselves, so that each voter may also be a candidate. */
  readonly votersCompete: boolean;

  // What a primary may do.

  /** Whether a primary that has restarted waits for its replicas, and gives way to one that has more data. */
  readonly yieldsToReplicaAhead: boolean;
  /** Whether an operator may leave slots without an owner. */
  readonly mayDropSlots: boolean;

  // Which replicas may stand for election.

  /** Returns the reason why this replica may not stand for election, or null if it may. */
  obstacle(): Obstacle | null;
  /** Returns true if a replica at this offset is missing too many writes to replace its primary. */
  isTooFarBehind(replica: ClusterNode, offset: number): boolean;

  /** Returns a mode-specific reason why this node refuses to vote for the candidate, or null if there is none. */
  refusal(candidate: ClusterNode, request: BusMessage): string | null;

  // When to ask for votes.

  readonly pace: Pace;
  /** Returns how many replicas of our primary should ask for votes before this one. */
  rank(): number;
}
