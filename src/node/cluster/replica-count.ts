/**
 * Computes `connected_slaves` for plain clients. Redisson waits for that many replicas after it has taken a lock, and
 * refuses the lock only if none confirms it. So a count that is too high delays each lock until the wait times out. A
 * count of 0 is worse: Redisson then stops waiting, and does not read the count again.
 */
import { replicasRegroupMs } from "../../base/limits.ts";
import type { ClusterQueries } from "../../cluster/commands/queries.ts";
import type { DataNode } from "../data-node.ts";

export class ReplicaCount {
  private epoch: number;
  /** When this node last saw a new epoch. Every election begins one. */
  private newEpochMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly node: Pick<DataNode, "clock" | "replication">,
    private readonly queries: ClusterQueries,
  ) {
    this.epoch = queries.currentEpoch;
  }

  /**
   * The number of replicas that can confirm a write, in the shard that has the fewest. A shard counts at least one
   * until the cluster has agreed that all its replicas have failed. A primary that is cut off never learns of such an
   * agreement.
   */
  get value(): number {
    const { node, queries } = this;
    const peers = queries.dataNodeIds().flatMap((id) => {
      const peer = queries.node(id);
      return peer === null ? [] : [{ ...peer, id }];
    });
    const ownerIds = peers.filter(({ slotCount }) => slotCount > 0).map(({ id }) => id);
    const others = peers.filter(({ slotCount, isFailed }) => slotCount === 0 && !isFailed);
    // Just after an election, the former primary and its other replicas do not follow the winner yet.
    const expectsReplica =
      node.clock.steadyMs() - this.newEpochMs < replicasRegroupMs &&
      others.some(({ primaryId }) => primaryId === null || !ownerIds.includes(primaryId));
    const counts = ownerIds.map((id) => {
      const replicas = others.filter(({ primaryId }) => primaryId === id);
      // The link to a replica that has lost power stays open for a long time. The bus notices that sooner.
      const answering = replicas.filter(({ isSuspected }) => !isSuspected);
      const ready =
        id === queries.myId
          ? Math.min(answering.length, node.replication.countAcknowledged(0))
          : answering.filter(({ hasData }) => hasData).length;
      return replicas.length > 0 || expectsReplica ? Math.max(ready, 1) : 0;
    });
    return counts.length === 0 ? 0 : Math.min(...counts);
  }

  onConfigChanged(): void {
    const { node, queries } = this;
    if (queries.currentEpoch === this.epoch) return;
    this.epoch = queries.currentEpoch;
    this.newEpochMs = node.clock.steadyMs();
  }
}
