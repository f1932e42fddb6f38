/** Reads the reply of CLUSTER INFO. */
import { infoNumber, infoText } from "./info-fields.ts";

export interface ClusterFacts {
  /** `ok` or `fail`. Undefined if the text is no reply to CLUSTER INFO. */
  readonly state: string | undefined;
  readonly slotsOk: number;
  readonly currentEpoch: number;
  readonly shardCount: number | undefined;
  readonly witnessIds: readonly string[];
  /** Only Atoll reports the remaining fields, and only if replicas or witnesses are meant to vote. */
  readonly replicasVote: boolean | undefined;
  readonly failsOver: boolean | undefined;
  readonly voterCount: number | undefined;
  readonly reachableVoterCount: number | undefined;
}

export function readClusterFacts(info: string): ClusterFacts {
  const flag = (name: string): boolean | undefined => {
    const value = infoNumber(info, name);
    return value === undefined ? undefined : value !== 0;
  };
  return {
    state: infoText(info, "cluster_state"),
    slotsOk: infoNumber(info, "cluster_slots_ok") ?? 0,
    currentEpoch: infoNumber(info, "cluster_current_epoch") ?? 0,
    shardCount: infoNumber(info, "cluster_size"),
    witnessIds: infoText(info, "cluster_witnesses")?.match(/\w+/g) ?? [],
    replicasVote: flag("cluster_replicas_vote"),
    failsOver: flag("cluster_automatic_failover"),
    voterCount: infoNumber(info, "cluster_voters"),
    reachableVoterCount: infoNumber(info, "cluster_voters_reachable"),
  };
}
