/** Judges whether a cluster of one shard replaces its primary without help. `check`, `up` and `status` say it. */
import { infoNumber } from "../../../resp/info-fields.ts";

export interface FailoverVerdict {
  readonly isAutomatic: boolean;
  /** No node asks for the votes of replicas. */
  readonly isOff: boolean;
  readonly text: string;
}

/** `infos` are the nodes' replies to CLUSTER INFO. Returns undefined unless they report one shard. */
export function judgeFailover(infos: readonly string[]): FailoverVerdict | undefined {
  const values = (field: string): number[] =>
    infos.flatMap((info) => infoNumber(info, field) ?? []);
  const sizes = values("cluster_size");
  if (sizes.length === 0 || sizes.some((size) => size !== 1)) return undefined;
  const answers = values("cluster_automatic_failover");
  const isOff = answers.length === 0;
  if (!isOff && !answers.includes(0)) {
    return { isAutomatic: true, isOff, text: "The single shard fails over by itself." };
  }
  const not = (reason: string): FailoverVerdict => ({
    isAutomatic: false,
    isOff,
    text: `The single shard does not fail over by itself${reason}.`,
  });
  if (isOff) return not(" unless it has a witness, or two replicas and cluster-replicas-vote yes");
  if (values("cluster_replicas_vote").includes(0)) {
    return not(": it needs two replicas that run Atoll, or one and a witness");
  }
  const reachable = Math.min(...values("cluster_voters_reachable"));
  const voters = Math.max(...values("cluster_voters"));
  return not(
    reachable < voters
      ? ` now: only ${reachable} of its ${voters} voters can be reached`
      : " now: no replica is ready to take over",
  );
}
