/**
 * The rules of elections that depend on the cluster's mode. `choose.ts` chooses one implementation; `failover/election.ts`
 * (the candidate) and `failover/ballot.ts` (the voter) have what all modes share.
 */
import type { BusMessage } from "../bus/message.ts";
import type { ClusterNode } from "../state.ts";

/** Why a replica may not stand. Only a manual failover is exempt. */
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
  // Who votes: in elections, and about failures. A primary accepts writes only while it reaches their quorum.

  hasVote(node: ClusterNode): boolean;
  readonly voterCount: number;
  readonly quorum: number;
  readonly replicasVote: boolean;
  /** The list of voters that the winner of an election continues. It is empty if the roles decide. */
  readonly listedIds: readonly string[];
  /** The nodes of a single shard elect one of themselves, so each voter may also be a candidate. */
  readonly votersCompete: boolean;

  // What a primary may do.

  /** Whether a primary that has restarted waits for its replicas, and gives way to one that has more data. */
  readonly yieldsToReplicaAhead: boolean;
  /** Whether a primary counts as failed once its messages carry no durable status. */
  readonly needsStatusOfPrimary: boolean;
  /** Whether an operator may leave slots without an owner. */
  readonly mayDropSlots: boolean;

  // Who may stand.

  /** Returns what keeps this replica from standing. */
  obstacle(): Obstacle | null;
  /** Returns true if a replica at this offset lacks too much to replace its primary. */
  isTooFarBehind(primary: ClusterNode | null, offset: number): boolean;

  /** Returns why this node refuses its vote for a reason of this mode. */
  refusal(candidate: ClusterNode, request: BusMessage): string | null;

  // When to ask for votes.

  readonly pace: Pace;
  /** Returns how many replicas of our primary should ask for votes before this one. */
  rank(): number;
}
