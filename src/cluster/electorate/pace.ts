/** The delays of elections. They depend on whether the candidates are also the voters. */
import type { ClusterContext } from "../context.ts";
import {
  electionDelayMs,
  electionDelayPerRankMs,
  electionDelayRandomMs,
  listedElectionDelayMs,
  listedVotePauseMs,
  singleCandidateDelayMs,
  splitVoteDelayMs,
  votePauseNodeTimeouts,
} from "../limits.ts";
import type { Pace } from "./electorate.ts";

/**
 * Returns the election delays for a cluster in which roles decide who votes. A random delay keeps the replicas of one
 * primary from requesting votes at the same time. A voter has one vote per epoch across all shards, so simultaneous
 * elections in several shards can split the votes. Those candidates retry in the order of their IDs.
 */
export function paceByRole(context: ClusterContext): Pace {
  return {
    delayPerRankMs: electionDelayPerRankMs,
    firstDelayMs: () => electionDelayMs + context.prng.below(electionDelayRandomMs),
    retryDelayMs() {
      if (context.election.rivals.size === 0) return Number.POSITIVE_INFINITY;
      return (countEarlierRivals(context) + 1) * splitVoteDelayMs;
    },
    votePauseMs: () => context.options.nodeTimeoutMs * votePauseNodeTimeouts,
  };
}

/**
 * Returns the election delays for a shard with a voter list. There the candidates are voters too, and each votes for
 * itself. After a split vote they retry in the order of their ranks.
 */
export function paceByList(context: ClusterContext): Pace {
  return {
    delayPerRankMs: listedElectionDelayMs,
    firstDelayMs: () => singleCandidateDelayMs,
    retryDelayMs: () =>
      (context.electorate.rank() + 1) * listedElectionDelayMs +
      countEarlierRivals(context) * splitVoteDelayMs,
    votePauseMs: () => listedVotePauseMs,
  };
}

/** Counts the candidates of other shards that retry before this one. */
function countEarlierRivals({ election, myself }: ClusterContext): number {
  return [...election.rivals].filter((id) => id < myself.id).length;
}
