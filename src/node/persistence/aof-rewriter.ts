import { Gate } from "../../../assembly/settings.ts";
import { backOff } from "../../base/backoff.ts";
import {
  aofRewriteFailuresMax,
  aofRewriteRetryMs,
  aofRewriteRetryMsMax,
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
import { RoomGuard } from "./room-guard.ts";
import type { SnapshotSink, Snapshots } from "./snapshots.ts";

export type RewriteStart = "started" | "scheduled" | "busy" | "failed";

/** A rewrite: the snapshot becomes the new base file, and later writes go to `firstKept`. */
interface Rewrite {
  readonly base: AofFileEntry;
  /** Undefined if the append-only file is off: then BGREWRITEAOF only creates a base file. */
  readonly firstKept: AofFileEntry | undefined;
  readonly format: BaseFormat;
  readonly startedMs: number;
  /** What the data used then. */
  readonly memory: number;
  file: SnapshotFile | undefined;
  /** True while no manifest, not even one that is being written, names `firstKept`. */
  isUnlisted: boolean;
}

/** The log that a rewrite shortens; `AppendOnly` implements it. */
export interface RewrittenLog {
  /** True if `appendonly` is on. */
  readonly isOn: boolean;
  /** True while the files of the manifest belong to older data, and nothing is written to them. */
  readonly isOutdated: boolean;
  /** True while writes are refused until a rewrite is complete. */
  readonly isLost: boolean;
  readonly currentBytes: number;
  readonly positions: PositionLog | undefined;
  /** Continues the log in this file, from this moment on. */
  continueIn(file: AppendFile, name: string): void;
  /**
   * Makes sure that the new incremental file states its place in the replication stream on disk, before the files with the
   * earlier marks are deleted. A power failure would otherwise leave data without an offset, and any replica would seem to
   * be ahead. Returns false if the sync fails.
   */
  secureMarks(): boolean;
  /** Called when the base file is complete; `bytes` is its length. */
  onRewritten(bytes: number): void;
  onFailed(): void;
}

/**
 * Replaces the append-only file by a snapshot and the writes since then, without a fork and without interrupting the log:
 *
 *   1. A new incremental file is created and added to the manifest.
 *   2. In one step between two commands, the snapshot begins and the log continues in the new file.
 *   3. When the snapshot is complete and durable, the manifest names it as the base, and the older files are deleted.
 *
 * The manifest is replaced atomically, so after a crash at any moment its files contain all data.
 */
export class AofRewriter {
  /** A rewrite that BGREWRITEAOF has asked for begins when the running snapshot has ended. */
  scheduled = false;
  /** Why the last rewrite has failed; undefined if it has not. */
  lastFailure: string | undefined;
  lastSeconds = -1;
  count = 0;
  /** Rewrites that have failed since the last successful one. */
  failures = 0;
  /** Size of the whole append-only file at the end of the last rewrite. */
  rewrittenBytes = 0;
  /** Memory that the data used then. */
  private rewrittenMemory = 0;
  /** The base file alone, and the memory of its data. */
  private base = { bytes: 0, memory: 0 };
  /** False until the first write after a load or a rewrite. A rewrite before it would keep a returning node from cutting its file. */
  private hasGrown = false;
  private retryAtMs = 0;
  /** The same for a lost log, and for a durable copy without one. Clients wait for its rewrite, so the time does not grow. */
  private renewAtMs = 0;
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
      fileBytes: () => log.currentBytes,
      facts: () => ({
        freeBytes: modules.directory.room(),
        fileBytes: log.currentBytes,
        usedMemory: node.engine.usedMemory,
        // Outdated files say nothing about the present data.
        baseBytes: log.isOutdated ? 0 : this.base.bytes,
        baseMemory: log.isOutdated ? 0 : this.base.memory,
        // With save points, the file that a replica has received stays.
        copies:
          hasCheckedLog(node.configuration) && node.configuration.get("save").length > 0 ? 2 : 1,
      }),
      check: () => this.cron(node.clock.steadyMs()),
      isRewriting: () => this.isRunning,
      isBlocked: () =>
        modules.snapshots.running && !log.isOutdated && this.room.isDue && this.isDue(),
    });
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
    this.room.onWritten(this.log.currentBytes);
  }

  cron(nowMs: number): void {
    if (this.current === undefined && this.mayStart()) this.beginIfDue(nowMs);
    this.room.cron();
  }

  private beginIfDue(nowMs: number): void {
    const retryAtMs = this.isAwaited() ? Math.min(this.renewAtMs, this.retryAtMs) : this.retryAtMs;
    const earliestMs = this.log.isLost ? this.renewAtMs : retryAtMs;
    if (this.scheduled || (nowMs >= earliestMs && this.isDue())) this.begin();
  }

  private isAwaited(): boolean {
    const { log, node, modules } = this;
    if (!log.isOutdated || log.positions === undefined) return false;
    return modules.directory.room() >= node.engine.usedMemory;
  }

  private mayStart(): boolean {
    const { snapshots, loader, directory } = this.modules;
    if (loader.hasLostData || this.node.gates.has(Gate.Loading)) return false;
    // A rewrite that was stopped may still change the manifest, and with it the names of the next files.
    return !snapshots.running && !loader.loading && !directory.isSaving;
  }

  /**
   * Returns true when the file has grown enough (`auto-aof-rewrite-percentage`). The growth is measured against the last
   * rewrite, or against what the next one would write if the data has grown since: a file without superseded commands
   * is not worth a rewrite. On a small disk, it is due earlier.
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
    if (currentBytes <= smallest) return false;
    const growth = Math.max(1, engine.usedMemory / Math.max(1, this.rewrittenMemory));
    const expectedBytes = Math.max(1, this.rewrittenBytes) * growth;
    return (currentBytes * 100) / expectedBytes - 100 >= percentage;
  }

  /** BGREWRITEAOF. In a transaction it is scheduled: a file must not begin with a part of one. */
  start(insideExec = false): RewriteStart {
    if (this.current !== undefined) return "busy";
    if (this.mayStart() && !insideExec) return this.begin() ? "started" : "failed";
    this.scheduled = true;
    return "scheduled";
  }

  private begin(): boolean {
    const { node, log } = this;
    const { directory, blockSnapshots } = this.modules;
    this.scheduled = false;
    this.count++;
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
      memory: node.engine.usedMemory,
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
    this.end("a snapshot is being taken already");
  }

  /** Called when the new base file is durable. */
  private adoptBase(rewrite: Rewrite, failure: string | undefined): void {
    if (this.current !== rewrite) return;
    if (failure !== undefined || !this.log.secureMarks()) {
      this.end(failure ?? "the new incremental file cannot be written");
      return;
    }
    const { base, firstKept } = rewrite;
    const bytes = rewrite.file?.length ?? 0;
    rewrite.isUnlisted = false;
    const isNew = this.log.isOutdated && firstKept !== undefined;
    this.modules.directory.save(
      (manifest) =>
        withBase(isNew ? withIncrement(manifest, firstKept) : manifest, base, firstKept, bytes),
      (fault) => {
        if (this.current !== rewrite) return;
        if (fault === undefined) {
          this.log.onRewritten(bytes);
          this.noteSize(this.log.currentBytes);
          this.base = { bytes, memory: rewrite.memory };
        }
        this.end(fault);
      },
    );
  }

  /**
   * Rewrites a log to which nothing is being written. Blocks. Returns the new incremental file; undefined if that fails.
   */
  rewriteNow(): { readonly entry: AofFileEntry; readonly file: AppendFile } | undefined {
    const { directory } = this.modules;
    const next = directory.isSaving ? "the manifest is being written" : directory.createIncrement();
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
      return next;
    }
    next.file.close();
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
    this.lastFailure = undefined;
    this.failures = 0;
    this.retryAtMs = 0;
    node.log.notice("Background AOF rewrite terminated with success");
  }

  /** Forgets the current rewrite, and deletes an incremental file that has got no base. */
  private forget(): void {
    const { current, modules } = this;
    this.current = undefined;
    this.room.onRewriteEnded();
    if (current?.isUnlisted && current.firstKept !== undefined) {
      modules.directory.remove([current.firstKept], "temp incr aof");
    }
  }

  private noteFailure(reason: string): void {
    this.lastFailure = reason;
    this.failures++;
    const { log, clock } = this.node;
    log.warning(`Background AOF rewrite failed: ${reason}`);
    const excess = this.failures - aofRewriteFailuresMax;
    if (excess < 0 || this.log.isLost) return;
    const delayMs = backOff(aofRewriteRetryMs, aofRewriteRetryMsMax, excess);
    this.retryAtMs = clock.steadyMs() + delayMs;
    if (this.isAwaited()) return;
    log.warning(
      `Background AOF rewrite has repeatedly failed and triggered the limit, will retry in ${delayMs / 60_000} minutes`,
    );
  }

  /** Stops the running rewrite; the files of the manifest still have all data. */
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
