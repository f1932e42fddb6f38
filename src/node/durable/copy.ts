/**
 * Tracks how much of the leader's stream this node has executed and synced in durable mode. Used by `DurableWrites`.
 */
import type { DurableCore } from "../../cluster/durable/core.ts";
import type { LeaderStream } from "../../cluster/durable/rules.ts";
import type { Service } from "../../cluster/durable/state.ts";
import { noPosition } from "../../cluster/durable/status.ts";
import { ownerOf, type PositionMarker } from "../../persistence/position-markers.ts";
import type { ReplicationCore } from "../../replication/core.ts";
import type { ReplicationEffect, ReplicationEvent } from "../../replication/events.ts";
import type { PositionOwner } from "../persistence/position-log.ts";

export interface CopyHost {
  readonly core: DurableCore;
  readonly replication: Pick<ReplicationCore, "isReplica" | "linkUp" | "offset" | "missingData">;
  replicate(event: ReplicationEvent): void;
  /** Called before an offset is first acknowledged, which may give the leader a read lease. */
  onAcknowledging(): void;
  takeJournal(): void;
  /** Schedules a sync of the append-only file (`PositionLog.sync`) for the end of this event loop turn. */
  syncSoon(): void;
  /** Sends an event to the cluster core, so that it acts on the changed durable state. */
  step(): void;
  /** Called when the commit offset may have advanced, so that more held replies can be sent. */
  onProgress(): void;
  /** Returns true for the node of a box whose release is too old. Its disk does not count towards a majority. */
  isRefused(nodeId: string): boolean;
}

/** This node's copy of the data: connects the durable core with replication and with the append-only file. */
export class DurableCopy implements PositionOwner {
  /**
   * The leader's stream (term and start offset) that was last reported to replication. While a script runs, the durable
   * core may already have a newer one.
   */
  private stream: LeaderStream | null = null;
  private leads = false;
  private acknowledged = -1;
  private promised: { readonly stream: LeaderStream; readonly offset: number } | undefined;

  constructor(private readonly host: CopyHost) {}

  /**
   * Reports the current term and role to replication. Called when the durable core's persistent state or its leader may
   * have changed, after that state has been saved.
   */
  follow(service: Service): void {
    const { host } = this;
    const { stream, isLeader, hardState, id } = host.core;
    this.stream = stream;
    this.leads = isLeader;
    const term = stream?.term ?? 0;
    const isStalled = service !== "confirming";
    const termState = hardState.term === 0 ? null : { nodeId: id, term, isLeader, isStalled };
    host.replicate({ kind: "termState", termState });
    this.acknowledged = -1;
    this.acknowledge();
    host.syncSoon();
  }

  /** Lets replication continue without terms. */
  end(): void {
    this.stream = null;
    this.leads = false;
    this.host.replicate({ kind: "termState", termState: null });
  }

  /** Updates the durable core from a replication effect. Called just before the effect is performed. */
  onEffect(effect: ReplicationEffect): void {
    const { host } = this;
    if (effect.kind === "streamBegin") {
      if (!effect.resumed) host.core.hasData = host.replication.missingData === undefined;
      this.acknowledged = -1;
      this.onExecuted();
    } else if (effect.kind === "memberLost") {
      host.core.onUnlinked(effect.nodeId);
      // A shard of two members confirms nothing until it has dropped this one.
      if (!host.core.hasMajority) host.step();
    } else if (effect.kind === "memberSynced") {
      if (host.isRefused(effect.nodeId)) host.core.onUnlinked(effect.nodeId);
      else host.core.onAcknowledged(effect.nodeId, effect.term, effect.offset);
      host.onProgress();
    }
  }

  /** Called when this replica has executed more of the stream, and no command of it has failed. */
  onExecuted(): void {
    const { core, replication } = this.host;
    if (this.stream === null || this.leads || !core.hasData) return;
    core.reach(this.stream, replication.offset);
    this.host.syncSoon();
  }

  onLoaded(marker: PositionMarker | undefined): void {
    const { core } = this.host;
    // The node may have moved to another shard while it was loading.
    const isOwn = marker?.owner === ownerOf(core.id, core.shard);
    core.onLoaded(isOwn ? { term: marker.term, offset: marker.offset } : noPosition);
  }

  takePosition(): PositionMarker {
    const { core, replication } = this.host;
    this.host.takeJournal();
    if (this.stream !== null && this.leads && !replication.isReplica)
      core.reach(this.stream, replication.offset);
    const { term, offset } = (core.hasData && core.position) || noPosition;
    return { owner: ownerOf(core.id, core.shard), term, offset };
  }

  onSynced(position: PositionMarker): void {
    const { host } = this;
    if (position.owner !== ownerOf(host.core.id, host.core.shard)) return;
    if (host.core.onSynced(position)) host.step();
    else if (this.leads) host.onProgress();
    else this.acknowledge();
  }

  private acknowledge(): void {
    const { stream, host } = this;
    if (stream === null || this.leads || !host.replication.linkUp) return;
    const offset = host.core.acknowledged(stream.term);
    if (offset <= this.acknowledged) return;
    this.acknowledged = offset;
    // A lease counts from before its offset was sent, so the promise of the first acknowledgement covers any repeat.
    if (stream !== this.promised?.stream || offset > this.promised.offset) {
      this.promised = { stream, offset };
      host.onAcknowledging();
    }
    host.replicate({ kind: "held", offset });
  }
}
