/** Collects the replication facts that `ClusterRuntime` passes to the cluster core for its elections. */
import { historyTagOf } from "../../base/redis/deaths.ts";
import { isNodeId } from "../../base/redis/identifiers.ts";
import type { ClusterCore } from "../../cluster/core.ts";
import { areSameFacts, type ClusterEvent, type ReplicationFacts } from "../../cluster/events.ts";
import type { Connect } from "../../resp/link.ts";
import type { DataNode } from "../data-node.ts";
import { callPeer, lacksSubcommand } from "../migration/peer.ts";

/** How long a replica waits before it asks its primary for the shard ID again, after a failed attempt. */
const shardIdRetryMs = 5000;
/** How often a replica checks its offset while writes are paused for its failover. */
const catchUpPollMs = 2;

/** Reports the progress of replication to the cluster core, and on a replica also the ID of its shard. */
export class ReplicationReport {
  lastFacts: ReplicationFacts = {
    offset: -1,
    lastContactMs: -1,
    linkUp: false,
    loading: false,
  };
  private sendsSoon = false;
  /** True if we have asked our primary for the shard ID since the replication link came up. */
  private hasAskedShardId = false;

  constructor(
    private readonly node: DataNode,
    private readonly core: ClusterCore,
    private readonly dispatch: (event: ClusterEvent) => void,
    private readonly connect: Connect,
    private readonly isOutvoted: () => boolean,
  ) {}

  /**
   * Makes sure that we ask the new primary for its shard ID. The new link may be up before the next report, which would
   * then not notice that the link has changed.
   */
  onNewPrimary(): void {
    this.hasAskedShardId = false;
  }

  /**
   * Schedules a report after `catchUpPollMs` instead of at the next tick. In a manual failover, writes stay paused
   * until the core sees that this replica has caught up.
   */
  sendSoon(): void {
    if (this.sendsSoon) return;
    this.sendsSoon = true;
    this.node.system.after(catchUpPollMs, () => {
      this.sendsSoon = false;
      this.send();
    });
  }

  send(): void {
    this.dispatch({ kind: "replication", facts: this.readFacts() });
  }

  /** False while data is loading or a replica has not caught up. The core then needs all facts, not just the offset. */
  get isFlowing(): boolean {
    const { replication, persistence } = this.node;
    return !persistence.isLoading && (!replication.isReplica || replication.core.isCaughtUp);
  }

  private readFacts(): ReplicationFacts {
    const { replication, persistence, appendOnly } = this.node;
    const offset = replication.updateOffset();
    const { lastContactMs, missingData, core } = replication;
    return {
      offset,
      historyTag: historyTagOf(replication.replicationId),
      lastContactMs,
      linkUp: core.isCaughtUp,
      loading: persistence.isLoading,
      missingData,
      isOutvoted: this.isOutvoted(),
      hasCurrentFile: appendOnly.isCurrent,
      loadedOffset: appendOnly.markers.loadedPoint?.offset,
      fileOffset: core.fileOffset,
      lastMarker: appendOnly.positions?.endMarker,
    };
  }

  /** Returns the facts if they have changed since the last call. */
  takeChanged(): ReplicationFacts | undefined {
    const facts = this.readFacts();
    if (facts.linkUp && !this.hasAskedShardId) this.learnShardId();
    this.hasAskedShardId = facts.linkUp;
    if (areSameFacts(facts, this.lastFacts)) return undefined;
    this.lastFacts = facts;
    return facts;
  }

  /** Asks our primary for the ID of our shard. Redis 7.0 has none, and its node ID is used. */
  private learnShardId(): void {
    const { queries } = this.core;
    const { primaryId } = queries;
    const primary = primaryId === null ? null : queries.node(primaryId);
    if (primaryId === null || primary === null) return;
    callPeer(this.node, this.connect, primary, ["CLUSTER", "MYSHARDID"], (reply) => {
      if (queries.primaryId !== primaryId) return;
      const { text } = reply;
      if (isNodeId(text)) this.dispatch({ kind: "shardId", shardId: text });
      else if (lacksSubcommand(reply)) {
        this.dispatch({ kind: "shardId", shardId: primaryId });
      } else this.node.system.after(shardIdRetryMs, () => this.learnShardId());
    });
  }
}
