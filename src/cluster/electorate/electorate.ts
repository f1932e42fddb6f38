/**
 * Who votes, both in elections and on whether a node has failed. A primary accepts writes only while it can reach a
 * quorum of these voters. `choose.ts` picks them, and `failover/eligibility.ts` says whom they may elect.
 */
import type { VoterList } from "../bus/voter-list.ts";
import type { Shards } from "../durable/shards.ts";
import type { ClusterNode } from "../state.ts";

export interface Electorate {
  readonly mode: "roles" | "list" | "members";
  /** The shard's voter list, which the mode "list" has, and the durable shards, which the mode "members" has. */
  readonly list: VoterList | null;
  readonly shards: Shards | null;
  hasVote(node: ClusterNode): boolean;
  /** Listed voters count even if we do not know those nodes. */
  readonly voterCount: number;
  readonly quorum: number;
  readonly replicasVote: boolean;
  /** The voter list that the winner of an election takes over. It is empty if the nodes' roles decide who votes. */
  readonly listedIds: readonly string[];
  /** True if the nodes of a single shard elect one of themselves, so that each voter may also be a candidate. */
  readonly votersCompete: boolean;
}
