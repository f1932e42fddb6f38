/**
 * The rules of elections that depend on the cluster's mode. `choose.ts` chooses one implementation; `failover/election.ts`
 * (the candidate) and `failover/ballot.ts` (the voter) have what all modes share.
 */
import type { BusMessage } from "../bus/message.ts";
import type { ClusterNode } from "../state.ts";

/** Why a replica may not stand. Only a manual failover is exempt. */
export type Obstacle = "noData" | "lag" | "dataAge";

export interface Electorate {
  // Who votes: in elections, and about failures. A primary accepts writes only while it reaches their quorum.

  hasVote(node: ClusterNode): boolean;
  readonly voterCount: number;
  readonly quorum: number;
  readonly replicasVote: boolean;
  /** The nodes of a single shard that elect one of themselves, so that the candidates are also the voters. Otherwise null. */
  readonly listedIds: readonly string[] | null;
  /** The durable mode has members. Its terms then decide whose data counts. */
  readonly isDurable: boolean;

  // Who may stand.

  /** Returns what keeps this replica from standing. */
  obstacle(): Obstacle | null;
  /** Returns true if a replica at this offset lacks too much to replace its primary. */
  isTooFarBehind(primary: ClusterNode | null, offset: number): boolean;

  /** Returns why this node refuses its vote for a reason of this mode. */
  refusal(candidate: ClusterNode, request: BusMessage): string | null;

  /** Returns how many replicas of our primary should ask for votes before this one. */
  rank(): number;
}
