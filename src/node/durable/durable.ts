/**
 * The entry point to durable mode on a node, in which a write is confirmed only once a majority of the shard has it on
 * disk.
 */

import { Gate } from "../../../assembly/settings.ts";
import { assert } from "../../base/assert.ts";
import type { Durable, Service } from "../../cluster/durable/state.ts";
import { lagMsMax } from "../../cluster/limits.ts";
import { type Cause, clausesOf, usualCause } from "../../health/cause.ts";
import type { DurableFacts } from "../../resp/durable-info.ts";
import type { DataNode } from "../data-node.ts";
import type { Observers } from "../observers.ts";
import { ChangeCounter } from "./change-counter.ts";
import { DurableCopy } from "./copy.ts";
import { HeldReplies } from "./held-replies.ts";

export interface DurableModules {
  /** Returns the cluster's durable state. CLUSTER RESET replaces the object, and the end of the mode removes it. */
  readonly state: () => Durable | null;
  readonly trouble: () => Cause | undefined;
  readonly memberIds: () => readonly string[];
  readonly step: () => void;
  readonly isSettled: () => boolean;
  readonly isRefused: (nodeId: string) => boolean;
}

/** The counters at one point in time. Statistics for the last few seconds are computed against an older sample. */
interface Sample {
  readonly atMs: number;
  readonly commitOffset: number;
  readonly waits: number;
  readonly waitedMs: number;
}

/**
 * Runs durable mode on a node by carrying out the decisions of `src/cluster/durable/`. This object exists only when
 * durable mode is on.
 */
export class DurableWrites {
  private readonly copy: DurableCopy;
  private readonly held: HeldReplies;
  private service: Service = "none";
  private lastState: Durable | null = null;
  private hasBegun = false;
  private hasEnded = false;
  private readonly removals: (() => void)[] = [];
  private readonly changes: ChangeCounter;
  private isSyncDue = false;
  private isProgressDue = false;
  private readonly samples: Sample[] = [];
  /**
   * The number of connections that the node has rejected, and the time until which the last rejection counts as recent.
   */
  private readonly refusals = { count: 0, untilMs: 0 };

  constructor(
    private readonly node: DataNode,
    private readonly modules: DurableModules,
  ) {
    const { replication, journal, system } = node;
    this.changes = new ChangeCounter(node.engine);
    this.held = new HeldReplies(
      node,
      () => this.confirmLead(),
      () => this.state.readLease,
    );
    const state = (): Durable => this.state;
    this.copy = new DurableCopy({
      get core() {
        return state().core;
      },
      get replication() {
        return replication.core;
      },
      replicate: (event) => replication.handle(event),
      onAcknowledging: () => this.state.readLease.noteAcknowledged(node.clock.steadyMs()),
      takeJournal: () => journal.take(),
      syncSoon: this.syncSoon,
      step: () => this.step(),
      isRefused: modules.isRefused,
      onProgress: this.onProgress,
    });
    this.observe(replication.beginning, () => this.begin());
    this.observe(replication.performing, (effect) => this.copy.onEffect(effect));
    this.observe(replication.upstream.executed, () => this.copy.onExecuted());
    this.observe(replication.upstream.dataLost, () => {
      this.state.core.hasData = false;
    });
    // The data in memory has diverged, but the files are still a valid copy up to their last position marker. Truncate
    // them there and reload.
    this.observe(replication.upstream.diverged, () => {
      this.state.core.hasData = false;
      replication.restart.takeBack("lastPosition");
    });
    this.observe(replication.restart.suspended, () => {
      this.hasBegun = false;
    });
    node.configuration.onChange(["dir"], () =>
      this.hasEnded ? undefined : "the files of a durable copy must stay with its nodes.conf",
    );
    journal.onTaken = () => {
      // Only the cluster tick notices a write that stays uncommitted, so bring that tick forward. On a settled node,
      // the next tick comes soon enough anyway.
      if (!modules.isSettled()) system.hurryCron();
      if (replication.isReplica) return;
      this.held.writtenOffset = replication.streamOffset;
      // Loading the files also fills the journal.
      const isOfClient = !this.changes.takeIsOnlyExpiry() && this.hasBegun;
      this.state.noteWrite(replication.streamOffset, node.clock.steadyMs(), isOfClient);
      if (this.service === "refusing") node.gates.set(Gate.Unconfirmed, true);
      this.syncSoon();
    };
    node.configuration.onChange(
      ["cluster-durable-stale-reads", "cluster-allow-reads-when-down"],
      () => {
        this.applyReads(this.service);
        node.pauses.apply();
        return undefined;
      },
    );
    this.applyReads(this.service);
    node.gates.set(Gate.Durable, true);
    node.appendOnly.keepPositions(this.copy);
  }

  /** A sync that ends after the mode must not touch the state of a later time in the mode. */
  private get state(): Durable {
    if (!this.hasEnded) this.lastState = this.modules.state() ?? this.lastState;
    assert(this.lastState !== null, "this object is created only in durable mode");
    return this.lastState;
  }

  private observe<Value>(observers: Observers<Value>, observer: (value: Value) => void): void {
    observers.add(observer);
    this.removals.push(() => observers.remove(observer));
  }

  /** Leaves the mode while the node serves. The replies that were waiting for other nodes are sent now. */
  end(): void {
    const { node } = this;
    this.hasEnded = true;
    node.appendOnly.dropPositions();
    for (const remove of this.removals) remove();
    node.journal.onTaken = undefined;
    this.copy.end();
    node.gates.set(
      Gate.Durable | Gate.NoMajority | Gate.Unconfirmed | Gate.FreshReads | Gate.AwaitsSlots,
      false,
    );
    node.execution.asTurn(() => this.held.end());
    node.pauses.end("durable");
  }

  /**
   * Called once the data is loaded, before replication starts. Earlier replication offsets are discarded, because they
   * cannot be compared with those that follow.
   */
  begin(): void {
    const { state } = this;
    if (state.core.position === null) this.copy.onLoaded(undefined);
    this.node.journal.take();
    this.changes.takeIsOnlyExpiry();
    this.forgetOffsets();
    this.hasBegun = true;
    this.apply();
  }

  /**
   * Handles the cluster effect `durableChanged`: updates held replies, gates and the write pause to match the durable
   * state.
   */
  apply(): void {
    const { node, held } = this;
    const { state } = this;
    const { service } = state;
    // Replication must not connect while the files are being loaded.
    if (this.hasBegun) this.copy.follow(service);
    // A node with suspect files becomes the leader only through the LOSE-DATA command. That command may still be
    // running, so the rewrite of the files is deferred.
    if (state.core.isLeader && node.appendOnly.isSuspect)
      node.system.soon(() => node.appendOnly.renewSuspectFiles());
    if (state.hasStaleReplies) held.closeClients();
    state.hasStaleReplies = false;
    this.release();
    if (service === "none" || service === "refusing") held.closeClients();
    if (service === "refusing" && held.isHolding) held.closeRunning();
    if (service === "none") this.forgetOffsets();
    held.isHolding = service === "confirming" || service === "waiting";
    node.gates.set(Gate.AwaitsSlots, state.awaitsSlots);
    node.gates.set(Gate.NoMajority, service === "refusing");
    node.gates.set(Gate.Unconfirmed, service === "refusing" && state.hasUncommitted);
    this.applyReads(service);
    if (service === this.service && state.pausesWrites === node.pauses.has("durable")) return;
    if (service === "refusing" && this.service !== "none" && this.service !== service)
      node.log.warning(`Refusing writes: ${clausesOf(this.causes)}.`);
    this.service = service;
    // Pausing writes also stops expiry and eviction. Both calls cause the paused commands to be checked against the
    // gates again.
    if (state.pausesWrites) node.pauses.begin("durable", "write", Number.MAX_SAFE_INTEGER);
    else node.pauses.end("durable");
  }

  /** Lets the cluster core act on a change of the durable state. */
  step(): void {
    this.node.system.soon(this.modules.step);
  }

  /** Returns an offset whose commit covers all that this primary has executed, and starts the sync for it. */
  requestCommit(): number {
    this.syncSoon();
    return this.node.replication.updateOffset();
  }

  private applyReads(service: Service): void {
    const { gates, configuration } = this.node;
    const mayBeStale =
      configuration.get("cluster-durable-stale-reads") ||
      (service === "refusing" && configuration.get("cluster-allow-reads-when-down"));
    gates.set(Gate.FreshReads, !mayBeStale && !this.hasEnded);
  }

  private forgetOffsets(): void {
    const { state } = this;
    const held = this.held;
    state.writtenOffset = state.readOffset = held.writtenOffset = held.readOffset = 0;
    state.clientOffset = 0;
  }

  private confirmLead(): number {
    const { replication } = this.node;
    // The only member has nobody to ask, and must not wait for a disk that may have failed.
    if (this.state.core.isOnlyMember) return 0;
    const offset = replication.unsentOffset();
    // Writes that are still in the journal will advance the offset and trigger a sync anyway, so the read needs its own
    // sync only if there are none.
    if (this.node.engine.journal.wholeLength === 0) {
      this.state.readOffset = this.held.readOffset = offset;
      this.syncSoon();
    }
    return offset;
  }

  private get causes(): Cause[] {
    const trouble = this.modules.trouble();
    const isFull = this.service !== "none" && this.node.clock.steadyMs() < this.refusals.untilMs;
    if (trouble === undefined) return [];
    return isFull ? [trouble, usualCause("durable-rejecting", {})] : [trouble];
  }

  get holdsReplies(): boolean {
    return this.held.clientCount > 0;
  }

  cron(nowMs: number): void {
    const { samples, held, refusals, node } = this;
    this.watchDisk();
    const count = node.diagnostics.stats.connectionsRejected;
    if (count > refusals.count) refusals.untilMs = node.clock.steadyMs() + lagMsMax;
    refusals.count = count;
    // Offsets of different terms cannot be compared.
    if (held.commitOffset < 0) samples.length = 0;
    samples.push({ atMs: nowMs, commitOffset: held.commitOffset, ...held.stats });
    while (nowMs - (samples[1]?.atMs ?? nowMs) >= lagMsMax) samples.shift();
  }

  /** The only member keeps serving reads while its disk fails, so its clients need their own limit for their wait. */
  private watchDisk(): void {
    const { state, node } = this;
    state.hasBadDisk = node.gates.has(Gate.AofError);
    if (state.hasBadDisk && state.waitedMs > node.configuration.get("cluster-node-timeout"))
      this.held.closeClients();
  }

  describe(): DurableFacts {
    const { core, service } = this.state;
    const { stats, clientCount, bytes } = this.held;
    const [then = { ...stats, commitOffset: 0 }] = this.samples;
    const recentMs = (stats.waitedMs - then.waitedMs) / Math.max(1, stats.waits - then.waits);
    const hasBadDisk = service !== "none" && this.node.gates.has(Gate.DiskError | Gate.AofError);
    const causes = hasBadDisk ? [usualCause("durable-disk", {})] : this.causes;
    return {
      state: hasBadDisk ? "refusing" : service,
      term: core.hardState.term,
      hasFreshReads: this.node.gates.has(Gate.FreshReads),
      memberIds: this.modules.memberIds(),
      currentIds: core.holders(Math.max(0, then.commitOffset)),
      causes,
      trouble: clausesOf(causes),
      waitUs: Math.round(recentMs * 1000),
      waits: stats.waits,
      waitedUs: Math.round(stats.waitedMs * 1000),
      heldClients: clientCount,
      heldBytes: bytes,
      closedClients: stats.closedClients,
      missingDiskBytes: this.node.appendOnly.rewriter.room.missingBytes,
    };
  }

  /**
   * Defers the sync until this turn's writes have been sent to the replicas, so that their disk syncs overlap with
   * ours.
   */
  private readonly syncSoon = (): void => {
    if (!this.isSyncDue) this.node.system.soon(this.sync);
    this.isSyncDue = true;
  };

  private readonly sync = (): void => {
    this.isSyncDue = false;
    this.node.appendOnly.positions?.sync();
  };

  private readonly onProgress = (): void => {
    if (!this.isProgressDue) this.node.system.soon(this.progress);
    this.isProgressDue = true;
  };

  private readonly progress = (): void => {
    this.isProgressDue = false;
    if (this.hasEnded) return;
    this.release();
    if (this.service !== "confirming") this.modules.step();
  };

  private release(): void {
    this.held.commitOffset = this.state.core.commitOffset;
    // Sending held replies can resume clients. They must not run new writes until the release has finished.
    this.node.execution.asTurn(() => this.held.release());
  }
}
