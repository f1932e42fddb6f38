/**
 * Determines whether a cluster with a single shard can fail over automatically. The commands `check`, `up` and `status`
 * print the result.
 */
import type { ClusterFacts } from "../../resp/cluster-info.ts";

export interface FailoverVerdict {
  readonly isAutomatic: boolean;
  /** No node asks for the votes of replicas. */
  readonly isOff: boolean;
  readonly text: string;
}

/** Returns undefined unless the nodes report one shard. */
export function judgeFailover(all: readonly ClusterFacts[]): FailoverVerdict | undefined {
  const sizes = all.flatMap(({ shardCount }) => shardCount ?? []);
  if (sizes.length === 0 || sizes.some((size) => size !== 1)) return undefined;
  const answers = all.flatMap(({ failsOver }) => failsOver ?? []);
  const isOff = answers.length === 0;
  if (!isOff && !answers.includes(false)) {
    return { isAutomatic: true, isOff, text: "The single shard fails over by itself." };
  }
  const not = (reason: string): FailoverVerdict => ({
    isAutomatic: false,
    isOff,
    text: `The single shard does not fail over by itself${reason}.`,
  });
  if (isOff) return not(" unless it has a witness, or two replicas and cluster-replicas-vote yes");
  if (all.some(({ replicasVote }) => replicasVote === false)) {
    return not(": it needs two replicas that run Atoll, or one and a witness");
  }
  const reachable = Math.min(
    ...all.flatMap(({ reachableVoterCount }) => reachableVoterCount ?? []),
  );
  const voters = Math.max(...all.flatMap(({ voterCount }) => voterCount ?? []));
  return not(
    reachable < voters
      ? ` now: only ${reachable} of its ${voters} voters can be reached`
      : " now: no replica is ready to take over",
  );
}
