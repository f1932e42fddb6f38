import { SnapshotForm } from "../../../assembly/abi.ts";
import {
  exportAheadBytes,
  exportHeldBytesMax,
  exportLagBytes,
  exportPauseMsMax,
  exportRetryMs,
  exportSilenceNodeTimeouts,
  importTakeOverMsMax,
} from "../../base/limits.ts";
import type { Text } from "../../base/redis/reply.ts";
import { slotSet } from "../../cluster/slots/slot-bitmap.ts";
import { encodeCommand } from "../../resp/command.ts";
import type { Connect } from "../../resp/link.ts";
import { Link } from "../../resp/link.ts";
import { isStatus, type Reply } from "../../resp/reply.ts";
import type { SnapshotSink, Snapshots } from "../persistence/snapshots.ts";
import { DurableMove } from "./durable-move.ts";
import { isNameTaken, warnOfLibrary } from "./libraries.ts";
import { lacksSubcommand, peerCredentials } from "./peer.ts";
import {
  hasEnded,
  isSourceOwner,
  type JobState,
  ownerHasChanged,
  type SlotJob,
  slotsOf,
} from "./slot-job.ts";
import type { SlotOwner } from "./slot-owner.ts";
import { migrationLimits } from "./target.ts";

const notInTime = "The target has not taken over the slots in time";

/**
 * The source's side of a slot migration. It sends a snapshot of the slots as commands, and then all writes to them.
 * When the target has caught up, writes are paused for some milliseconds, and the target takes over all slots at once.
 *
 *   source                                         target
 *   CLUSTER SYNCSLOTS BEGIN ...              ->    +OK
 *   snapshot, writes since then
 *   CLUSTER SYNCSLOTS MARK                   ->    +ACK, when this is executed, replicated and in its AOF
 *                                                  (+SAVED before it, if it has an AOF)
 *   writes are paused; the last writes, MARK ->    +ACK
 *   CLUSTER SYNCSLOTS PAUSED                 ->    takes over the slots, and the cluster bus tells all nodes
 *
 * After PAUSED the target decides. Writes that the source accepted now could be lost, so they stay paused until the
 * slots have moved, the target has refused (-ABORTED), or it can no longer get them (`watchOffer`). In a durable site,
 * the shards' member lists decide instead (`durable-move.ts`).
 */
export class SlotExport {
  private readonly link: Link;
  private readonly slots: Uint8Array;
  readonly durable: DurableMove | undefined;
  /** Replies that come before that to BEGIN. */
  private introductions = 0;
  /** Writes during the snapshot. They must follow it. */
  private held: Uint8Array[] | undefined = [];
  private heldBytes = 0;
  /** Bytes of the stream since the last MARK. */
  private sinceMark = 0;
  private pausedSinceMs = 0;
  /** PAUSED was sent. */
  private isOffered = false;
  /** The target has the keys on its disk. */
  private isSaved = false;

  constructor(
    readonly job: SlotJob,
    private readonly modules: {
      readonly cluster: SlotOwner;
      readonly snapshots: Snapshots;
      readonly connect: Connect;
      readonly address: { readonly host: string; readonly port: number };
      readonly onAccepted: () => void;
      /** Called when the slots have moved, if the target's keys would survive its crash. */
      readonly onSaved: () => void;
      readonly onEnd: () => void;
      /** Called instead of `onEnd` if the target does not know this protocol. */
      readonly onUnsupported: () => void;
    },
  ) {
    this.slots = slotSet(slotsOf(job.ranges));
    this.durable = DurableMove.of(modules.cluster, job);
    const { host, port } = modules.address;
    this.link = new Link(
      {
        ...migrationLimits,
        onOpen: () => this.begin(),
        onMessage: (reply) => this.onReply(reply),
        onDrained: () => this.modules.snapshots.resume(),
        onLoss: ({ text }) => this.fail(`The connection to the target is lost: ${text}`),
      },
      this.node,
      (events) => modules.connect(host, port, events),
    );
  }

  private get node() {
    return this.modules.cluster.node;
  }

  /** True while the target may take the slots at any moment. */
  get isHandingOver(): boolean {
    return this.isOffered && !hasEnded(this.job);
  }

  private setState(state: JobState): void {
    this.job.state = state;
    this.job.updatedMs = this.node.clock.nowMs();
  }

  private send(...words: readonly Text[]): void {
    this.link.write(encodeCommand(words));
  }

  private begin(): void {
    const { job } = this;
    const credentials = peerCredentials(this.node);
    if (credentials !== undefined) {
      this.introductions++;
      this.send(...credentials);
    }
    const ranges = job.ranges.flat().map(String);
    const names = ["SOURCE", job.sourceId, "NAME", job.name];
    this.send("CLUSTER", "SYNCSLOTS", "BEGIN", ...names, "SLOTSRANGE", ...ranges);
  }

  private onReply(reply: Reply): void {
    const { type, text } = reply;
    if (this.job.state === "connecting" && lacksSubcommand(reply)) {
      this.link.close();
      this.modules.onUnsupported();
    } else if (type === "error" && isNameTaken(text)) {
      // A library of the same name may also be the same library.
      if (!text.includes("Library")) warnOfLibrary(this.node.log, this.job, text);
    } else if (type === "error") this.end("failed", `The target replied: ${text}`);
    else if (this.introductions > 0) this.introductions--;
    else if (isStatus(reply, "OK")) this.onAccepted();
    else if (isStatus(reply, "SAVED")) this.isSaved = true;
    else if (isStatus(reply, "ACK")) this.onCaughtUp();
  }

  // The data.

  /** Without REPLACE, the target loads only the libraries that it lacks (`libraries.ts`). */
  private onAccepted(): void {
    this.modules.onAccepted();
    for (const { code } of this.node.libraries.libraries.values())
      this.send("FUNCTION", "LOAD", code);
    this.beginSnapshot();
  }

  /** Another snapshot may be running; then this one waits. */
  private beginSnapshot(): void {
    const { node } = this;
    if (hasEnded(this.job)) return;
    this.setState("waiting");
    // Earlier writes are in the snapshot.
    node.journal.take();
    const { link } = this;
    const sink: SnapshotSink = {
      get ready() {
        return link.unsentBytes < exportAheadBytes;
      },
      write: (bytes) => {
        this.link.write(bytes.slice());
        return undefined;
      },
      end: () => this.onSnapshotEnd(),
      failed: (reason) => this.end("failed", reason),
    };
    const content = { form: SnapshotForm.Commands, slots: this.slots };
    // A rewrite saves its manifest before it takes its snapshot.
    const mustWait = this.durable?.begin() === false || node.appendOnly.facts.rewriting;
    if (mustWait || !this.modules.snapshots.start(new Uint8Array(0), sink, content)) {
      node.system.after(exportRetryMs, () => this.beginSnapshot());
      return;
    }
    this.setState("snapshotting");
    node.replication.blockSnapshots("migration", true);
    // The target must know the database of the first write.
    node.engine.journal.forgetDatabase();
    node.journal.setSlotReader({ slots: this.slots, onWrites: (bytes) => this.onWrites(bytes) });
  }

  /** Called with the writes to the slots, or with the reason why they are not known. */
  private onWrites(bytes: Uint8Array | "memory" | "flushed"): void {
    if (typeof bytes === "string") {
      this.end("failed", bytes === "memory" ? "Out of memory" : "The database was flushed");
      return;
    }
    if (bytes.length === 0) return;
    const copy = bytes.slice();
    this.sinceMark += copy.length;
    if (this.held === undefined) this.link.write(copy);
    else this.held.push(copy);
    this.heldBytes += this.held === undefined ? 0 : copy.length;
    const bytesMax = Math.min(exportHeldBytesMax, this.node.limits.shareBytes);
    if (this.heldBytes + this.link.unsentBytes > bytesMax) {
      this.end("failed", "The target is too slow: too many writes are waiting to be sent to it");
    }
  }

  private onSnapshotEnd(): void {
    const held = this.held ?? [];
    this.held = undefined;
    this.heldBytes = 0;
    for (const bytes of held) this.link.write(bytes);
    this.setState("streaming");
    this.node.replication.blockSnapshots("migration", false);
    this.mark();
  }

  private mark(): void {
    if (hasEnded(this.job)) return;
    this.sinceMark = 0;
    this.send("CLUSTER", "SYNCSLOTS", "MARK");
  }

  // Handing over.

  private onCaughtUp(): void {
    // CLIENT PAUSE promises that the data stays as it is. The target needs a fresh MARK after that.
    if (this.node.pauses.has("client")) this.node.system.after(exportRetryMs, () => this.mark());
    else if (this.job.state === "pausing") this.offer();
    else if (this.sinceMark > exportLagBytes) this.mark();
    else this.sendLastWrites();
  }

  private sendLastWrites(): void {
    const { node } = this;
    this.setState("pausing");
    this.pausedSinceMs = node.clock.steadyMs();
    this.pauseWrites();
    // These are the last writes. What follows in the journal are the deletions of the keys when the target has them.
    node.journal.take();
    node.journal.setSlotReader(undefined);
    this.mark();
  }

  private offer(): void {
    // We have deleted the keys of a slot that we lost, and so has the target.
    if (!isSourceOwner(this.job, this.modules.cluster.core.queries)) {
      this.end("failed", ownerHasChanged);
      return;
    }
    // The replica and the target would both take the slots, and both accept writes.
    if (this.node.pauses.has("failover")) {
      this.end("failed", "A replica is taking over");
      return;
    }
    const problem = this.durable?.propose();
    if (problem !== undefined) {
      this.end("failed", problem);
      return;
    }
    this.isOffered = true;
    this.send("CLUSTER", "SYNCSLOTS", "PAUSED");
    this.awaitOwner();
    if (this.durable === undefined) this.watchOffer(0, 0);
    else this.watchDurableOffer(this.durable);
  }

  private watchDurableOffer(move: DurableMove): void {
    if (this.endIfMoved()) return;
    const { clock, system } = this.node;
    const isLate = !move.isListed && clock.steadyMs() - this.pausedSinceMs > exportPauseMsMax;
    const problem = move.problem ?? (isLate ? notInTime : undefined);
    if (problem !== undefined) this.end("failed", problem);
    else system.after(exportRetryMs, () => this.watchDurableOffer(move));
  }

  /** Only the end of the job ends the pause. The job fails if the target does not confirm the last writes. */
  private pauseWrites(): void {
    const { node } = this;
    node.pauses.begin("migration", "write", Number.MAX_SAFE_INTEGER);
    node.system.after(exportPauseMsMax, () => this.fail(notInTime));
  }

  /**
   * Gives the offer up when it is too late for the target to take the slots. It may have done so without our knowledge,
   * but any message after `lastChanceMs` would have shown that. If it is silent, the majority must find that it has
   * failed.
   *
   * `waitedMs` leaves out the time in which this process stood still. After that, old messages look new, the target's
   * news may still wait in a socket, and every node seems to have failed.
   */
  private watchOffer(waitedMs: number, lastChanceMs: number): void {
    const { cluster } = this.modules;
    const { configuration, clock, system } = this.node;
    if (this.endIfMoved()) return;
    const target = cluster.core.queries.node(this.job.targetId);
    const isSilent = target !== null && target.dataReceivedMs < lastChanceMs;
    const waitMsMax = configuration.get("cluster-node-timeout") * exportSilenceNodeTimeouts;
    if (waitedMs >= exportPauseMsMax && (!isSilent || target.isFailed || waitedMs >= waitMsMax)) {
      if (isSilent && target.isFailed) cluster.admin({ kind: "keepSlots" });
      this.end("failed", notInTime);
      return;
    }
    const beforeMs = clock.steadyMs();
    system.after(exportRetryMs, () => {
      const nowMs = clock.steadyMs();
      const runMs = Math.min(nowMs - beforeMs, 2 * exportRetryMs);
      this.watchOffer(waitedMs + runMs, waitedMs < importTakeOverMsMax ? nowMs : lastChanceMs);
    });
  }

  /** Writes continue when this node knows the new owner of the slots, and redirects them. */
  private awaitOwner(): void {
    if (!this.endIfMoved()) this.node.system.after(1, () => this.awaitOwner());
  }

  /** Returns true if the job has ended, now or before. */
  private endIfMoved(): boolean {
    const { queries } = this.modules.cluster.core;
    const { ranges, targetId } = this.job;
    const owners = ranges.map(([first]) => queries.ownerOf(first));
    if (owners.every((id) => id === targetId)) this.complete();
    else if (!owners.includes(queries.myId)) this.end("failed", ownerHasChanged);
    return hasEnded(this.job);
  }

  /** Called when this node has become a replica, and for CLUSTER CANCELSLOTMIGRATIONS. */
  cancel(reason: string): void {
    if (!this.isOffered) this.end("cancelled", reason);
  }

  fail(reason: string): void {
    if (!this.isOffered) this.end("failed", reason);
  }

  /** Called when the target is known to own the slots. */
  complete(): void {
    this.end("success", "");
  }

  private end(state: "success" | "failed" | "cancelled", message: string): void {
    const { job, node, modules } = this;
    if (hasEnded(job)) return;
    this.durable?.withdraw();
    const wasSnapshotting = job.state === "snapshotting";
    const nowMs = node.clock.steadyMs();
    if (this.pausedSinceMs > 0) job.pausedMs = nowMs - this.pausedSinceMs;
    this.setState(state);
    job.message = state === "success" ? "" : (this.durable?.withCaveat(message) ?? message);
    this.link.close();
    node.journal.setSlotReader(undefined);
    if (wasSnapshotting) {
      modules.snapshots.abort();
      node.replication.blockSnapshots("migration", false);
    }
    if (this.pausedSinceMs > 0) {
      node.pauses.end("migration");
    }
    const what = `Slot migration ${job.name} to ${job.targetId}`;
    if (state === "success") {
      node.log.notice(`${what} succeeded; writes were paused for ${Math.round(job.pausedMs)} ms`);
    } else node.log.warning(`${what} ${state}: ${job.message}`);
    if (state === "success" && this.isSaved) modules.onSaved();
    modules.onEnd();
  }
}
