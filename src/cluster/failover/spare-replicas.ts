/**
 * Replica migration. When a primary that used to have replicas has none left, the spare replica with the smallest ID
 * moves to it from the primary that has the most.
 * Source: Redis Cluster Specification, "Replica migration algorithm".
 */
import { NodeFlag } from "../bus/message.ts";
import type { ClusterContext } from "../context.ts";
import { migrationDelayMs } from "../limits.ts";
import { setPrimary } from "../membership/roles.ts";
import type { ClusterNode } from "../state.ts";

/** Replica counts across all shards, which each tick collects to decide on replica migration. */
export interface ShardCounts {
  orphanedPrimaries: number;
  /** The largest number of working replicas that any primary has. */
  replicasMax: number;
  /** Working replicas of our own primary. */
  ownReplicas: number;
}

/** Adds one node to the counts. Only replicas need them. */
export function countShard(context: ClusterContext, node: ClusterNode, census: ShardCounts): void {
  if (!context.myself.isReplica || !node.isPrimary || node.isFailed) return;
  const working = node.workingReplicaCount;
  if (working === 0 && node.slotCount > 0 && node.is(NodeFlag.migrateTo)) {
    census.orphanedPrimaries++;
  }
  census.replicasMax = Math.max(census.replicasMax, working);
  if (context.myself.primary === node) census.ownReplicas = working;
}

export function migrateIfSpare(context: ClusterContext, census: ShardCounts): void {
  const { state, myself, options, nowMs } = context;
  const { orphanedPrimaries, replicasMax, ownReplicas } = census;
  if (!options.allowReplicaMigration || orphanedPrimaries === 0) return;
  if (replicasMax < 2 || ownReplicas !== replicasMax || state.state !== "ok") return;
  const siblings = myself.primary?.replicas ?? [];
  const reachable = siblings.filter((replica) => !replica.is(NodeFlag.fail | NodeFlag.pfail));
  if (reachable.length <= options.migrationBarrier) return;

  let target: ClusterNode | null = null;
  let candidate: ClusterNode = myself;
  for (const node of state.nodes.values()) {
    const working = node.isPrimary ? node.workingReplicaCount : 0;
    const wantsReplicas = !node.isReplica && !node.isFailed && node.is(NodeFlag.migrateTo);
    if (wantsReplicas && working === 0) {
      if (target === null && node.slotCount > 0) target = node;
      if (node.orphanedMs === 0) node.orphanedMs = nowMs;
    } else {
      node.orphanedMs = 0;
    }
    if (working !== replicasMax) continue;
    for (const replica of node.replicas) {
      if (!replica.isFailed && replica.id < candidate.id) candidate = replica;
    }
  }
  // Wait before migrating: after a failover, the shard's other replicas need time to attach to the new primary.
  if (target === null || candidate !== myself) return;
  if (nowMs - target.orphanedMs <= migrationDelayMs) return;
  // Do not migrate while our replication link is down. Our primary may have just failed, and we may be the only replica
  // that can replace it.
  if (!context.facts.linkUp) return;
  // Do not migrate during a manual failover. Our primary has paused its writes, and is waiting for us to take over.
  if (context.manual.endMs !== 0) return;
  context.log("warning", `Migrating to orphaned master ${target.id}`);
  setPrimary(context, target);
}
