/** Receives an atomic slot migration on the target node. Used by `SlotMigrations`. */
import { ClientFlag } from "../../../assembly/abi.ts";
import { equal, latin1 } from "../../base/bytes/bytes.ts";
import { exportPauseMsMax, importTakeOverMsMax } from "../../base/limits.ts";
import type { Client } from "../clients/client.ts";
import { DurableMove } from "./durable-move.ts";
import { isNameTaken, warnOfLibrary } from "./libraries.ts";
import { hasEnded, isSourceOwner, ownerHasChanged, type SlotJob, slotsOf } from "./slot-job.ts";
import type { SlotOwner } from "./slot-owner.ts";

/** How often an import checks whether the received data has reached the disk and the replicas. */
const checkPeriodMs = 10;
/** The same in a durable site, where more steps happen while the source has paused its writes. */
const durableCheckPeriodMs = 1;
const tooLarge = "The keys do not fit into 'maxmemory'";

/**
 * The target's side of a slot migration (`slot-export.ts`). The source's commands run as if they came from a primary:
 * slot ownership is not checked, and only errors get a reply. Until this node owns the slots, no client can access
 * their keys (`copies.ts`). If the connection ends before that, the keys are deleted.
 */
export class SlotImport {
  /** When MARK was last answered, on the monotonic clock. */
  private acknowledgedMs = Number.NEGATIVE_INFINITY;
  readonly durable: DurableMove | undefined;
  /** True in a durable site once the slots may arrive even if the source closes the connection. */
  private isHandingOver = false;

  constructor(
    readonly job: SlotJob,
    private readonly client: Client,
    private readonly cluster: SlotOwner,
    private readonly onTakenOver: () => void,
  ) {
    const { engine, execution, log } = cluster.node;
    this.durable = DurableMove.of(cluster, job);
    engine.setClientFlag(client.handle, ClientFlag.Primary, true);
    engine.setClientFlag(client.handle, ClientFlag.Internal, true);
    // No key may be deleted in the middle of a script.
    client.onClosed = () =>
      execution.onTurnEnd(() => {
        if (!this.isHandingOver) this.end("failed", "The connection to the source is lost");
      });
    job.state = "snapshotting";
    log.notice(`Slot migration ${job.name} from ${job.sourceId} begins`);
    this.requestData();
  }

  /**
   * Lets the source send the data once this node serves clients. A primary that has just restarted may lack writes that
   * a replica still has (`hand-over.ts`). It would not notice that with new keys in its data.
   */
  private requestData(): void {
    const { node, core } = this.cluster;
    if (hasEnded(this.job)) return;
    const serves = core.queries.state === "ok" && !node.pauses.has("client");
    if (!serves || this.durable?.begin() === false)
      node.system.after(checkPeriodMs, () => this.requestData());
    else if (!isSourceOwner(this.job, core.queries)) this.fail(ownerHasChanged);
    else {
      if (this.durable !== undefined) this.deleteOldKeys();
      this.reply("+OK");
    }
  }

  /** A durable shard can delete what earlier migrations have left only while it has a leader. */
  private deleteOldKeys(): void {
    const { slotDeletions, node } = this.cluster;
    const slots = slotsOf(this.job.ranges);
    slotDeletions.add(slots.filter((slot) => node.engine.slots.countKeys(slot) > 0));
    for (const slot of slots) slotDeletions.finish(slot);
  }

  private reply(text: string): void {
    const bytes = latin1(`${text}\r\n`);
    this.client.link.send(bytes, 0, bytes.length);
  }

  isOf(client: Client): boolean {
    return this.client === client;
  }

  /** FUNCTION LOAD from the source, with or without REPLACE. Returns undefined if the code cannot be loaded. */
  receiveLibrary(code: Uint8Array): "added" | "kept" | undefined {
    const { libraries, log } = this.cluster.node;
    if (libraries.libraries.values().some((own) => equal(own.code, code))) return "kept";
    const loaded = libraries.load(code, { replaces: false, limits: "none" });
    if (typeof loaded !== "string") return "added";
    if (!isNameTaken(loaded)) return undefined;
    warnOfLibrary(log, this.job, loaded);
    return "kept";
  }

  /**
   * The source's commands are never refused, and their keys are not evicted. So the job must end when memory is full.
   */
  checkMemory(): void {
    const { node } = this.cluster;
    const isFull = node.engine.evictsInVain(node.clock.nowMs());
    node.journal.take();
    node.execution.afterChanges();
    if (isFull) this.fail(tooLarge);
  }

  /** MARK: everything before it has been executed. */
  acknowledge(): void {
    const { configuration, engine, execution, replication, appendOnly } = this.cluster.node;
    // ACK must not overtake the error of an earlier command. The source would give away keys that have not arrived.
    execution.flushOutput(this.client);
    const bytesMax = configuration.get("maxmemory");
    if (
      bytesMax > 0 &&
      engine.usedMemory > bytesMax &&
      configuration.get("maxmemory-policy") === "noeviction"
    ) {
      this.fail(tooLarge);
    }
    if (!appendOnly.facts.lastWriteOk) this.fail("The append-only file cannot be written");
    if (hasEnded(this.job)) return;
    if (this.durable !== undefined) {
      this.job.state = "streaming";
      this.awaitCommit(this.durable.awaitCommit());
      return;
    }
    const offset = replication.updateOffset();
    if (this.job.state === "streaming") {
      this.awaitReplicas(offset);
      return;
    }
    this.job.state = "streaming";
    appendOnly.requestSync();
    this.awaitDisk(offset);
  }

  private awaitCommit(isCommitted: () => boolean): void {
    const { clock, system, pauses } = this.cluster.node;
    if (hasEnded(this.job)) return;
    if (!isCommitted() || pauses.has("client")) {
      system.after(durableCheckPeriodMs, () => this.awaitCommit(isCommitted));
      return;
    }
    this.acknowledgedMs = clock.monotonicMs();
    this.reply("+SAVED");
    this.reply("+ACK");
  }

  /**
   * Waits until the snapshot is on disk, if there is an append-only file. Its keys may be years old, and a power
   * failure must cost only the last writes.
   */
  private awaitDisk(offset: number): void {
    const { appendOnly, configuration, system } = this.cluster.node;
    if (hasEnded(this.job)) return;
    const syncedOffset = appendOnly.fsyncedOffset();
    const isSynced = (syncedOffset ?? offset) >= offset;
    if (!appendOnly.facts.lastWriteOk) this.fail("The append-only file cannot be written");
    else if (isSynced || configuration.get("appendfsync") === "no") {
      if (isSynced && syncedOffset !== undefined) this.reply("+SAVED");
      this.awaitReplicas(offset);
    } else system.after(checkPeriodMs, () => this.awaitDisk(offset));
  }

  /**
   * Replies to MARK when all working replicas have the data too. The source will delete it, so a replica without it
   * must not replace this node. A node that has just joined the cluster cannot take slots yet, nor one under CLIENT
   * PAUSE.
   */
  private awaitReplicas(offset: number): void {
    const { node, core } = this.cluster;
    if (hasEnded(this.job)) return;
    const { state, workingReplicaCount } = core.queries;
    const mayTakeSlots = state === "ok" && !node.pauses.has("client");
    if (mayTakeSlots && node.replication.countAcknowledged(offset) >= workingReplicaCount) {
      this.acknowledgedMs = node.clock.monotonicMs();
      this.reply("+ACK");
      return;
    }
    node.replication.requestAcknowledgements();
    node.system.after(checkPeriodMs, () => this.awaitReplicas(offset));
  }

  /** PAUSED: there will be no more writes. */
  takeOver(): void {
    const { job, cluster } = this;
    if (hasEnded(job)) return;
    if (cluster.node.clock.monotonicMs() - this.acknowledgedMs > importTakeOverMsMax) {
      this.refuse(
        "It is too late to take over the slots: the source may already be accepting writes again",
      );
      return;
    }
    if (!isSourceOwner(job, cluster.core.queries)) {
      this.refuse(ownerHasChanged);
      return;
    }
    if (this.durable !== undefined) {
      const problem = this.durable.propose();
      this.isHandingOver = problem === undefined;
      if (problem === undefined) this.awaitSlots(this.durable);
      else this.refuse(problem);
      return;
    }
    const reply = cluster.admin({ kind: "takeSlots", slots: slotsOf(job.ranges) });
    if (reply.kind === "error") this.refuse(reply.text);
    else this.end("success", "");
  }

  private awaitSlots(move: DurableMove): void {
    if (hasEnded(this.job)) return;
    const isLate = this.cluster.node.clock.monotonicMs() - this.acknowledgedMs > exportPauseMsMax;
    if (this.hasSlots) this.end("success", "");
    else if (move.isPending && move.problem === undefined && !isLate)
      this.cluster.node.system.after(durableCheckPeriodMs, () => this.awaitSlots(move));
    else this.refuse(move.problem ?? "The source has not given the slots away");
  }

  private get hasSlots(): boolean {
    const { queries } = this.cluster.core;
    return this.job.ranges.every(([first]) => queries.ownerOf(first) === queries.myId);
  }

  /** The reply lets the source resume writes at once. */
  private refuse(message: string, state: "failed" | "cancelled" = "failed"): void {
    this.end(state, message);
    if (!this.client.closed) this.reply(`-ABORTED ${message}`);
  }

  fail(message: string, state: "failed" | "cancelled" = "failed"): void {
    if (this.isHandingOver && this.hasSlots) {
      this.end("success", "");
      return;
    }
    this.refuse(message, state);
    if (!this.client.closed) this.cluster.node.clients.drop(this.client);
  }

  private end(state: "success" | "failed" | "cancelled", message: string): void {
    const { job, cluster } = this;
    if (hasEnded(job)) return;
    this.durable?.withdraw();
    if (state === "success") this.onTakenOver();
    job.state = state;
    job.message = state === "success" ? "" : (this.durable?.withCaveat(message) ?? message);
    job.updatedMs = cluster.node.clock.nowMs();
    if (state === "success") cluster.node.log.notice(`Slot migration ${job.name} succeeded`);
    else {
      cluster.node.log.warning(`Slot migration ${job.name} failed: ${job.message}`);
      if (!cluster.node.replication.isReplica) cluster.slotDeletions.add(slotsOf(job.ranges));
    }
  }
}
