/** Receives an atomic slot migration on the target node. Used by `SlotMigrations`. */
import { ClientFlag } from "../../../assembly/abi.ts";
import { equal, latin1 } from "../../base/bytes/bytes.ts";
import { importTakeOverMsMax } from "../../base/limits.ts";
import type { Client } from "../clients/client.ts";
import { isNameTaken, warnOfLibrary } from "./libraries.ts";
import { hasEnded, isSourceOwner, ownerHasChanged, type SlotJob, slotsOf } from "./slot-job.ts";
import type { SlotOwner } from "./slot-owner.ts";

/** How often an import checks whether the received data has reached the disk and the replicas. */
const checkPeriodMs = 10;
const tooLarge = "The keys do not fit into 'maxmemory'";

/**
 * The target's side of a slot migration (`slot-export.ts`). The source's commands run as if they came from a primary:
 * slot ownership is not checked, and only errors get a reply. Until this node owns the slots, no client can access
 * their keys (`copies.ts`). If the connection ends before that, the keys are deleted.
 */
export class SlotImport {
  /** When MARK was last answered, on the monotonic clock. */
  private acknowledgedMs = Number.NEGATIVE_INFINITY;

  constructor(
    readonly job: SlotJob,
    private readonly client: Client,
    private readonly cluster: SlotOwner,
    private readonly onTakenOver: () => void,
  ) {
    const { engine, execution, log } = cluster.node;
    engine.setClientFlag(client.handle, ClientFlag.Primary, true);
    engine.setClientFlag(client.handle, ClientFlag.Internal, true);
    // No key may be deleted in the middle of a script.
    client.onClosed = () =>
      execution.onTurnEnd(() => this.end("failed", "The connection to the source is lost"));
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
    if (core.queries.state === "ok" && !node.pauses.has("client")) this.reply("+OK");
    else node.system.after(checkPeriodMs, () => this.requestData());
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
    const loaded = libraries.load(code, { replaces: false, isLimited: false });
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
    const offset = replication.updateOffset();
    if (this.job.state === "streaming") {
      this.awaitReplicas(offset);
      return;
    }
    this.job.state = "streaming";
    appendOnly.requestSync();
    this.awaitDisk(offset);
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
    const reply = cluster.admin({ kind: "takeSlots", slots: slotsOf(job.ranges) });
    if (reply.kind === "error") this.refuse(reply.text);
    else {
      this.onTakenOver();
      this.end("success", "");
    }
  }

  /** The reply lets the source resume writes at once. */
  private refuse(message: string, state: "failed" | "cancelled" = "failed"): void {
    this.end(state, message);
    if (!this.client.closed) this.reply(`-ABORTED ${message}`);
  }

  fail(message: string, state: "failed" | "cancelled" = "failed"): void {
    this.refuse(message, state);
    if (!this.client.closed) this.cluster.node.clients.drop(this.client);
  }

  private end(state: "success" | "failed" | "cancelled", message: string): void {
    const { job, cluster } = this;
    if (hasEnded(job)) return;
    job.state = state;
    job.message = message;
    job.updatedMs = cluster.node.clock.nowMs();
    if (state === "success") cluster.node.log.notice(`Slot migration ${job.name} succeeded`);
    else {
      cluster.node.log.warning(`Slot migration ${job.name} failed: ${message}`);
      if (!cluster.node.replication.isReplica) cluster.slotDeletions.add(slotsOf(job.ranges));
    }
  }
}
