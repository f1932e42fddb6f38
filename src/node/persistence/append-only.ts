import { Frame } from "../../../assembly/abi.ts";
import { Gate, Setting } from "../../../assembly/settings.ts";
import { cronSlackMs } from "../../base/limits.ts";
import { emptyManifest, nextBase, withIncrement } from "../../persistence/manifest.ts";
import type { BareNode } from "../bare-node.ts";
import { baseFormat, timestampLine } from "./aof-base.ts";
import { AofDirectory, type Fault } from "./aof-directory.ts";
import { AofLoader, type AofLoadOutcome } from "./aof-loader.ts";
import type { OpenReplay } from "./aof-replay.ts";
import { AofRewriter, type RewrittenLog } from "./aof-rewriter.ts";
import { AofWriter } from "./aof-writer.ts";
import { writerHost } from "./aof-writer-host.ts";
import type { AppendFile, AppendFiles } from "./append-files.ts";
import type { AppendOnlyFacts } from "./facts.ts";
import type { SnapshotFiles } from "./files.ts";
import type { DatasetLoader } from "./loader.ts";
import { PositionLog, type PositionOwner } from "./position-log.ts";
import type { Snapshots } from "./snapshots.ts";
import { StreamMarks } from "./stream-marks.ts";

export interface AppendOnlyModules {
  readonly appendFiles: AppendFiles;
  readonly files: SnapshotFiles;
  readonly snapshots: Snapshots;
  readonly loader: DatasetLoader;
  readonly openReplay: OpenReplay;
  /** Tells replication whether snapshots for replicas are blocked now. */
  readonly blockSnapshots: (blocked: boolean) => void;
  /** Called when `fsyncedOffset` has changed: clients in WAITAOF may wait for it, here or on the primary. */
  readonly onFsynced: () => void;
}

/**
 * The append-only file: switches it on and off, loads it at the start, and passes every write to it. `aof-writer.ts`
 * writes the commands, `aof-rewriter.ts` replaces them by a snapshot from time to time, and `aof-directory.ts` knows the
 * files.
 */
export class AppendOnly implements RewrittenLog {
  readonly rewriter: AofRewriter;
  private readonly directory: AofDirectory;
  /** Undefined while nothing is written: the append-only file is off, or must first be rewritten. */
  writer: AofWriter | undefined;
  /**
   * True after the append-only file was switched on, and after a full synchronization, until a rewrite is complete: the
   * files of the manifest belong to older data.
   */
  isOutdated = false;
  /**
   * True after a writer was lost, until a rewrite is complete and on disk: the files may have a gap, after which
   * nothing could be loaded. Writes are refused meanwhile.
   */
  isLost = false;
  /** DEBUG AOF-FLUSH-SLEEP: the process sleeps this long before each write. */
  writeDelayMs = 0;
  private loading: AofLoader | undefined;
  private delayedSyncs = 0;
  /** Size of the base file and of the older incremental files. */
  private olderBytes = 0;
  /** That base file. The manifest may have a later one, of a rewrite that was stopped at its end. */
  private baseSequence = 0;
  private syncedOffset = 0;
  /** The replication offset at which the snapshot of the last rewrite began. */
  private baseOffset = 0;
  /** Seconds in the last annotation (`aof-timestamp-enabled`). */
  private lastTimestamp = 0;
  readonly marks: StreamMarks;
  /** Only in the durable mode. */
  positions: PositionLog | undefined;
  /** A loaded file differs from its checksum. */
  hasWrongSum = false;

  constructor(
    private readonly node: BareNode,
    private readonly modules: AppendOnlyModules,
  ) {
    const { configuration, log } = node;
    this.marks = new StreamMarks(node);
    this.directory = new AofDirectory(configuration, { ...modules, log });
    this.rewriter = new AofRewriter(node, { ...modules, directory: this.directory }, this);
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

  /** True if a restart would load the present data, but for the last moments. */
  get isCurrent(): boolean {
    return this.writer !== undefined && !this.isOutdated && !this.hasFailed;
  }

  get currentBytes(): number {
    return this.olderBytes + (this.writer?.fileBytes ?? 0);
  }

  private get hasFailed(): boolean {
    return this.isLost || this.writer?.hasFailed === true;
  }

  get facts(): AppendOnlyFacts {
    const { writer, rewriter, loading } = this;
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
      currentBytes: this.currentBytes,
      baseBytes: rewriter.rewrittenBytes,
      bufferBytes: writer?.bufferBytes ?? 0,
      pendingSyncs: writer?.hasPendingSync === true ? 1 : 0,
      delayedSyncs: this.delayedSyncs,
      load: loading?.progress,
    };
  }

  // Writing.

  onJournal(bytes: Uint8Array): void {
    const { writer, node } = this;
    if (node.configuration.get("aof-timestamp-enabled")) {
      const seconds = Math.floor(node.clock.nowMs() / 1000);
      if (seconds !== this.lastTimestamp) writer?.append(timestampLine(seconds * 1000));
      this.lastTimestamp = seconds;
    }
    if (this.writeDelayMs > 0) node.system.sleepSync(this.writeDelayMs);
    // A command such as INFO takes the journal before the replies to the client's earlier writes are sent.
    const current = node.clients.call.client;
    if (current !== undefined) node.journal.barrier.noteWriter(current);
    this.marks.write(this.writer, bytes.length);
    this.writer?.append(bytes);
  }

  /** Appends a line that is not part of the stream. */
  annotate(line: Uint8Array): void {
    this.marks.skip(line.length);
    this.writer?.append(line);
  }

  /** Turns the durable mode on, in which `appendfsync` has no effect. */
  keepPositions(owner: PositionOwner): void {
    this.node.journal.barrier.pass();
    this.positions = new PositionLog(owner, this);
    this.applyPolicy();
  }

  /** Records that the data is of the present history, even if nothing is written in it. */
  markHistory(): void {
    this.marks.hasNewHistory = true;
    this.marks.write(this.writer);
    this.requestSync();
  }

  private resetMarks(): void {
    this.marks.reset(this.directory.manifest, this.baseSequence, this.olderBytes);
  }

  /** The cron must come on time while something is not durable yet. */
  get slackMs(): number {
    return this.writer?.isDirty === true || this.rewriter.scheduled ? 0 : cronSlackMs;
  }

  cron(nowMs: number): void {
    this.positions?.sync();
    this.writer?.tick();
    // Not at once: a writer may be lost in the middle of a command, or of a step of the rewrite.
    if (this.writer?.isLost === true) this.abandonFiles();
    if (this.positions !== undefined && this.isCurrent) this.watchFiles();
    this.followOffset();
    if (this.loading === undefined) this.rewriter.cron(nowMs);
  }

  private watchFiles(): void {
    if (this.writer?.isInPlace() && this.directory.hasAllFiles()) return;
    this.node.log.warning(
      "Another program has removed or replaced an append-only file. Rewriting it.",
    );
    this.abandonFiles();
    this.directory.voidPosition();
  }

  /** PUBLISH and pings advance the replication offset, but are not in the file, so no sync reports them. */
  private followOffset(): void {
    const { writer, node } = this;
    if (writer?.isDirty !== false || this.isOutdated || node.engine.journal.length > 0) return;
    const offset = node.journal.stream.writtenOffset;
    if (offset !== this.syncedOffset) this.noteSynced(offset);
  }

  /**
   * Returns the replication offset up to which the file is on disk: `ReplicationStream.writtenOffset` at the time of the
   * last write that was synced; 0 while the first file is being written. Undefined: append-only files are disabled.
   */
  fsyncedOffset(): number | undefined {
    return this.isOn ? this.syncedOffset : undefined;
  }

  /** With `appendfsync everysec`, the next cron syncs the file, however recent the last sync is. */
  requestSync(): void {
    this.writer?.requestSync();
  }

  private noteSynced(offset: number): void {
    this.syncedOffset = offset;
    this.modules.onFsynced();
  }

  private applyPolicy(): void {
    const { writer, node } = this;
    node.journal.barrier.isActive = writer !== undefined;
    const waits =
      this.positions === undefined && node.configuration.get("appendfsync") === "always";
    node.journal.barrier.log = waits ? writer : undefined;
  }

  /** Refuses writes while the file fails. `reason` is that of a new failure. */
  private applyGate(reason?: string): void {
    const { node } = this;
    node.gates.set(Gate.AofError, this.hasFailed);
    if (reason === undefined) return;
    // The engine has two error texts: for a full disk, and for anything else.
    node.engine.setSetting(Setting.AofIoError, /space|quota|large/.test(reason) ? 0 : 1);
  }

  private openWriter(file: AppendFile): void {
    const { node } = this;
    const host = writerHost(node, this.modules.snapshots, {
      onSynced: (offset) => {
        if (!this.isOutdated) this.noteSynced(offset);
      },
      onFault: (reason) => this.applyGate(reason),
      onLost: (reason) => {
        this.isLost = true;
        this.directory.markLost();
        this.applyGate(reason);
      },
      onFree: () => this.positions?.sync(),
      onDelayed: () => this.delayedSyncs++,
    });
    this.writer = new AofWriter(file, host);
    this.positions?.onNewFile();
    node.journal.setFile(this);
    this.applyGate();
    this.applyPolicy();
  }

  /** Makes everything durable and stops writing. */
  private closeWriter(): void {
    const { writer, node } = this;
    if (writer === undefined) return;
    node.journal.take();
    writer.close();
    // Replies may be waiting for this writer.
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
    this.isOutdated = true;
    this.syncedOffset = 0;
  }

  /** Called when new files are on disk in the place of lost ones. */
  private onRenewed(): void {
    this.isLost = false;
    this.applyGate();
    this.node.log.warning("The AOF file has been rewritten, Redis can write again.");
  }

  // Rewriting: called by `rewriter`.

  continueIn(file: AppendFile): void {
    const { node, writer } = this;
    node.journal.take();
    this.baseOffset = node.journal.stream.writtenOffset;
    // Each file begins with a SELECT.
    node.engine.journal.forgetDatabase();
    if (writer === undefined) {
      this.olderBytes = 0;
      this.openWriter(file);
    } else this.olderBytes += writer.switchTo(file);
    this.positions?.onNewFile();
    // The files with the earlier marks will be deleted.
    this.resetMarks();
    this.marks.write(this.writer);
  }

  onRewritten(bytes: number): void {
    this.isOutdated = this.hasWrongSum = false;
    this.olderBytes = bytes;
    this.baseSequence = this.directory.manifest.base?.sequence ?? 0;
    this.resetMarks();
    this.marks.write(this.writer);
    this.requestSync();
    // The new incremental file must prove itself, whatever `appendfsync` says.
    if (this.isLost && this.writer?.syncNow() === true) this.onRenewed();
    if (!this.isLost) this.directory.unmarkLost();
    // The base file is on disk, whatever `appendfsync` says.
    if (this.isCurrent && this.baseOffset > this.syncedOffset) this.noteSynced(this.baseOffset);
    this.positions?.sync();
  }

  onFailed(): void {
    // Without a base file, the log is worthless.
    if (this.isOutdated) this.closeWriter();
  }

  // Switching on and off.

  /** CONFIG SET appendonly yes. */
  private switchOn(): string | undefined {
    if (this.writer !== undefined || this.loading !== undefined) return undefined;
    this.isOutdated = true;
    this.syncedOffset = 0;
    // A rewrite that began while the file was off has no incremental file for the writes since then.
    this.rewriter.stop();
    const insideExec = this.node.engine.frameWord(Frame.InsideExec) !== 0;
    if (this.rewriter.start(insideExec) !== "failed") return undefined;
    this.isOutdated = false;
    return "Unable to turn on AOF. Check server logs.";
  }

  private switchOff(): void {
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
    this.marks.hasNewHistory = true;
    if (this.writer === undefined) return;
    this.abandonFiles();
    this.rewriter.scheduled = true;
  }

  /** Called when all keys were deleted without a command. Blocks, so that a restart does not bring them back. */
  onEmptied(): void {
    if (!this.isOn || this.loading !== undefined) return;
    this.marks.hasNewHistory = true;
    if (!this.renewNow()) this.rewriter.scheduled = true;
  }

  /** Called before the process ends. Returns the reason if writes may be lost. */
  syncAtShutdown(force: boolean): string | undefined {
    const { node } = this;
    // A replica may wait a long time for its data, and gets it again after the next start.
    const isAwaited = this.rewriter.scheduled && !node.journal.stream.isReplica;
    if (this.isOutdated && !this.isLost && (this.rewriter.isRunning || isAwaited) && !force) {
      return "Writing initial AOF, can't exit";
    }
    this.rewriter.stop();
    if (this.writer !== undefined) node.log.notice("Calling fsync() on the AOF file.");
    const isSynced = this.writer?.syncNow() !== false;
    // Data that is being loaded is not complete.
    const mustRenew = this.isLost && !node.gates.has(Gate.Loading);
    if (mustRenew ? !this.renewNow() : !isSynced) return "Error writing the AOF file, can't exit";
    // Without this, the pings since the last write would look like lost writes. That is no reason not to exit.
    this.marks.write(this.writer);
    this.writer?.syncNow();
    return undefined;
  }

  /** Replaces the files by new ones. Blocks. Returns false if that fails; the reason is in the log. */
  private renewNow(): boolean {
    this.abandonFiles();
    this.modules.snapshots.fail("the append-only file must be rewritten");
    const file = this.rewriter.rewriteNow();
    if (file === undefined) return false;
    this.isOutdated = false;
    this.olderBytes = this.rewriter.rewrittenBytes;
    this.beginLog(file);
    this.directory.unmarkLost();
    if (this.isLost) this.onRenewed();
    return true;
  }

  // Starting.

  /** DEBUG LOADAOF: deletes all data and loads it again. */
  reload(done: (fault: Fault) => void): void {
    const { node, directory } = this;
    this.rewriter.stop();
    const fault = directory.read(true);
    if (fault !== undefined || directory.isEmpty) {
      done(fault ?? ["There is no append-only file."]);
      return;
    }
    this.closeWriter();
    node.engine.flush(-1, false);
    node.gates.set(Gate.Loading, true);
    // The engine executes one command at a time, and DEBUG is still running.
    node.system.soon(() => this.load(done));
  }

  /**
   * Loads the append-only file. Returns false if there is none: then the RDB file is loaded, and `create` follows.
   * `done` receives lines for the log if the process must end.
   */
  load(done: (fault: Fault) => void): boolean {
    const { directory, node, rewriter } = this;
    const fault = directory.read(true) ?? directory.upgrade();
    if (fault !== undefined) {
      done(fault);
      return true;
    }
    if (directory.isEmpty) return false;
    node.gates.set(Gate.Loading, true);
    const startedMs = node.clock.monotonicMs();
    const finish = (outcome: AofLoadOutcome): void => {
      this.loading = undefined;
      if (!outcome.ok) {
        done(outcome.lines);
        return;
      }
      node.gates.set(Gate.Loading, false);
      const seconds = (node.clock.monotonicMs() - startedMs) / 1000;
      node.log.notice(`DB loaded from append only file: ${seconds.toFixed(3)} seconds`);
      this.olderBytes = outcome.totalBytes;
      rewriter.noteSize(outcome.baseBytes);
      if (node.configuration.get("cluster-enabled")) this.readMarks();
      // DEBUG LOADAOF also works while the append-only file is off.
      done(this.isOn ? this.resume() : undefined);
    };
    this.loading = new AofLoader(node, this.modules, finish);
    this.loading.load(directory.manifest, directory.path);
    return true;
  }

  /**
   * Creates the append-only file for the loaded data set. `rdbFile` is the RDB file that was loaded; undefined if there
   * is no data. Returns lines for the log if that fails.
   */
  create(rdbFile: string | undefined): Fault {
    const { node, directory, rewriter } = this;
    const format = baseFormat(node);
    const base = nextBase(emptyManifest, directory.fileName, format);
    const fault = directory.make() ?? directory.keepUnlisted(base);
    if (fault !== undefined) return [fault];
    const bytes = rewriter.writeBaseNow(base, format);
    if (typeof bytes === "string") return [bytes];
    node.log.notice(`Creating AOF base file ${base.name} on server start`);
    if (rdbFile !== undefined) {
      node.log.warning(
        `'appendonly yes' without append-only files: the data was loaded from ${rdbFile}, and is now also in ${directory.path}.`,
      );
    }
    directory.manifest = { ...emptyManifest, base };
    directory.unmarkLost();
    this.olderBytes = bytes;
    rewriter.noteSize(this.olderBytes);
    return this.open();
  }

  private readMarks(): void {
    const { directory, positions } = this;
    const point = directory.readPoint();
    this.hasWrongSum = positions !== undefined && !directory.checkSums();
    const position = positions && !this.hasWrongSum ? directory.readPosition() : undefined;
    this.marks.loadedPoint = position?.term ? { ...point, offset: position.offset } : point;
    positions?.owner.onLoaded(position);
  }

  /** Continues the files that were loaded, unless they are lost: then they may be whole only in the system's cache. */
  private resume(): Fault {
    const doubt = this.isLost ? "writing it has failed" : this.directory.settle();
    if (doubt === undefined) return this.open();
    this.node.log.warning(
      `The AOF file may not be completely on disk (${doubt}), so it is rewritten.`,
    );
    this.isLost = true;
    this.directory.markLost();
    // If this fails, the cron tries again.
    if (!this.renewNow()) this.applyGate(this.rewriter.lastFailure);
    return undefined;
  }

  /** Opens the last incremental file for writing. */
  private open(): Fault {
    const { modules, node, directory } = this;
    const last = directory.manifest.increments.at(-1);
    if (last !== undefined) {
      const file = modules.appendFiles.openAppend(directory.pathOf(last), false);
      if (typeof file === "string") {
        return [`Can't open the append-only file ${last.name}: ${file}`];
      }
      node.log.notice(`Opening AOF incr file ${last.name} on server start`);
      this.olderBytes -= file.length;
      this.beginLog(file);
      return undefined;
    }
    const next = directory.createIncrement();
    if (typeof next === "string") return [next];
    const failure = directory.saveNow(withIncrement(directory.manifest, next.entry));
    if (failure !== undefined) {
      next.file.close();
      return [failure];
    }
    node.log.notice(`Creating AOF incr file ${next.entry.name} on server start`);
    this.beginLog(next.file);
    return undefined;
  }

  private beginLog(file: AppendFile): void {
    const { node } = this;
    node.journal.take();
    node.engine.journal.forgetDatabase();
    this.openWriter(file);
    this.baseSequence = this.directory.manifest.base?.sequence ?? 0;
    this.resetMarks();
    // The last mark of the loaded files may be void, and the next start would not know that.
    this.positions?.secure();
    this.noteSynced(node.journal.stream.writtenOffset);
    this.directory.deleteHistory();
  }
}
