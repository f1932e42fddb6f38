/** Connects the replication state machine in `src/replication/` to the node's engine, sockets and files. */

import { Frame, Stat } from "../../../assembly/abi.ts";
import { unreachable } from "../../base/assert.ts";
import type { Prng } from "../../base/prng.ts";
import type { StreamPoint } from "../../base/redis/lineage.ts";
import type { ReplyValue } from "../../base/redis/reply.ts";
import type { FilePoint } from "../../persistence/recovery.ts";
import type { QuietLineage } from "../../persistence/stream-index.ts";
import { ReplicationCore } from "../../replication/core.ts";
import type {
  PrimaryChoice,
  ReplicationEffect,
  ReplicationEvent,
  SyncRequest,
} from "../../replication/events.ts";
import { WAKE_SIGNAL } from "../../replication/lazy-rules.ts";
import { clientWritesText, leftOutText } from "../../replication/missing-data.ts";
import type { ReplicaLag } from "../../replication/replica-link.ts";
import { encodeCommand } from "../../resp/command.ts";
import type { Connect } from "../../resp/link.ts";
import type { BareNode } from "../bare-node.ts";
import type { ReplicationStream } from "../journal/journal.ts";
import { Observers } from "../observers.ts";
import type { AppendOnly } from "../persistence/append-only.ts";
import type { SnapshotFiles } from "../persistence/files.ts";
import type { SavedHistory } from "../persistence/header.ts";
import type { DatasetLoader } from "../persistence/loader.ts";
import type { Persistence } from "../persistence/persistence.ts";
import type { Snapshots } from "../persistence/snapshots.ts";
import { bufferShareBytes } from "../stats/buffer-share.ts";
import { Downstream } from "./downstream.ts";
import { LazyLink } from "./lazy-link.ts";
import { replicaGateDirectives, replicationDirectives, replicationOptions } from "./options.ts";
import { ReplicaOutputs } from "./outputs.ts";
import type { PrimarySocket } from "./primary-stream.ts";
import { Restart } from "./restart.ts";
import { applyGates, applyRole, roleReply } from "./role.ts";
import { StreamFiles } from "./stream-files.ts";
import { Upstream } from "./upstream.ts";
import { WriteTimer } from "./write-timer.ts";

/** The purposes of a snapshot, other than synchronizing replicas. */
type SnapshotPurpose = "save" | "rewrite" | "migration";

/**
 * Frequent events, which occur every second, or with every WAIT or durable write. If one produces only
 * acknowledgements, the role, links and gates are unchanged and need not be refreshed.
 */
const routineEvents: ReadonlySet<ReplicationEvent["kind"]> = new Set([
  "tick",
  "replconf",
  "ackRequested",
  "fsynced",
  "held",
]);

const isAcknowledgement = ({ kind }: ReplicationEffect): boolean =>
  kind === "acknowledged" || kind === "memberSynced" || kind === "sendPrimary";

export interface ReplicationModules {
  readonly connect: Connect<PrimarySocket>;
  readonly persistence: Persistence;
  readonly appendOnly: AppendOnly;
  readonly files: SnapshotFiles;
  readonly snapshots: Snapshots;
  readonly loader: DatasetLoader;
  readonly random: Prng;
}

/**
 * Replication of this node: passes events to the core and performs its effects strictly in order.
 *
 * The core does not see the replication stream. On a primary, the engine's journal is copied to the backlog once per
 * turn, and from there to the replicas' sockets. On a replica, the engine executes the primary's bytes, which then go
 * to the backlog.
 */
export class NodeReplication implements ReplicationStream {
  /**
   * Notified as soon as a synchronization completes or fails. Polling at the next tick could miss it, because the link
   * may be down again by then.
   */
  readonly synchronized = new Observers();
  /** Notified when a replica has acknowledged an offset. */
  readonly acknowledged = new Observers();
  /** Notified just before each effect of the replication core is performed. */
  readonly performing = new Observers<ReplicationEffect>();
  /** Notified when the data has been loaded, just before the first replication link is opened. */
  readonly beginning = new Observers();
  core: ReplicationCore;
  /** A cached copy of `core.isReplica`, because every write reads it. */
  isReplica = false;
  readonly restart: Restart;
  readonly lazyLink: LazyLink;
  private readonly outputs: ReplicaOutputs;
  private readonly writeTimer: WriteTimer;
  readonly upstream: Upstream;
  readonly downstream: Downstream;
  /** True once the data set has been loaded at startup. No replication link is opened before that. */
  private dataLoaded = false;
  /**
   * False if the loaded data no longer matches the replication ID and offset in the RDB file. This happens when the
   * load skipped expired keys, and a role change then discarded the stream that held their deletions.
   */
  private dataMatchesHistory = true;
  /** True if there was neither an RDB file nor an append-only file at startup. */
  private startedEmpty = false;
  /** The primary to follow once the data has been loaded and `begin` is called, or null to start as a primary. */
  private primaryAtStart: PrimaryChoice | null;
  /**
   * The snapshots in progress that are not for replicas. There can be two, because one may start while the previous
   * one's file is still being synced.
   */
  private readonly otherSnapshots = new Set<SnapshotPurpose>();
  private flushPending = false;
  private ackRequestDue = false;
  private fsyncRequestDue = false;
  /**
   * The state of the PING that `unsentOffset` adds to the stream. "owed" means that it must be added once pings are no
   * longer paused.
   */
  private ping: "none" | "unsent" | "owed" = "none";
  private goodReplicas = 0;
  private readonly checkWaits = (): void =>
    this.node.clients.waits.check(this.node.clock.steadyMs());
  private readonly flushNow = (): void => this.flushReplicas();
  private readonly sendWakeSignal = (clientId: number): void => {
    const client = this.outputs.streaming.find(({ id }) => id === clientId);
    if (client !== undefined) this.outputs.send(client, WAKE_SIGNAL);
  };
  /** The `bufferShareBytes` that the core knows. */
  private shareBytes = Number.POSITIVE_INFINITY;

  constructor(
    private readonly node: BareNode,
    private readonly modules: ReplicationModules,
  ) {
    this.primaryAtStart = node.configuration.get("replicaof") ?? null;
    this.writeTimer = new WriteTimer(node);
    this.lazyLink = new LazyLink(node, this);
    node.execution.runReplconfWith((client) => this.lazyLink.runReplconf(client));
    this.core = this.newCore();
    const dispatch = (event: ReplicationEvent): void => this.handle(event);
    const core = (): ReplicationCore => this.core;
    const { files } = modules;
    this.outputs = new ReplicaOutputs(node, {
      core,
      files,
      dispatch,
      onWritable: () => modules.snapshots.resume(),
    });
    this.downstream = new Downstream(node, this.outputs, {
      ...modules,
      dispatch,
      onDrained: () => this.flushSoon(),
      olderReplicas: () => this.core.olderReplicas(),
      replicasWithout: (module) => this.core.replicasWithout(module),
      unknownReaders: (snapshotId) => this.core.unknownReaders(snapshotId),
      streamDatabase: () => this.streamDatabase,
    });
    this.upstream = new Upstream(node, {
      ...modules,
      core,
      dispatch,
      onExecuted: () => this.flushSoon(),
    });
    this.restart = new Restart(node, { ...modules, replaceCore: () => this.replaceCore() });
    node.journal.streamTo(this);
    this.watchConfiguration();
    applyRole(this.node, this.core);
    this.applyState();
  }

  /**
   * Starts replication once the data set has been loaded at startup.
   * - `restored` is the replication history from the RDB file.
   * - `hasFile` is false if there was neither an RDB file nor an append-only file.
   * - `reached` is the replication ID and offset at which the append-only file ends.
   * - `beginsHistory` is true if the files were restored from a backup. No replica then counts as ahead of them, and
   *   none may resynchronize partially.
   */
  begin(
    restored: SavedHistory | null,
    hasFile = true,
    reached?: FilePoint,
    beginsHistory = false,
  ): void {
    this.dataLoaded = true;
    this.startedEmpty = !hasFile;
    this.node.journal.take();
    if (beginsHistory && !this.isReplica) {
      this.core.endLoading(null, { replid: "", offset: 0 });
    } else this.core.endLoading(this.dataMatchesHistory ? restored : null, reached);
    if (this.modules.appendOnly.markers.hasLoadedClientWrites) this.core.noteClientWrite();
    this.modules.appendOnly.onTakenBack();
    const copyNeed = this.restart.end();
    if (copyNeed !== undefined) this.handle(copyNeed);
    this.upstream.database = restored?.database ?? this.modules.appendOnly.markers.database;
    this.upstream.offsetAtStart = reached?.offset ?? 0;
    const { leftOutKeys } = this.modules.loader;
    if (this.isReplica && leftOutKeys > 0) {
      this.handle({ kind: "dataLost", reason: leftOutText(leftOutKeys) });
    }
    this.applyState();
    this.beginning.notify();
    this.handle({ kind: "tick" });
  }

  /** Shuts down the replication core and replaces it with a new one that waits for `begin`. Returns the old core. */
  private replaceCore(): ReplicationCore {
    const { core } = this;
    this.handle({ kind: "end" });
    this.dataLoaded = false;
    this.setPrimaryAtStart(core.primary);
    return core;
  }

  /** Creates the core for the current role, in its loading state. */
  private newCore(): ReplicationCore {
    const { node } = this;
    const core = new ReplicationCore({
      options: replicationOptions(node, this.shareBytes),
      random: this.modules.random,
      nowMs: node.clock.steadyMs(),
      primary: this.primaryAtStart,
      restored: null,
      spill: new StreamFiles(this.modules.files, node.log),
      streamLog: this.modules.appendOnly.stream,
      holdsExpiringFields: () => node.engine.snapshot.holdsExpiringFields,
      demands: () => this.downstream.demands(),
      lazyHost: this.lazyLink.newHost(),
    });
    core.beginLoading();
    this.isReplica = core.isReplica;
    return core;
  }

  // Methods that the cluster and persistence code call.

  /**
   * Starts replicating from this primary, unless the node already does. If a node ID is given, the server at that
   * address must have that ID.
   */
  startReplicating(primary: PrimaryChoice): void {
    if (this.dataLoaded) this.handle({ kind: "setPrimary", ...primary });
    else this.setPrimaryAtStart(primary);
  }

  becomePrimary(): void {
    const { appendOnly } = this.modules;
    // Write the rest of the old primary's stream to the append-only file before our own writes follow it.
    appendOnly.markers.settle(appendOnly.writer);
    if (this.dataLoaded) this.handle({ kind: "unsetPrimary" });
    else this.setPrimaryAtStart(null);
  }

  /**
   * Pauses or resumes pings to replicas. During a manual failover, they must not move the offset that the replica has
   * to reach.
   */
  pausePings(paused: boolean): void {
    this.handle({ kind: "pingsPaused", paused });
    if (!paused && this.ping === "owed") this.unsentOffset();
  }

  /**
   * On a primary, returns an offset that has not been sent to any replica yet, so any acknowledgement of it must be
   * later than this call. If no write is waiting to be sent, a PING is added to create such an offset. All callers in
   * one event loop turn share that PING.
   */
  unsentOffset(): number {
    const { history } = this.core;
    const untaken = this.node.engine.journal.wholeLength;
    if (untaken > 0) return history.offset + untaken;
    if (this.ping !== "unsent") this.ping = this.core.ping() ? "unsent" : "owed";
    this.onJournalWaiting();
    return this.ping === "owed" ? history.offset + 1 : history.offset;
  }

  /**
   * `Clock.steadyMs` of the last data from the primary, or of the moment when its link closed; 0 if
   * there was none, and on a primary.
   */
  get lastContactMs(): number {
    if (!this.isReplica) return 0;
    const nowMs = this.node.clock.steadyMs();
    return Math.max(0, nowMs - this.core.dataAgeMs(nowMs));
  }

  /** Tells the core whether the engine is busy with a snapshot for another purpose. */
  blockSnapshots(purpose: SnapshotPurpose, blocked: boolean): void {
    if (blocked) this.otherSnapshots.add(purpose);
    else this.otherSnapshots.delete(purpose);
    this.handle({ kind: "snapshotsBlocked", blocked: this.otherSnapshots.size > 0 });
  }

  /**
   * Returns the replication history to store with the current data in an RDB file; null if no replication could
   * continue from it.
   */
  historyToSave(): SavedHistory | null {
    this.node.journal.take();
    const history = this.core.historyToSave();
    return history === null ? null : { ...history, database: this.streamDatabase };
  }

  /** The database that the stream to our replicas has selected. */
  get streamDatabase(): number {
    return this.isReplica ? this.upstream.database : Math.max(0, this.node.engine.journal.database);
  }

  /** Changes the role while the data set is still being loaded. */
  private setPrimaryAtStart(primary: PrimaryChoice | null): void {
    this.node.journal.take();
    if (this.core.history.offset > 0) this.dataMatchesHistory = false;
    this.primaryAtStart = primary;
    this.core = this.newCore();
    applyRole(this.node, this.core);
    this.applyState();
  }

  // State.

  /** True while this replica's link to its primary is up; false on a primary. */
  get linkUp(): boolean {
    return this.core.linkUp;
  }

  /** The reason why this replica is known to be missing some of its primary's data, or undefined. */
  get missingData(): string | undefined {
    return this.core.missingData;
  }

  get replicationId(): string {
    return this.core.history.replid;
  }

  /** Adds everything written so far to the replication stream, and returns the offset after it. */
  updateOffset(): number {
    this.node.journal.take();
    return this.core.history.offset;
  }

  get streamOffset(): number {
    return this.core.history.offset;
  }

  get lineage(): QuietLineage | undefined {
    return this.dataLoaded && this.upstream.isSound ? this.core.lineage : undefined;
  }

  get writtenOffset(): number {
    // A replica's journal feeds only its append-only file, so it does not count towards the replication offset.
    const waiting = this.isReplica ? 0 : this.node.engine.memory.frame[Frame.JournalLength]!;
    return this.core.history.offset + waiting;
  }

  /** Returns how far each replica is behind `offset`. */
  replicaLags(offset: number): readonly ReplicaLag[] {
    return this.core.replicaLags(offset, this.node.clock.steadyMs());
  }

  /** Bytes held by the backlog and by replicas' output. */
  get bufferBytes(): number {
    return this.core.streamMemoryBytes + this.outputs.heldBytes;
  }

  onJournalWaiting(): void {
    if (this.flushPending) return;
    this.flushPending = true;
    this.node.system.soon(this.flushNow);
  }

  get hasClientWrites(): boolean {
    return this.core.hasClientWrites;
  }

  /**
   * Records that a client has written directly to this replica, before that write reaches the append-only file. Outside
   * a site this does nothing, because writable replicas may diverge there, as in Redis.
   */
  onClientWrite(): void {
    const { markers, writer, stream } = this.modules.appendOnly;
    if (!this.isReplica || !stream.isKept || this.hasClientWrites) return;
    this.core.noteClientWrite();
    markers.markClientWrites(writer);
    this.node.log.warning(
      `This replica no longer counts as a copy of its master's data: ${clientWritesText}.`,
    );
  }

  private pollClientWrites(): void {
    const { counters } = this.node.engine;
    if (counters.takeStat(Stat.ClientWroteToReplica) === 0) return;
    this.onClientWrite();
  }

  onJournal(bytes: Uint8Array): void {
    this.pollClientWrites();
    if (!this.isReplica) this.core.feed(bytes);
    else if (this.modules.appendOnly.stream.isKept) this.upstream.reportExecuted();
    if (this.node.journal.feedsReplicas && !this.flushPending) this.flushSoon();
  }

  /** Returns the replication section of INFO without its heading line. */
  infoText(): string {
    this.node.journal.take();
    const text = this.core.infoReplication(this.node.clock.steadyMs());
    return text.slice(text.indexOf("\n") + 1);
  }

  role(): ReplyValue {
    this.node.journal.take();
    return roleReply(this.core.role());
  }

  countAcknowledged(offset: number): number {
    return this.core.acknowledgedReplicas(offset);
  }

  /** Does the same without the replicas that may have skipped writes. */
  countStoring(offset: number): number {
    return this.core.storingReplicas(offset);
  }

  /** Returns the number of replicas whose append-only files have everything up to `offset` on disk. */
  countFsynced(offset: number): number {
    return this.core.fsyncedReplicas(offset);
  }

  onFsynced(): void {
    // Check the waiting clients later. A sync can happen in the middle of a socket write, where no client may be
    // resumed.
    this.node.system.soon(this.checkWaits);
    if (this.isReplica) {
      this.handle({ kind: "fsynced", offset: this.modules.appendOnly.fsyncedOffset() ?? null });
    }
  }

  /**
   * Adds a command that changes no data to the stream, after all writes so far. The append-only file does not get it.
   */
  sendToReplicas(words: readonly string[]): void {
    this.node.journal.take();
    if (!this.isReplica) this.core.grants.wake();
    this.core.feed(encodeCommand(words));
    this.flushSoon();
  }

  /** Sends the replicas as much of the stream as their sockets accept. */
  sendStream(): void {
    this.outputs.flush(this.core);
  }

  /** Returns the file descriptors of those replicas' sockets that have accepted the whole stream. */
  servedDescriptors(): number[] {
    return this.outputs.streaming
      .filter(({ id, link }) => link.pendingBytes === 0 && this.core.isAllSentTo(id))
      .map(({ link }) => link.fileDescriptor);
  }

  requestAcknowledgements(): void {
    this.ackRequestDue = true;
    this.flushSoon();
  }

  /** Like `requestAcknowledgements`, but the replicas also sync their append-only files at once. */
  requestFsyncs(): void {
    this.fsyncRequestDue = true;
    this.requestAcknowledgements();
  }

  changeReplicationId(): void {
    this.handle({ kind: "changeReplid" });
  }

  /**
   * How much longer than its usual interval the cron may sleep. Pings and acknowledgements are due once a second, and
   * some settings tolerate little delay.
   */
  get slackMs(): number {
    if (!this.isReplica && this.outputs.count === 0) return Number.POSITIVE_INFINITY;
    const { clock, cron } = this.node;
    return Math.max(this.core.nextCronMs + 1 - clock.steadyMs() - cron.intervalMs, 0);
  }

  cron(nowMs: number): void {
    if (!this.dataLoaded) return;
    const { stats } = this.node.diagnostics;
    stats.replicationInput.sample(stats.replicationInputBytes, nowMs);
    stats.replicationOutput.sample(stats.replicationOutputBytes, nowMs);
    if (this.shareBytes !== bufferShareBytes(this.node.diagnostics)) this.configure();
    if (this.outputs.count > 0) this.outputs.check();
    this.downstream.warnOfLaterCommands();
    this.downstream.warnOfModules();
    this.handle({ kind: "tick" });
    // Sends acknowledgement requests that a pause held back.
    if (this.ackRequestDue) this.flushSoon();
  }

  /**
   * Returns true if this node lost its latest writes in a restart, and the requesting replica has them. `lastReplid` is
   * the last replication ID that replicas were given before the restart. `wasStopped` means that the node shut down
   * cleanly, with complete files.
   */
  isBehind({ replid, offset }: SyncRequest, lastReplid: string, wasStopped = false): boolean {
    const position = Number(offset) - 1;
    const history = replid.replace(/^\?/, "");
    if (history === "") return false;
    if (this.startedEmpty) return position > 0 && this.node.engine.isEmpty;
    // An ID prefixed with "?" comes from the replica's file. After our clean shutdown, its offset can be ahead merely
    // because of pings.
    if (history !== replid && wasStopped) return false;
    return this.core.isBehind(history, position, lastReplid);
  }

  vouchForFile(reached: StreamPoint): void {
    this.core.vouchForFile(reached);
  }

  onWritesMissed(silenceMs: number): void {
    this.handle({ kind: "writesMissed", silenceMs });
  }

  // Passing events to the replication core, and performing its effects.

  handle(event: ReplicationEvent): void {
    this.node.journal.take();
    this.reportRepair();
    // Check for client writes here too: a replica without an append-only file has no journal, so `onJournal` never
    // runs.
    this.pollClientWrites();
    const { linkUp, missingData } = this.core;
    const { isLazy } = this.core.lazy;
    const effects = this.core.handle(event, this.node.clock.steadyMs());
    this.isReplica = this.core.isReplica;
    const isRoutine =
      routineEvents.has(event.kind) &&
      isLazy === this.core.lazy.isLazy &&
      effects.every(isAcknowledgement);
    this.node.execution.asTurn(() => {
      for (const effect of effects) this.perform(effect);
      if (isRoutine) return;
      this.applyState();
      const isChanged = (!linkUp && this.core.linkUp) || missingData !== this.core.missingData;
      if (isChanged) this.synchronized.notify();
    });
    if (isRoutine && event.kind !== "tick") return;
    if (this.outputs.streaming.length > 0) this.onJournalWaiting();
  }

  /**
   * Tells the core if a command has restored hidden samples of a time series. Commands replayed from the files at
   * startup count too, because replicas may resume from those files.
   */
  private reportRepair(): void {
    const { counters } = this.node.engine;
    if (!this.dataLoaded || counters.takeStat(Stat.SeriesRepaired) === 0) return;
    this.handle({ kind: "seriesRepaired" });
  }

  private perform(effect: ReplicationEffect): void {
    const { node } = this;
    this.performing.notify(effect);
    switch (effect.kind) {
      case "log":
        node.log[effect.level](effect.text);
        return;
      case "acknowledged":
        node.clients.waits.check(node.clock.steadyMs());
        this.acknowledged.notify();
        return;
      case "memberSynced":
      case "memberLost":
        return;
      case "goodReplicas":
        this.goodReplicas = effect.count;
        return;
      case "failoverPause":
        if (effect.on) node.pauses.begin("failover", "write", Number.MAX_SAFE_INTEGER);
        else node.pauses.end("failover");
        return;
      case "send":
      case "close":
      case "replicaAttached":
      case "streamReady":
      case "startSnapshot":
      case "abortSnapshot":
      case "sendSpool":
      case "releaseSpool":
        this.downstream.perform(effect);
        return;
      case "snapshotNeeded":
        this.modules.persistence.giveWay();
        return;
      case "rewind":
        this.restart.takeBack(effect.offset, this.upstream.beginRollback(effect.lostFrom));
        return;
      case "resetJournalDb":
        node.engine.journal.forgetDatabase();
        return;
      case "roleChanged":
        if (effect.role === "primary") this.upstream.onPromoted();
        applyRole(this.node, this.core);
        return;
      case "connectPrimary":
      case "sendPrimary":
      case "closePrimary":
      case "readPrimary":
      case "rdbBegin":
      case "rdbChunk":
      case "rdbEnd":
      case "rdbAbort":
      case "streamBegin":
      case "streamData":
      case "streamEnd":
        this.upstream.perform(effect);
        return;
      default:
        unreachable(effect);
    }
  }

  /** Sets the journal and the gates as the core's state requires. */
  private applyState(): void {
    this.node.journal.setFeedsReplicas(!this.isReplica && this.core.hasBacklog);
    applyGates(this.node, this.core, this.goodReplicas);
    this.upstream.readLazily(this.core.lazy.isLazy ? this.lazyLink : undefined);
  }

  private configure(): undefined {
    this.shareBytes = bufferShareBytes(this.node.diagnostics);
    this.handle({ kind: "configure", changes: replicationOptions(this.node, this.shareBytes) });
  }

  private watchConfiguration(): void {
    const { configuration } = this.node;
    const configure = (): undefined => this.configure();
    configuration.onChange(replicationDirectives, configure);
    this.node.access.secretChanged.add(configure);
    configuration.onChange(replicaGateDirectives, () => {
      this.applyState();
      return undefined;
    });
  }

  private flushSoon(): void {
    if (this.outputs.streaming.length > 0 || this.ackRequestDue) this.onJournalWaiting();
  }

  /** Runs at the end of a turn: the journal goes to the backlog, and from there to the replicas. */
  flushReplicas(): void {
    this.node.journal.take();
    this.reportRepair();
    this.flushPending = false;
    const { grants } = this.core;
    const workMs = this.writeTimer.take(grants.hasGrants);
    if (workMs > 0 && grants.noteWork(workMs)) this.ackRequestDue = true;
    // REPLCONF GETACK is part of the stream, which must not grow while writes are paused. It must also not be inserted
    // ahead of a running script's writes, because held replies are already waiting for the offsets of those writes.
    const { pauses, engine } = this.node;
    if (this.ackRequestDue && !pauses.isInForce && engine.journal.wholeLength === 0) {
      this.ackRequestDue = false;
      const wantsFsync = this.fsyncRequestDue;
      this.fsyncRequestDue = false;
      this.core.handle({ kind: "requestAcks", wantsFsync }, this.node.clock.steadyMs());
    }
    if (this.ping === "unsent") this.ping = "none";
    this.outputs.flush(this.core);
    grants.takeSignals(this.sendWakeSignal);
  }
}
