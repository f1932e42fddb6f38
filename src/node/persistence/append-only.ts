/** The entry point to append-only persistence, which receives the node's writes from the journal. */
import { Frame, Stat } from "../../../assembly/abi.ts";
import { Gate, Setting } from "../../../assembly/settings.ts";
import { aofSyncPeriodMs, cronSlackMs } from "../../base/limits.ts";
import type { StoredFile } from "../../persistence/file-sum.ts";
import type { BareNode } from "../bare-node.ts";
import { timestampLine } from "./aof-base.ts";
import { AofDirectory, type LostWrites, type WriteKeeper } from "./aof-directory.ts";
import { AofRewriter } from "./aof-rewriter.ts";
import { AofStart, type AofStartModules, type StartedLog } from "./aof-start.ts";
import { AofWriter } from "./aof-writer.ts";
import { writerHost } from "./aof-writer-host.ts";
import type { AppendFile } from "./append-files.ts";
import type { AppendOnlyFacts } from "./facts.ts";
import { FileStream } from "./file-stream.ts";
import { PositionLog, type PositionOwner } from "./position-log.ts";
import { ReservedSpace } from "./reserved-space.ts";
import type { Snapshots } from "./snapshots.ts";
import { StreamMarkers } from "./stream-markers.ts";
import { SyncTimer } from "./sync-timer.ts";
import { haveAllExpired } from "./undone-deletions.ts";

/**
 * The minimum interval between checks that the files still exist, in durable mode and on other nodes of a site. The
 * check runs in the first cron round after the interval has passed.
 */
const fileCheckPeriodMs = { durable: 900, site: 5000 };

/** The synced offset while the files are outdated. It is below 0, because writes need not advance the offset then. */
const nothingSynced = -1;

/** Where to truncate the log: at a replication offset, or after the last position marker that durable mode wrote. */
export type CutPoint = number | "lastPosition";

export interface AppendOnlyModules extends AofStartModules {
  readonly snapshots: Snapshots;
  readonly aside?: WriteKeeper | undefined;
  /** Keeps a copy of files that were never loaded, before a rewrite replaces them. Returns the reason if that fails. */
  readonly keepUnloaded?: (() => string | undefined) | undefined;
  /** Tells replication whether snapshots for replicas are blocked now. */
  readonly blockSnapshots: (blocked: boolean) => void;
  /** Called when `fsyncedOffset` has changed: clients in WAITAOF may wait for it, here or on the primary. */
  readonly onFsynced: () => void;
}

/**
 * Manages the append-only file: turns it on and off, and passes every write to it. `aof-start.ts` loads it,
 * `aof-writer.ts` writes the commands, `aof-rewriter.ts` periodically compacts them into a snapshot, and
 * `aof-directory.ts` manages the files and the manifest.
 */
export class AppendOnly implements StartedLog {
  readonly rewriter: AofRewriter;
  readonly start: AofStart;
  private readonly directory: AofDirectory;
  /** Undefined while nothing is written: the append-only file is off, or must first be rewritten. */
  writer: AofWriter | undefined;
  /**
   * True while the files in the manifest hold an older data set. This is the case after `appendonly` is turned on and
   * after a full synchronization, until a rewrite completes.
   */
  isOutdated = false;
  /**
   * True from an unrecoverable writer failure until a rewrite is complete and on disk. The files may have a gap, and
   * nothing after that gap could be loaded, so writes are refused in the meantime.
   */
  isLost = false;
  /** DEBUG AOF-FLUSH-SLEEP: the process sleeps this long before each write. */
  writeDelayMs = 0;
  private delayedSyncs = 0;
  /** True once this process has appended a command. */
  private hasWritten = false;
  /** Set if the disk has refused the void marker: the count of failed rewrites then. The next one brings a new try. */
  private voidedAtFailures: number | undefined;
  /** While the log is off: the count of changes (`Stat.Dirty`) when its files were last written, or at the start. */
  loggedChanges = 0;
  /** Size of the base file and of the older incremental files. */
  private olderBytes = 0;
  /**
   * Sequence number of the base file that `olderBytes` includes. The manifest may list a newer base file, if a rewrite
   * was aborted just as it finished.
   */
  private baseSequence = 0;
  private syncedOffset = 0;
  /** True from `syncSoon` until its sync starts. */
  private isSyncWanted = false;
  private readonly syncTimer: SyncTimer;
  private nextFileCheckMs = 0;
  /** The replication offset at which the snapshot of the last rewrite began. */
  private baseOffset = 0;
  /** The Unix time, in seconds, of the last `#TS:` annotation (`aof-timestamp-enabled`). */
  private lastTimestamp = 0;
  readonly markers: StreamMarkers;
  readonly stream: FileStream;
  readonly space: ReservedSpace;
  /** Writes and syncs the position markers. Set only in durable mode. */
  positions: PositionLog | undefined;
  /**
   * True if the loaded files differ from what this node wrote. They are not rewritten until the node receives other
   * data, or starts serving the data that it loaded from them.
   */
  isSuspect = false;

  constructor(
    private readonly node: BareNode,
    private readonly modules: AppendOnlyModules,
  ) {
    const { configuration, log } = node;
    this.markers = new StreamMarkers(node);
    this.syncTimer = new SyncTimer(node, this);
    this.directory = new AofDirectory(configuration, { ...modules, log });
    this.space = new ReservedSpace(node, this.directory, this);
    this.stream = new FileStream({
      log,
      journal: node.journal,
      markers: this.markers,
      currentWriter: () => (this.isCurrent ? this.writer : undefined),
      acceptUnverified: () => this.markers.acceptUnverified(this.writer),
      open: (name) => this.directory.open(name),
      onChanged: () => {
        this.isSuspect = true;
        node.system.soon(() => this.renewSuspectFiles());
      },
    });
    this.rewriter = new AofRewriter(node, { ...modules, directory: this.directory }, this);
    this.start = new AofStart(node, modules, this.directory, this);
    configuration.onChange(["appendonly"], () => {
      if (this.isOn) return this.switchOn();
      this.switchOff();
      return undefined;
    });
    configuration.onChange(["aof-disable-auto-gc"], () => {
      this.directory.deleteHistory();
      return undefined;
    });
    configuration.onChange(["appendfsync"], () => {
      this.applyPolicy();
      return undefined;
    });
  }

  get isOn(): boolean {
    return this.node.configuration.get("appendonly");
  }

  /** True if a restart would load the current data, except possibly the most recent writes. */
  get isCurrent(): boolean {
    return this.writer !== undefined && !this.isOutdated && !this.hasFailed;
  }

  /**
   * The files and their expected checksums, for the periodic file check. Undefined if the files cannot be expected to
   * match exactly what this node loaded and wrote.
   */
  get storedFiles(): StoredFile[] | undefined {
    return this.isCurrent && !this.isSuspect ? this.directory.storedFiles : undefined;
  }

  /** True if a background sync has been running for more than half of the sync interval. */
  get isSyncSlow(): boolean {
    return this.writer?.hasPendingSync === true && this.writer.syncInMs < aofSyncPeriodMs / 2;
  }

  get currentBytes(): number {
    return this.olderBytes + (this.writer?.fileBytes ?? 0);
  }

  get bufferBytes(): number {
    return this.writer?.bufferBytes ?? 0;
  }

  get hasFailed(): boolean {
    return this.isLost || this.writer?.hasFailed === true;
  }

  get facts(): AppendOnlyFacts {
    const { writer, rewriter } = this;
    return {
      enabled: this.isOn,
      rewriting: rewriter.isRunning,
      scheduled: rewriter.scheduled,
      lastRewriteSeconds: rewriter.lastSeconds,
      currentRewriteSeconds: rewriter.currentSeconds,
      lastRewriteOk: rewriter.lastFailure === undefined,
      rewrites: rewriter.count,
      failures: rewriter.failures,
      lastWriteOk: !this.hasFailed,
      isMissing: this.isMissing,
      currentBytes: this.currentBytes,
      baseBytes: rewriter.rewrittenBytes,
      bufferBytes: this.bufferBytes,
      pendingSyncs: writer?.hasPendingSync === true ? 1 : 0,
      delayedSyncs: this.delayedSyncs,
      preallocation: this.space.state,
      reservedBytes: writer?.reservedBytes ?? 0,
      load: this.start.loading?.progress,
    };
  }

  // Writing.

  onJournal(bytes: Uint8Array, isStream = true): void {
    const { writer, node } = this;
    if (node.configuration.get("aof-timestamp-enabled")) {
      const seconds = Math.floor(node.clock.nowMs() / 1000);
      if (seconds !== this.lastTimestamp) writer?.append(timestampLine(seconds * 1000));
      this.lastTimestamp = seconds;
    }
    if (this.writeDelayMs > 0) node.system.sleepSync(this.writeDelayMs);
    // A command such as INFO can flush the journal while the replies to the same client's earlier writes are still
    // unsent. Register that client, so that those replies still wait for the file.
    const current = node.clients.call.client;
    if (current !== undefined) node.journal.barrier.noteWriter(current);
    if (this.writer === undefined) return;
    this.markers.append(this.writer, bytes, isStream);
    this.hasWritten = true;
    this.space.hasNewCommands = true;
    this.rewriter.onWritten();
    if (!this.syncTimer.isPlanned) this.syncTimer.plan(this.writer);
  }

  /** Appends an annotation line, which does not count towards the replication offset. */
  annotate(line: Uint8Array): void {
    this.markers.skip(line.length);
    this.writer?.append(line);
  }

  /** Turns on durable mode, in which `appendfsync` has no effect. */
  keepPositions(owner: PositionOwner): void {
    this.node.journal.barrier.pass();
    this.positions = new PositionLog(owner, this);
    this.applyPolicy();
  }

  /** Turns durable mode off. The writes so far get their last position marker, whose checksum covers them. */
  dropPositions(): void {
    this.node.journal.barrier.pass();
    this.positions?.close();
    this.positions = undefined;
    this.applyPolicy();
  }

  /** Writes a marker with the current replication ID, so that the file records that ID even if no write follows. */
  markHistory(): void {
    this.node.journal.take();
    this.markers.hasNewHistory = true;
    this.markers.write(this.writer);
    this.requestSync();
  }

  private resetMarkers(): void {
    this.markers.reset(this.directory.manifest, this.baseSequence, this.olderBytes);
  }

  /** True after the log was switched on, or after a full synchronization, until the files have been rewritten. */
  private get lacksFirstBase(): boolean {
    return this.isOutdated && !this.isLost;
  }

  /** True if that rewrite has failed, so that a restart would load older data or none. */
  private get isMissing(): boolean {
    return this.lacksFirstBase && this.rewriter.lastFailure !== undefined;
  }

  /** True while a shutdown must wait for that rewrite. It never waits for retries, because these may have no end. */
  get isWritingFirstBase(): boolean {
    // An aborted rewrite may still be saving the manifest, and no new files can be written until then.
    if (this.directory.isSaving) return this.lacksFirstBase;
    return this.lacksFirstBase && this.rewriter.isRunning && !this.isMissing;
  }

  get slackMs(): number {
    const isUrgent =
      this.rewriter.scheduled || (this.positions !== undefined && this.writer?.isDirty === true);
    return isUrgent ? 0 : cronSlackMs;
  }

  cron(nowMs: number): void {
    this.syncTimer.onRound(nowMs);
  }

  /** The periodic work on the files. `SyncTimer` decides when it runs. */
  maintain(nowMs: number, syncsEarly: boolean): void {
    this.markers.settle(this.writer);
    this.positions?.sync();
    if (this.node.configuration.get("appendfsync") === "no")
      this.markers.writePlainSum(this.writer);
    this.writer?.tick(syncsEarly);
    // A failed writer is cleaned up here and not when it fails, because that can happen in the middle of a command or a
    // rewrite step.
    if (this.writer?.isLost === true) this.abandonFiles();
    if (this.isLost && !this.isOutdated) this.proveNewFiles();
    if (nowMs >= this.nextFileCheckMs) {
      this.nextFileCheckMs = nowMs + fileCheckPeriodMs[this.positions ? "durable" : "site"];
      this.abandonChangedFiles();
    }
    this.voidOutdatedFiles();
    this.followOffset();
    if (this.start.loading === undefined) this.rewriter.cron(nowMs);
  }

  /**
   * Keeps a restart from loading files that a primary has left behind, as after a failover during the first rewrite.
   * The files of a replica stay valid, because it catches up from them. Checked logs show their age by their markers.
   */
  private voidOutdatedFiles(): void {
    const { directory, markers, node } = this;
    if (!this.lacksFirstBase || node.journal.stream.isReplica || markers.keepsStream) return;
    if (directory.isEmpty || directory.isVoid || this.voidedAtFailures === this.rewriter.failures)
      return;
    directory.markVoid();
    this.voidedAtFailures = directory.isVoid ? undefined : this.rewriter.failures;
  }

  /**
   * Called before the RDB file is saved. If it gets writes that the log has missed while it was off, a later start with
   * `appendonly yes` must not load that log, and then overwrite the RDB file.
   */
  beforeRdbSave(): void {
    const { directory, markers, node } = this;
    if (this.isOn || node.journal.stream.isReplica || markers.keepsStream) return;
    const hasMissedWrites = node.engine.counters.stat(Stat.Dirty) !== this.loggedChanges;
    if (hasMissedWrites && directory.hasManifestFile && !directory.isVoid) directory.markVoid();
  }

  /** Elsewhere, operators may replace or delete the files of a running server on purpose, as they do with Redis. */
  private get watchesFiles(): boolean {
    return this.positions !== undefined || this.node.configuration.get("cluster-bus-site") !== "";
  }

  /** Returns false if another program has removed, replaced or truncated one of the files. */
  areFilesInPlace(): boolean {
    return this.writer?.isInPlace() === true && this.directory.hasAllFiles();
  }

  /** If another program has removed, replaced or truncated the files, abandons them and returns true. */
  private abandonChangedFiles(): boolean {
    if (!this.watchesFiles || !this.isCurrent || this.areFilesInPlace()) return false;
    this.directory.markVoid();
    this.node.log.warning(
      "Another program has removed or replaced an append-only file. Rewriting it.",
    );
    this.abandonFiles();
    return true;
  }

  /**
   * Triggers a rewrite of suspect files (`isSuspect`) when the node starts serving their data. The next startup would
   * reject these files, so in durable mode no write counts as stored here until the rewrite completes.
   */
  renewSuspectFiles(): void {
    if (!this.isSuspect || this.isOutdated) return;
    if (this.positions !== undefined) this.abandonFiles();
    else if (!this.rewriter.isRunning && this.rewriter.failures === 0)
      this.rewriter.scheduled = true;
  }

  /**
   * Advances the synced offset while the file has nothing to sync. PUBLISH and pings advance the replication offset
   * without being written to the file, so no sync would report them.
   */
  private followOffset(): void {
    const { writer, node } = this;
    if (writer?.isDirty !== false || this.isOutdated || node.engine.journal.length > 0) return;
    const offset = node.journal.stream.writtenOffset;
    if (offset !== this.syncedOffset) this.noteSynced(offset);
  }

  /**
   * Returns the replication offset up to which the file is on disk: `ReplicationStream.writtenOffset` at the time of
   * the last write that was synced; -1 until the first base file is complete. Undefined if `appendonly` is off.
   */
  fsyncedOffset(): number | undefined {
    return this.isOn ? this.syncedOffset : undefined;
  }

  /** With `appendfsync everysec`, the next cron syncs the file, however recent the last sync is. */
  requestSync(): void {
    this.writer?.requestSync();
  }

  /**
   * Starts a sync in the background for a client that waits, whatever `appendfsync` says. All requests of one event
   * loop iteration share a sync, and so do those that arrive while one is running. The durable mode syncs at once
   * anyway.
   */
  syncSoon(): void {
    if (this.positions !== undefined) return;
    this.isSyncWanted = true;
    this.node.system.soon(this.startWantedSync);
  }

  private readonly startWantedSync = (): void => {
    const { writer } = this;
    if (!this.isSyncWanted || this.isOutdated || writer?.isFree === false) return;
    this.isSyncWanted = false;
    this.node.journal.take();
    if (writer?.isDirty) writer.startSync();
    else this.followOffset();
  };

  private noteSynced(offset: number): void {
    this.syncedOffset = offset;
    this.modules.onFsynced();
  }

  private applyPolicy(): void {
    const { writer, node } = this;
    node.journal.barrier.setHasFile(writer !== undefined);
    const waits =
      this.positions === undefined && node.configuration.get("appendfsync") === "always";
    node.journal.barrier.log = waits ? writer : undefined;
    node.journal.barrier.unsyncedLog = waits || this.positions !== undefined ? undefined : writer;
  }

  /**
   * Refuses client writes while the append-only file cannot be written. `lacksRoom` selects between the engine's two
   * error replies: disk full, or any other I/O error.
   */
  private applyGate(lacksRoom?: boolean): void {
    const { node } = this;
    node.gates.set(Gate.AofError, this.hasFailed);
    if (!this.hasFailed) node.journal.barrier.onLogRecovered();
    if (lacksRoom !== undefined) node.engine.setSetting(Setting.AofIoError, lacksRoom ? 0 : 1);
  }

  private openWriter(file: AppendFile, name: string): void {
    const { node } = this;
    const host = writerHost(node, this.modules.snapshots, {
      onSynced: (offset) => {
        if (!this.isOutdated) this.noteSynced(offset);
      },
      onFault: () => this.applyGate(this.writer?.lacksRoom),
      onLost: () => {
        this.isLost = true;
        this.directory.markLost();
        this.applyGate(this.writer?.lacksRoom);
      },
      // Append a checksum marker before each sync, except in durable mode, whose position markers carry their own
      // checksums.
      beforeSync: () => {
        if (this.positions !== undefined) return;
        this.space.beforeSync();
        this.markers.closeSpan(this.writer);
      },
      onFree: () => {
        if (this.positions === undefined) this.followOffset();
        else this.positions.onFree();
        if (this.isSyncWanted) this.syncSoon();
      },
      onDelayed: () => this.delayedSyncs++,
    });
    this.writer = new AofWriter(file, host);
    this.space.onFile(this.writer, name);
    this.positions?.onNewFile();
    node.journal.setFile(this);
    this.applyGate();
    this.applyPolicy();
  }

  /** Makes everything durable and stops writing. */
  closeWriter(): void {
    const { writer, node } = this;
    if (writer === undefined) return;
    node.journal.take();
    writer.close();
    // Release any replies that are still waiting for this writer to sync.
    node.journal.barrier.pass();
    this.writer = undefined;
    node.journal.setFile(undefined);
    this.applyGate();
    this.applyPolicy();
  }

  /** Stops writing to the files of the manifest. They stay as they are until a rewrite is complete. */
  private abandonFiles(): void {
    this.rewriter.stop();
    this.closeWriter();
    this.markers.index.end();
    this.isOutdated = true;
    this.syncedOffset = nothingSynced;
  }

  /**
   * After a disk failure, accepts writes again only once the new incremental file has synced successfully, regardless
   * of `appendfsync`. That file may have room only when the old ones have been freed.
   */
  private proveNewFiles(): void {
    if (this.writer?.syncNow() !== true) return;
    this.onRenewed();
    this.directory.unmark();
  }

  /** Accepts writes again. Called once rewritten files are on disk in place of the ones that failed. */
  private onRenewed(): void {
    this.isLost = false;
    this.applyGate();
    this.node.log.warning("The AOF file has been rewritten, Redis can write again.");
  }

  // Rewriting: called by `rewriter`.

  continueIn(file: AppendFile, name: string): void {
    const { node, writer } = this;
    node.journal.take();
    this.baseOffset = node.journal.stream.writtenOffset;
    // Each file begins with a SELECT, and with a timestamp if those are on.
    this.lastTimestamp = 0;
    node.engine.journal.forgetDatabase();
    if (writer === undefined) {
      this.olderBytes = 0;
      this.markers.index.end();
      this.openWriter(file, name);
    } else {
      this.markers.writePlainSum(writer);
      this.olderBytes += writer.switchTo(file);
      this.space.onFile(writer, name);
    }
    this.positions?.onNewFile();
    this.markers.onFile(this.writer, name, true);
    // Repeat the replication marker in the new file, because the rewrite will delete the files with the earlier
    // markers.
    this.resetMarkers();
    this.markers.write(this.writer);
  }

  secureMarkers(): boolean {
    if (this.writer?.isLost === true) return false;
    if (this.positions !== undefined) return this.positions.secure();
    return !this.markers.keepsStream || this.writer?.syncFileStart() !== false;
  }

  onRewritten(bytes: number, changes: number): void {
    this.loggedChanges = changes;
    this.isOutdated = this.isSuspect = false;
    this.olderBytes = bytes;
    this.baseSequence = this.directory.manifest.base?.sequence ?? 0;
    this.node.journal.take();
    this.markers.index.keepOnly(this.markers.name);
    this.resetMarkers();
    this.markers.write(this.writer);
    this.requestSync();
    if (this.isLost) this.proveNewFiles();
    else this.directory.unmark();
    if (this.watchesFiles) this.directory.noteSizes(bytes);
    // The base file is always synced, regardless of `appendfsync`, so everything up to its offset is on disk.
    if (this.isCurrent && this.baseOffset > this.syncedOffset) this.noteSynced(this.baseOffset);
    if (this.isSyncWanted) this.syncSoon();
    this.positions?.sync();
  }

  onFailed(): void {
    // Stop writing: the new incremental file is useless without the base file that the failed rewrite was to create.
    if (this.isOutdated) this.closeWriter();
  }

  // Switching on and off.

  /** CONFIG SET appendonly yes. */
  private switchOn(): string | undefined {
    if (this.writer !== undefined || this.start.loading !== undefined) return undefined;
    this.isOutdated = true;
    this.syncedOffset = nothingSynced;
    // A rewrite that began while the file was off has no incremental file for the writes since then.
    this.rewriter.stop();
    const insideExec = this.node.engine.frameWord(Frame.InsideExec) !== 0;
    if (this.rewriter.start(insideExec) === "failed") {
      this.isOutdated = false;
      return "Unable to turn on AOF. Check server logs.";
    }
    this.voidOutdatedFiles();
    return undefined;
  }

  private switchOff(): void {
    if (this.isCurrent) this.loggedChanges = this.node.engine.counters.stat(Stat.Dirty);
    this.isOutdated = false;
    this.rewriter.stop();
    this.closeWriter();
    this.isLost = false;
    this.applyGate();
  }

  /**
   * Called when the data set is replaced by that of our primary. The old files stay as they are until a rewrite of the
   * new data is complete.
   */
  restart(): void {
    this.markers.onReplaced();
    if (this.writer === undefined) return;
    this.abandonFiles();
    this.rewriter.scheduled = true;
  }

  /**
   * Rolls back the latest writes by closing the writer and truncating the file at `after`. `done` is called once the
   * files can be reloaded, and receives false if the file could not be truncated. The `lost` writes will not come back
   * from the primary, so a node of a site sets them aside first.
   */
  takeBack(after: CutPoint, done: (isCut: boolean) => void, lost?: LostWrites): void {
    const { directory, positions, markers, writer } = this;
    const length = after === "lastPosition" ? positions?.markedBytes : this.stream.lengthAt(after);
    const hasLine = after !== "lastPosition" && length !== undefined;
    const line = (hasLine && positions?.lineAt(length)) || new Uint8Array();
    const lostStart = lost && this.stream.lengthAt(lost.from);
    const losesWrites = lost !== undefined && lost.from < (this.stream.reach()?.quietFrom ?? 0);
    this.closeWriter();
    const isKept = (cut: number): boolean =>
      lost === undefined || lostStart === undefined
        ? !losesWrites
        : directory.keepEnd(markers.name, cut, lostStart, lost.rank);
    const isCut =
      writer !== undefined &&
      length !== undefined &&
      isKept(length) &&
      directory.replaceEnd(markers.name, length, line);
    markers.isCutVerified = isCut;
    // Without the cut, the reloaded data cannot show what the deletions have removed.
    if (!isCut) directory.judgeDeletions(() => false);
    if (writer !== undefined && !isCut && after === "lastPosition") directory.markVoid();
    this.rewriter.stop();
    this.isOutdated = false;
    directory.whenSaved(() => done(isCut));
  }

  /** Completes `takeBack` when the files have been loaded again. The primary's stream must not have continued yet. */
  onTakenBack(): void {
    const { node, markers } = this;
    this.directory.judgeDeletions((deletions) => haveAllExpired(node, deletions, markers.database));
  }

  /**
   * Called when all keys were deleted without a logged command. Rewrites the files synchronously, so that a restart
   * does not bring the keys back.
   */
  onEmptied(): void {
    if (!this.isOn || this.start.loading !== undefined) return;
    this.markers.onReplaced();
    if (!this.renewNow()) this.rewriter.scheduled = true;
  }

  /** Syncs the file before the process exits. Returns a reason if exiting now could lose writes. */
  syncAtShutdown(force: boolean): string | undefined {
    const { node } = this;
    if (this.isWritingFirstBase && this.rewriter.isRunning && !force)
      return "Writing initial AOF, can't exit";
    this.rewriter.stop();
    // The incremental file of an unfinished first rewrite is of no use, so its errors must not prevent the exit.
    if (this.isOutdated) this.closeWriter();
    if (this.writer !== undefined) node.log.notice("Calling fsync() on the AOF file.");
    const isSynced = this.writer?.syncNow() !== false;
    // A replica fetches its data again after restarting, so it needs no new files.
    const { isReplica } = node.journal.stream;
    const isUnsaved = this.isOutdated && !force && !isReplica && !this.modules.loader.hasLostData;
    // Never rewrite the files during a load, because the data in memory is incomplete.
    const mustRenew =
      (this.isLost || isUnsaved || this.abandonChangedFiles()) && !node.gates.has(Gate.Loading);
    if (mustRenew ? !this.renewNow() : !isSynced) return "Error writing the AOF file, can't exit";
    this.space.coverAll();
    // Record the final offset, or the pings since the last write would look like lost writes after a restart. A failure
    // here does not prevent the exit.
    this.markers.write(this.writer, true);
    this.writer?.syncNow();
    this.writer?.trim();
    if (this.isCurrent) this.directory.noteFilledFiles(this.hasWritten);
    return undefined;
  }

  /** Replaces the files by new ones. Blocks. Returns false if that fails; the reason is in the log. */
  private renewNow(): boolean {
    this.abandonFiles();
    this.modules.snapshots.fail("the append-only file must be rewritten");
    const next = this.rewriter.rewriteNow();
    if (next === undefined) return false;
    this.isOutdated = this.isSuspect = false;
    this.beginLog(next.file, next.entry.name, this.rewriter.rewrittenBytes);
    this.directory.unmark();
    if (this.isLost) this.onRenewed();
    return true;
  }

  // Starting: called by `start`.

  replaceLostFiles(totalBytes: number): void {
    this.olderBytes = totalBytes;
    this.isLost = true;
    this.directory.markLost();
    // If this fails, the cron tries again.
    if (!this.renewNow()) this.applyGate(this.rewriter.room.missingBytes > 0);
  }

  beginLog(file: AppendFile, name: string, olderBytes: number): void {
    const { node } = this;
    this.olderBytes = olderBytes;
    node.journal.take();
    node.engine.journal.forgetDatabase();
    this.openWriter(file, name);
    this.markers.onFile(this.writer, name, file.length === 0);
    this.baseSequence = this.directory.manifest.base?.sequence ?? 0;
    this.resetMarkers();
    // Write and sync a fresh position marker. The last marker in the loaded files may have been rejected as invalid,
    // and the next startup would not know that.
    this.positions?.secure();
    this.noteSynced(node.journal.stream.writtenOffset);
    this.directory.deleteHistory();
    if (this.watchesFiles) this.directory.noteSizes();
  }
}
