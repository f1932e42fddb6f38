/** Compacts the append-only file, automatically or for BGREWRITEAOF. Used by `AppendOnly`. */
import { Stat } from "../../../assembly/abi.ts";
import { Gate } from "../../../assembly/settings.ts";
import { backOff } from "../../base/backoff.ts";
import {
  aofRewriteFailuresMax,
  aofRewriteRetryMs,
  aofRewriteRetryMsMax,
  rewriteSpareBytes,
  saveRetryDelayMs,
} from "../../base/limits.ts";
import {
  type AofFileEntry,
  nextBase,
  withBase,
  withIncrement,
} from "../../persistence/manifest.ts";
import type { BareNode } from "../bare-node.ts";
import { type BaseFormat, baseFormat, baseStart } from "./aof-base.ts";
import { type AofDirectory, hasCheckedLog } from "./aof-directory.ts";
import type { AppendFile } from "./append-files.ts";
import type { SnapshotFile, SnapshotFiles } from "./files.ts";
import type { DatasetLoader } from "./loader.ts";
import type { PositionLog } from "./position-log.ts";
import type { ReservedSpace } from "./reserved-space.ts";
import { RoomGuard } from "./room-guard.ts";
import type { SnapshotSink, Snapshots } from "./snapshots.ts";

export type RewriteStart = "started" | "scheduled" | "busy" | "failed";

/**
 * The state of one rewrite. Its snapshot becomes the new base file, and later writes go to the incremental file
 * `firstKept`.
 */
interface Rewrite {
  /** The value of `Stat.Dirty` when the rewrite began. */
  readonly changes: number;
  readonly base: AofFileEntry;
  /**
   * The new incremental file. Undefined if `appendonly` is off, in which case BGREWRITEAOF creates only a base file.
   */
  readonly firstKept: AofFileEntry | undefined;
  readonly format: BaseFormat;
  readonly startedMs: number;
  /** The memory in use when the snapshot began. Writes continue while the manifest is saved before that. */
  memory: number;
  file: SnapshotFile | undefined;
  /** True while no manifest, not even one that is being written, names `firstKept`. */
  isUnlisted: boolean;
}

/** What the rewriter needs from the append-only log that it compacts. `AppendOnly` implements it. */
export interface RewrittenLog {
  /** True if `appendonly` is on. */
  readonly isOn: boolean;
  /** True while the files in the manifest hold an older data set and no longer receive writes. */
  readonly isOutdated: boolean;
  /** True if a disk failure may have left a gap in the log. Writes are refused until a rewrite completes. */
  readonly isLost: boolean;
  /** True if the log is lost, or while the disk refuses its buffered bytes. */
  readonly hasFailed: boolean;
  readonly currentBytes: number;
  /** The bytes that wait in memory for a busy or full disk. They are not part of `currentBytes` yet. */
  readonly bufferBytes: number;
  readonly positions: PositionLog | undefined;
  readonly space: Pick<ReservedSpace, "state">;
  /** Switches the log to this file, which receives all writes from now on. */
  continueIn(file: AppendFile, name: string): void;
  /**
   * Ensures that a marker with the replication offset is on disk in the new incremental file, before the older files
   * and their markers are deleted. Otherwise a power failure could leave data without an offset, and every replica
   * would appear to be ahead. Returns false if the sync fails.
   */
  secureMarkers(): boolean;
  /** Called when the base file is complete; `bytes` is its length, and `changes` is `Stat.Dirty` at its beginning. */
  onRewritten(bytes: number, changes: number): void;
  onFailed(): void;
}

/**
 * Replaces the append-only file by a snapshot and the writes since then, without a fork and without interrupting the
 * log:
 *
 *   1. A new incremental file is created and added to the manifest.
 *   2. In one step between two commands, the snapshot begins and the log continues in the new file.
 *   3. When the snapshot is complete and durable, the manifest names it as the base, and the older files are deleted.
 *
 * The manifest is replaced atomically, so after a crash at any moment its files contain all data.
 */
export class AofRewriter {
  /**
   * True if a rewrite was requested, for example by BGREWRITEAOF, and will start once the running snapshot has
   * finished.
   */
  scheduled = false;
  /** Why the last rewrite failed, or undefined if it succeeded. */
  lastFailure: string | undefined;
  lastSeconds = -1;
  count = 0;
  /** Rewrites that have failed since the last successful one. */
  failures = 0;
  /** Size of the whole append-only file at the end of the last rewrite. */
  rewrittenBytes = 0;
  /** Memory used by the data at the end of the last rewrite, in bytes. */
  private rewrittenMemory = 0;
  /** The size of the base file, and the memory that its data occupied. */
  private base = { bytes: 0, memory: 0 };
  /**
   * False until the first write after a load or rewrite. Automatic rewrites wait for that write, because a rewrite
   * would prevent a rejoining node from rolling back writes by truncating its file.
   */
  private hasGrown = false;
  private retryAtMs = 0;
  /**
   * The earliest retry time when the log has failed (`isLost`), or when a durable node has no current log. Clients are
   * waiting for such a rewrite, so unlike `retryAtMs` this delay does not back off.
   */
  private renewAtMs = 0;
  /** The free disk space when the last rewrite of outdated files began. */
  private triedRoom = 0;
  private current: Rewrite | undefined;
  readonly room: RoomGuard;

  constructor(
    private readonly node: BareNode,
    private readonly modules: {
      readonly directory: AofDirectory;
      readonly files: SnapshotFiles;
      readonly snapshots: Snapshots;
      readonly loader: DatasetLoader;
      /** Tells replication whether snapshots for replicas are blocked now. */
      readonly blockSnapshots: (blocked: boolean) => void;
    },
    private readonly log: RewrittenLog,
  ) {
    this.room = new RoomGuard(node, {
      fileBytes: () => this.plannedBytes,
      facts: () => ({
        freeBytes: this.plannedRoom,
        refusedBytes: log.hasFailed ? log.bufferBytes : 0,
        fileBytes: this.plannedBytes,
        usedMemory: node.engine.usedMemory,
        // An outdated base file is useless for estimating the size of the current data.
        baseBytes: log.isOutdated ? 0 : this.base.bytes,
        baseMemory: log.isOutdated ? 0 : this.base.memory,
        // With save points, a replica also keeps the RDB file of a full sync, so it needs space for two copies of the
        // data.
        copies:
          hasCheckedLog(node.configuration) && node.configuration.get("save").length > 0 ? 2 : 1,
      }),
      check: () => this.cron(node.clock.steadyMs()),
      isRewriting: () => this.isRunning,
      isBlocked: () =>
        (modules.directory.isFreeing && this.plannedRoom < rewriteSpareBytes) ||
        (modules.snapshots.running && !log.isOutdated && this.room.isDue && this.isDue()),
    });
  }

  /** The size that the files will have when the buffer is written. */
  private get plannedBytes(): number {
    return this.log.currentBytes + this.log.bufferBytes;
  }

  /** The room that the disk will have then. */
  private get plannedRoom(): number {
    return this.modules.directory.room() - this.log.bufferBytes;
  }

  /**
   * True if the disk refuses the log's latest bytes, and has no room for a base file either. A rewrite would drop those
   * bytes and then fail, after which a little more room would no longer repair the log.
   */
  private get mustKeepBuffer(): boolean {
    return this.log.hasFailed && !this.log.isLost && !this.room.fits;
  }

  get isRunning(): boolean {
    return this.current !== undefined;
  }

  /** Duration of the running rewrite so far; -1 if there is none. */
  get currentSeconds(): number {
    const { current, node } = this;
    if (current === undefined) return -1;
    return Math.floor((node.clock.steadyMs() - current.startedMs) / 1000);
  }

  /** Records the size of an append-only file that was loaded or created. */
  noteSize(bytes: number, memory = this.node.engine.memoryBesideReplies): void {
    this.rewrittenBytes = bytes;
    this.rewrittenMemory = memory;
    this.base = { bytes, memory };
    this.hasGrown = false;
  }

  onWritten(): void {
    this.hasGrown = true;
    this.room.onWritten(this.plannedBytes);
  }

  cron(nowMs: number): void {
    if (this.current === undefined && this.mayStart()) this.beginIfDue(nowMs);
    this.room.cron();
  }

  private beginIfDue(nowMs: number): void {
    if (this.mustKeepBuffer) return;
    const retryAtMs = this.isAwaited() ? Math.min(this.renewAtMs, this.retryAtMs) : this.retryAtMs;
    const earliestMs = this.log.isLost ? this.renewAtMs : retryAtMs;
    if (this.scheduled || this.hasGainedRoom() || (nowMs >= earliestMs && this.isDue()))
      this.begin();
  }

  /** Returns true if the data is only in memory, and someone has freed space since the last attempt to store it. */
  private hasGainedRoom(): boolean {
    const { log, modules } = this;
    if (!log.isOutdated || log.isLost || this.failures === 0) return false;
    return modules.directory.room() > this.triedRoom + rewriteSpareBytes;
  }

  private isAwaited(): boolean {
    const { log, node, modules } = this;
    if (!log.isOutdated || log.positions === undefined) return false;
    return modules.directory.room() >= node.engine.usedMemory;
  }

  private mayStart(): boolean {
    const { snapshots, loader, directory } = this.modules;
    if (loader.hasLostData || this.node.gates.has(Gate.Loading)) return false;
    // An aborted rewrite may still be saving the manifest, which determines the names of the next files. Wait for that
    // too.
    return !snapshots.running && !loader.loading && !directory.isSaving;
  }

  /**
   * Returns true when the file has grown enough for an automatic rewrite (`auto-aof-rewrite-percentage`). The baseline
   * is its size after the last rewrite, scaled up if the data set has grown since, because rewriting a file without
   * superseded commands gains nothing. When disk space is low, a rewrite is due earlier.
   */
  private isDue(): boolean {
    const { log } = this;
    const { configuration, engine } = this.node;
    if (log.isOutdated) return true;
    const { currentBytes } = log;
    const percentage = configuration.get("auto-aof-rewrite-percentage");
    const smallest = configuration.get("auto-aof-rewrite-min-size");
    if (!log.isOn || percentage === 0 || !this.hasGrown) return false;
    if (this.room.isDue) return true;
    // Only a new file can get the header that reserved space needs.
    if (log.space.state === "after-rewrite" && this.room.missingBytes === 0) return true;
    if (currentBytes <= smallest) return false;
    const growth = Math.max(1, engine.usedMemory / Math.max(1, this.rewrittenMemory));
    const expectedBytes = Math.max(1, this.rewrittenBytes) * growth;
    return (currentBytes * 100) / expectedBytes - 100 >= percentage;
  }

  /**
   * Implements BGREWRITEAOF. Inside a transaction the rewrite is only scheduled, because the new file must not begin in
   * the middle of a transaction.
   */
  start(insideExec = false): RewriteStart {
    if (this.current !== undefined) return "busy";
    if (!this.mayStart() || insideExec) {
      this.scheduled = true;
      return "scheduled";
    }
    if (!this.mustKeepBuffer) return this.begin() ? "started" : "failed";
    // As with any rewrite that runs out of space, the client learns the result from INFO. Nothing was written, so the
    // next automatic attempt need not wait.
    this.count++;
    this.reportFailure("No space left on device for the new base file");
    return "started";
  }

  private begin(): boolean {
    const { node, log } = this;
    const { directory, blockSnapshots } = this.modules;
    this.scheduled = false;
    this.count++;
    if (log.isOutdated) this.triedRoom = directory.room();
    if (log.isLost || (log.positions !== undefined && this.failures > 0))
      this.renewAtMs = node.clock.steadyMs() + saveRetryDelayMs;
    const fault = directory.read();
    const next =
      fault?.lines.join("; ") ?? (log.isOn ? directory.createIncrement() : directory.make());
    if (typeof next === "string") {
      this.noteFailure(next);
      return false;
    }
    const format = baseFormat(node);
    const rewrite: Rewrite = {
      base: nextBase(directory.manifest, directory.fileName, format),
      format,
      firstKept: next?.entry,
      startedMs: node.clock.steadyMs(),
      memory: 0,
      changes: node.engine.counters.stat(Stat.Dirty),
      file: undefined,
      isUnlisted: log.isOutdated,
    };
    this.room.onRewriteBegun();
    this.current = rewrite;
    blockSnapshots(true);
    node.log.notice(`Background append only file rewriting started by pid ${node.system.pid}`);
    if (next === undefined || log.isOutdated) {
      this.beginSnapshot(rewrite, next?.file);
      return true;
    }
    directory.save(
      (manifest) => withIncrement(manifest, next.entry),
      (failure) => {
        if (this.current === rewrite && failure === undefined) {
          this.beginSnapshot(rewrite, next.file);
          return;
        }
        next.file.close();
        if (this.current === rewrite) this.end(failure);
      },
    );
    return true;
  }

  private beginSnapshot(rewrite: Rewrite, next: AppendFile | undefined): void {
    const { node, modules } = this;
    if (next !== undefined && rewrite.firstKept !== undefined) {
      node.log.notice(`Creating AOF incr file ${rewrite.firstKept.name} on background rewrite`);
      this.log.continueIn(next, rewrite.firstKept.name);
    }
    const path = modules.directory.pathOf(rewrite.base);
    const file = modules.files.create("rewriteaof", path);
    if (typeof file === "string") {
      this.end(`Opening the temp file for AOF rewrite: ${file}`);
      return;
    }
    rewrite.file = file;
    rewrite.memory = node.engine.usedMemory;
    file.sum = modules.directory.sumOf(rewrite.base);
    const start = baseStart(node, rewrite.format);
    const sink: SnapshotSink = {
      ready: true,
      write: (bytes) => file.write(bytes),
      end: () => file.commit(path, (failure) => this.adoptBase(rewrite, failure)),
      failed: (reason) => {
        file.discard();
        this.end(reason);
      },
    };
    if (modules.snapshots.start(start.header, sink, start)) return;
    file.discard();
    this.end("another snapshot is already in progress");
  }

  /**
   * Adds the new base file to the manifest. Called once that file has been synced to disk, or with the reason why it
   * could not be.
   */
  private adoptBase(rewrite: Rewrite, failure: string | undefined): void {
    const { base, firstKept } = rewrite;
    const { directory } = this.modules;
    if (this.current !== rewrite) {
      // A later rewrite may already be using the same name.
      if (!this.isRunning && !directory.isSaving) directory.removeUnlisted(base);
      return;
    }
    if (failure !== undefined || !this.log.secureMarkers()) {
      directory.removeUnlisted(base);
      this.end(failure ?? "the new incremental file cannot be written");
      return;
    }
    const bytes = rewrite.file?.length ?? 0;
    rewrite.isUnlisted = false;
    const isNew = this.log.isOutdated && firstKept !== undefined;
    directory.save(
      (manifest) =>
        withBase(isNew ? withIncrement(manifest, firstKept) : manifest, base, firstKept, bytes),
      (fault) => {
        if (this.current !== rewrite) return;
        if (fault === undefined) {
          this.log.onRewritten(bytes, rewrite.changes);
          this.noteSize(this.log.currentBytes);
          this.base = { bytes, memory: rewrite.memory };
        } else directory.removeUnlisted(base);
        this.end(fault);
      },
    );
  }

  /**
   * Rewrites the log synchronously, while no writer is open. Returns the new incremental file, or undefined on failure.
   */
  rewriteNow(): { readonly entry: AofFileEntry; readonly file: AppendFile } | undefined {
    const { directory } = this.modules;
    const next = directory.isSaving
      ? "the manifest is being written"
      : (directory.read()?.lines.join("; ") ?? directory.createIncrement());
    if (typeof next === "string") {
      this.noteFailure(next);
      return undefined;
    }
    const format = baseFormat(this.node);
    const base = nextBase(directory.manifest, directory.fileName, format);
    const bytes = this.writeBaseNow(base, format);
    const manifest = withIncrement(directory.manifest, next.entry);
    const failure =
      typeof bytes === "string"
        ? bytes
        : (this.log.positions?.secureNew(next.file) ??
          directory.saveNow(withBase(manifest, base, next.entry, bytes)));
    if (failure === undefined) {
      this.noteSize(bytes as number);
      this.forgetFailures();
      return next;
    }
    next.file.close();
    directory.removeUnlisted(base);
    this.noteFailure(failure);
    return undefined;
  }

  /** Writes the data set to a base file. Blocks. Returns its length, or the reason if that fails. */
  writeBaseNow(base: AofFileEntry, format: BaseFormat): number | string {
    const { files, snapshots, directory } = this.modules;
    const path = directory.pathOf(base);
    const file = files.create("rewriteaof", path);
    const refusal = (reason: string): string =>
      `Can't create the AOF base file ${base.name}: ${reason}`;
    if (typeof file === "string") return refusal(file);
    file.sum = directory.sumOf(base);
    const failure = snapshots.saveNow(file, path, baseStart(this.node, format));
    return failure === undefined ? file.length : refusal(failure);
  }

  private end(failure: string | undefined): void {
    const { node, modules } = this;
    this.lastSeconds = this.currentSeconds;
    this.forget();
    modules.blockSnapshots(false);
    if (failure !== undefined) {
      this.noteFailure(failure);
      this.log.onFailed();
      return;
    }
    this.forgetFailures();
    node.log.notice("Background AOF rewrite terminated with success");
  }

  private forgetFailures(): void {
    this.lastFailure = undefined;
    this.failures = 0;
    this.retryAtMs = 0;
  }

  /**
   * Clears the current rewrite. Deletes its incremental file if that never made it into the manifest with a base file.
   */
  private forget(): void {
    const { current, modules } = this;
    this.current = undefined;
    this.room.onRewriteEnded();
    if (current?.isUnlisted && current.firstKept !== undefined) {
      modules.directory.remove([current.firstKept], "temp incr aof");
    }
  }

  private reportFailure(reason: string): void {
    this.lastFailure = reason;
    this.node.log.warning(`Background AOF rewrite failed: ${reason}`);
  }

  /** Reports a failed attempt, and delays the next one if several have failed in a row. */
  private noteFailure(reason: string): void {
    this.reportFailure(reason);
    this.failures++;
    const { log, clock } = this.node;
    const excess = this.failures - aofRewriteFailuresMax;
    if (excess < 0 || this.log.isLost) return;
    const delayMs = backOff(aofRewriteRetryMs, aofRewriteRetryMsMax, excess);
    this.retryAtMs = clock.steadyMs() + delayMs;
    if (this.isAwaited()) return;
    log.warning(
      `Background AOF rewrite has repeatedly failed and triggered the limit, will retry in ${delayMs / 60_000} minutes`,
    );
  }

  /** Aborts the running rewrite. No data is lost, because the files listed in the manifest are still complete. */
  stop(): void {
    const { current, modules, node } = this;
    this.scheduled = false;
    if (current === undefined) return;
    this.forget();
    node.log.notice(`Killing running AOF rewrite child: ${node.system.pid}`);
    if (current.file !== undefined) {
      modules.snapshots.abort();
      current.file.discard();
    }
    modules.blockSnapshots(false);
  }
}
