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
 * A random delay keeps the replicas of one primary apart. A voter has one vote per epoch for all shards, so elections in several
 * shards take votes from each other. Those rivals ask again in the order of their IDs.
 */
export function paceByRole(context: ClusterContext): Pace {
  return {
    delayPerRankMs: electionDelayPerRankMs,
    firstDelayMs: () => electionDelayMs + context.prng.below(electionDelayRandomMs),
    retryDelayMs() {
      const { election, myself } = context;
      if (election.rivals.size === 0) return Number.POSITIVE_INFINITY;
      const earlier = [...election.rivals].filter((id) => id < myself.id).length;
      return (earlier + 1) * splitVoteDelayMs;
    },
    votePauseMs: () => context.options.nodeTimeoutMs * votePauseNodeTimeouts,
  };
}

/** Listed voters compete with each other, and each votes for itself. They ask again in the order of their ranks. */
export function paceByList(context: ClusterContext): Pace {
  return {
    delayPerRankMs: listedElectionDelayMs,
    firstDelayMs: () => singleCandidateDelayMs,
    retryDelayMs: () => (context.electorate.rank() + 1) * listedElectionDelayMs,
    votePauseMs: () => listedVotePauseMs,
  };
}
