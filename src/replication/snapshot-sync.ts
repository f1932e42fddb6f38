/** Full synchronizations on the primary. Used by `PrimarySide`. */
import { descentText } from "../base/redis/lineage.ts";
import type { ReplicationContext } from "./context.ts";
import type { SnapshotFamily, SnapshotFilter } from "./events.ts";
import { REPLID_LENGTH } from "./limits.ts";
import { familyOf, isUnknownReader, lacksHiddenSamples } from "./readers.ts";
import { isSalvaging, linkName, type ReplicaLink, sameFilter } from "./replica-link.ts";

/** The methods that `SnapshotSync` needs of the object that manages the replicas. */
export interface SnapshotReplicas {
  readonly links: ReadonlyMap<number, ReplicaLink>;
  putOnline(link: ReplicaLink, streamOnAck: boolean): void;
  drop(link: ReplicaLink, afterOutput?: boolean): void;
}

interface Snapshot {
  readonly id: number;
  readonly form: "streamed" | "spooled";
  readonly filter: SnapshotFilter;
  readonly family: SnapshotFamily;
  /** The snapshot's position in the stream, sent in +FULLRESYNC. */
  readonly offset: number;
  /** The random marker that is sent after a streamed RDB file to signal its end. */
  readonly eofMark: string;
  /** The spooled RDB file is ready. */
  done: boolean;
}

const isMember = (link: ReplicaLink): boolean => link.traits.member !== undefined;

/**
 * Full synchronization: which replica gets which snapshot.
 *
 * One snapshot is made at a time. Replicas that wait when it starts share it, if they need the same content and
 * formats. If all of them understand `$EOF:` and `repl-diskless-sync` is on, the RDB file is streamed while it is made.
 * Otherwise it is spooled and its length is sent first. Replicas that arrive while a file is being spooled may still
 * join, because the stream from its position on is kept.
 */
export class SnapshotSync {
  /** The engine is busy with another snapshot. */
  blocked = false;
  /** The snapshot being made and the spooled snapshots still being sent, by snapshot ID. */
  private readonly snapshots = new Map<number, Snapshot>();
  private lastId = 0;

  constructor(
    private readonly context: ReplicationContext,
    private readonly replicas: SnapshotReplicas,
  ) {}

  /** Handles a replica that needs a full synchronization. */
  onArrival(link: ReplicaLink): void {
    if (this.serveMembers()) return;
    const running = this.running();
    if (running !== null && !this.tryJoin(link, running)) return;
    if (running !== null) return;
    const { options } = this.context;
    if (options.disklessSync && link.traits.capaEof && options.disklessSyncDelayMs > 0) {
      this.context.log("notice", "Delay next BGSAVE for diskless SYNC");
      this.startIfDue();
    } else if (this.blocked) {
      this.context.log(
        "notice",
        "No BGSAVE in progress, but another BG operation is active. " +
          "BGSAVE for replication delayed",
      );
    } else {
      this.start();
    }
  }

  /** Starts the next snapshot if replicas are waiting and the delay for further replicas is over. */
  startIfDue(): void {
    if (this.serveMembers() || this.blocked || this.running() !== null) return;
    const waiting = this.waiting();
    if (waiting.length === 0) return;
    const { options, nowMs } = this.context;
    // Redis counts whole seconds of its clock, which makes the delay up to a second shorter.
    const firstMs = Math.min(...waiting.map((link) => link.arrivedMs));
    const longestMs = (Math.floor(nowMs / 1000) - Math.floor(firstMs / 1000)) * 1000;
    const enough =
      options.disklessSyncMaxReplicas > 0 && waiting.length >= options.disklessSyncMaxReplicas;
    if (!options.disklessSync || enough || longestMs >= options.disklessSyncDelayMs) this.start();
  }

  /**
   * Gives priority to the members of a durable shard while it cannot confirm writes: their snapshot does not wait for a
   * backup, a rewrite or more replicas. Returns true if it has started.
   */
  private serveMembers(): boolean {
    if (this.context.termState?.isStalled !== true) return false;
    const members = this.waiting().filter(isMember);
    if (members.length === 0) return false;
    if (this.blocked) {
      this.context.emit({ kind: "snapshotNeeded" });
      return false;
    }
    const running = this.running();
    const readers = running === null ? [] : this.replicasOf(running.id);
    if (readers.some(isMember)) return false;
    for (const link of readers) {
      this.context.log(
        "warning",
        `Aborting the snapshot for ${linkName(link)}: a replica of this shard needs a snapshot first, ` +
          "so that durable writes can resume.",
      );
      this.replicas.drop(link);
    }
    this.start(members);
    return true;
  }

  onStreamed(snapshotId: number): void {
    const snapshot = this.snapshots.get(snapshotId);
    if (snapshot === undefined || snapshot.form !== "streamed") return;
    this.snapshots.delete(snapshotId);
    this.context.log("notice", "Background RDB transfer terminated with success");
    for (const link of this.replicasOf(snapshotId)) {
      this.context.send(link.clientId, snapshot.eofMark);
      this.context.log(
        "notice",
        `Streamed RDB transfer with replica ${linkName(link)} succeeded (socket). ` +
          "Waiting for REPLCONF ACK from slave to enable streaming",
      );
      this.replicas.putOnline(link, true);
    }
    this.startIfDue();
  }

  onSpooled(snapshotId: number, length: number): void {
    const snapshot = this.snapshots.get(snapshotId);
    if (snapshot === undefined || snapshot.form !== "spooled" || snapshot.done) return;
    snapshot.done = true;
    this.context.log("notice", "Background saving terminated with success");
    for (const link of this.replicasOf(snapshotId)) {
      link.state = "sendBulk";
      this.context.send(link.clientId, `$${length}\r\n`);
      this.context.emit({ kind: "sendSpool", clientId: link.clientId, snapshotId });
    }
    this.releaseIfUnused(snapshot);
    this.startIfDue();
  }

  /** Handles a replica that has received the whole spooled RDB file. */
  onSpoolSent(clientId: number): void {
    const link = this.replicas.links.get(clientId);
    if (link === undefined || link.state !== "sendBulk") return;
    const snapshot = this.snapshots.get(link.snapshotId);
    this.replicas.putOnline(link, false);
    if (snapshot !== undefined) this.releaseIfUnused(snapshot);
  }

  onFailed(snapshotId: number, reason: string): void {
    const snapshot = this.snapshots.get(snapshotId);
    if (snapshot === undefined || snapshot.done) return;
    this.snapshots.delete(snapshotId);
    this.context.log("warning", `BGSAVE for replication failed: ${reason}`);
    for (const link of this.replicasOf(snapshotId)) {
      this.context.log("warning", "SYNC failed. BGSAVE child returned an error");
      this.replicas.drop(link);
    }
    this.startIfDue();
  }

  /**
   * Handles a replica's disconnection. If it was the last one to need its snapshot, the snapshot is aborted or its
   * spooled file is released.
   */
  onReplicaClosed(link: ReplicaLink): void {
    const snapshot = this.snapshots.get(link.snapshotId);
    if (snapshot === undefined) return;
    if (snapshot.done) {
      this.releaseIfUnused(snapshot);
    } else if (this.replicasOf(snapshot.id).length === 0) {
      this.snapshots.delete(snapshot.id);
      if (snapshot.form === "streamed") {
        this.context.log("warning", "Diskless rdb transfer, last replica dropped, stopping it.");
      }
      this.context.emit({ kind: "abortSnapshot", snapshotId: snapshot.id });
    }
  }

  setBlocked(blocked: boolean): void {
    this.blocked = blocked;
    if (!blocked) this.startIfDue();
  }

  /** Sends empty lines to replicas that wait without receiving other bytes, so that they do not time out. */
  keepAlive(): void {
    for (const link of this.replicas.links.values()) {
      const spooling =
        link.state === "waitSnapshotEnd" && this.snapshots.get(link.snapshotId)?.form === "spooled";
      if (link.state === "waitSnapshotStart" || spooling) this.context.send(link.clientId, "\n");
    }
  }

  /** Returns the names of the replicas that receive this snapshot and have not announced their version. */
  unknownReaders(snapshotId: number): string[] {
    return this.replicasOf(snapshotId).filter(isUnknownReader).map(linkName);
  }

  /** Returns the snapshot being made, or null. Finished snapshots that are still being sent do not count. */
  private running(): Snapshot | null {
    for (const snapshot of this.snapshots.values()) if (!snapshot.done) return snapshot;
    return null;
  }

  private waiting(): ReplicaLink[] {
    return [...this.replicas.links.values()].filter((link) => link.state === "waitSnapshotStart");
  }

  private replicasOf(snapshotId: number): ReplicaLink[] {
    return [...this.replicas.links.values()].filter((link) => link.snapshotId === snapshotId);
  }

  private suits(
    link: ReplicaLink,
    { filter, family }: Pick<Snapshot, "filter" | "family">,
  ): boolean {
    return (
      sameFilter(link.traits.filter, filter) && familyOf(link, this.context.options) === family
    );
  }

  private tryJoin(link: ReplicaLink, running: Snapshot): boolean {
    // A durable replica must not join a running snapshot. It may have acknowledged writes since that snapshot began,
    // and would lose them by loading it.
    if (isMember(link)) return false;
    // Nor may anyone join the snapshot of a salvage, because there may have been no backlog when it began.
    if (this.replicasOf(running.id).some(isSalvaging)) return false;
    if (lacksHiddenSamples(link) && running.offset <= this.context.history.repairOffset)
      return false;
    if (running.form === "streamed") {
      this.context.log(
        "notice",
        "Current BGSAVE has socket target. Waiting for next BGSAVE for SYNC",
      );
      return false;
    }
    if (!this.suits(link, running)) {
      this.context.log(
        "notice",
        "Can't attach the replica to the current BGSAVE. Waiting for next BGSAVE for SYNC",
      );
      return false;
    }
    this.addReplica(link, running);
    this.context.log("notice", "Waiting for end of BGSAVE for SYNC");
    return true;
  }

  private start(waiting = this.waiting()): void {
    const first = waiting[0];
    if (first === undefined) return;
    const { filter } = first.traits;
    const { history, random, options } = this.context;
    const family = familyOf(first, options);
    const sharing = waiting.filter((link) => this.suits(link, { filter, family }));
    const isStreamed = options.disklessSync && sharing.every((link) => link.traits.capaEof);
    const form = isStreamed ? "streamed" : "spooled";
    this.lastId += 1;
    const snapshot: Snapshot = {
      id: this.lastId,
      form,
      filter,
      family,
      offset: history.offset,
      eofMark: random.hex(REPLID_LENGTH),
      done: false,
    };
    this.snapshots.set(snapshot.id, snapshot);
    const target = form === "streamed" ? "replicas sockets" : "disk";
    this.context.log("notice", `Starting BGSAVE for SYNC with target: ${target}`);
    for (const link of sharing) this.addReplica(link, snapshot);
    if (form === "streamed") {
      for (const link of sharing) {
        this.context.send(link.clientId, `$EOF:${snapshot.eofMark}\r\n`);
      }
    }
    this.context.emit({
      kind: "startSnapshot",
      snapshotId: snapshot.id,
      form,
      clientIds: sharing.map((link) => link.clientId),
      filter,
      family,
      history: { replid: history.replid, offset: snapshot.offset },
    });
  }

  /** Adds a replica to a snapshot. The stream is kept for it from the snapshot's position on. */
  private addReplica(link: ReplicaLink, snapshot: Snapshot): void {
    link.state = "waitSnapshotEnd";
    link.snapshotId = snapshot.id;
    // An RDB-only client, such as a backup, needs no stream. The stream is kept anyway for a spooled snapshot, because
    // a real replica may still join it.
    if (!link.traits.rdbOnly || snapshot.form === "spooled") link.position = snapshot.offset;
    this.context.emit({ kind: "resetJournalDb" });
    if (link.beforePsync) return;
    const { history, streamLog } = this.context;
    const { replid, ancestors } = history;
    // Tell the replica where the last write ended. It can then later serve a partial resync to nodes whose files lack
    // the pings after that write.
    const offset = Math.min(streamLog.reach()?.quietFrom ?? snapshot.offset, snapshot.offset);
    const descent = link.traits.capaLineage ? ` ${descentText({ offset, ancestors })}` : "";
    this.context.send(link.clientId, `+FULLRESYNC ${replid} ${snapshot.offset}${descent}\r\n`);
  }

  private releaseIfUnused(snapshot: Snapshot): void {
    if (this.replicasOf(snapshot.id).length > 0) return;
    this.snapshots.delete(snapshot.id);
    this.context.emit({ kind: "releaseSpool", snapshotId: snapshot.id });
  }
}
