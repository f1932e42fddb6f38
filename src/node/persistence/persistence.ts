/** RDB persistence: decides when the node saves and loads its RDB file, and implements the commands that do so. */

import { SnapshotForm, Stat } from "../../../assembly/abi.ts";
import { Gate } from "../../../assembly/settings.ts";
import {
  loadChunkBytes,
  loadLogPeriodMs,
  saveRetryDelayMs,
  startLoadSliceMs,
} from "../../base/limits.ts";
import type { LoadFailure } from "../../engine/load-failure.ts";
import type { StartFault } from "../../persistence/fault.ts";
import type { AsideRank } from "../../replication/given-up.ts";
import type { Commons } from "../commons.ts";
import type { AppendOnly } from "./append-only.ts";
import type { DataFiles } from "./data-files.ts";
import type { PersistenceFacts } from "./facts.ts";
import { fileFamily, needsValkeySignature } from "./family.ts";
import type { SnapshotFile, SnapshotFiles } from "./files.ts";
import { type SavedHistory, snapshotHeader } from "./header.ts";
import { type DatasetLoader, historyOf, type LoadOutcome } from "./loader.ts";
import type { SnapshotSink, SnapshotStart, Snapshots } from "./snapshots.ts";

/** The options of DEBUG RELOAD. */
export interface ReloadRequest {
  /** Writes the file first. */
  readonly save: boolean;
  /** Deletes all data before the file is read. */
  readonly flush: boolean;
  /** Keys in the file replace existing ones; otherwise an existing key is an error. */
  readonly merge: boolean;
}

export type ReloadRefusal = "save" | "load";

/** Whether a shutdown saves the data; by default it does if there are save points. */
export type FinalSave = "default" | "save" | "nosave";

/** Why BGSAVE or SAVE failed or cannot start. */
export type SaveRefusal = "busy" | "failed";

/**
 * The RDB file: SAVE, BGSAVE, save points, the last save at shutdown, and loading at the start. A file is written under
 * a temporary name, synced and then renamed, so after a crash there is either the old file or the new one.
 */
export class Persistence {
  private dirtyAtSave: number;
  /** Value of `Stat.Dirty` when the running snapshot began. */
  private dirtyAtStart = 0;
  private saving = false;
  /** The file that the background save writes. */
  private file: SnapshotFile | undefined;
  /** Why the background save was stopped; undefined if it was not. */
  private stopReason: string | undefined;
  /** True if `cron` must start a background save as soon as possible. */
  private scheduled = false;
  /** True while a file from our primary replaces ours. */
  private replacingFile = false;
  private emptySaveDue = false;
  /** True if there was an RDB file at the start. */
  hasFile = false;
  private lastSaveOk = true;
  private lastAttemptMs = 0;
  private lastSaveSeconds = -1;
  /** Number of SAVE and BGSAVE attempts. */
  private saves = 0;
  private loadedKeys = 0;
  private loadedExpired = 0;
  private progressLoggedMs = 0;
  /** `Clock.steadyMs` of the last successful save, or of the start. */
  private savedMs: number;
  /** Wall clock time of the last successful save, or of startup if there was none. */
  lastSaveMs: number;

  constructor(
    private readonly node: Commons,
    private readonly modules: {
      readonly files: SnapshotFiles;
      readonly dataFiles: DataFiles;
      readonly snapshots: Snapshots;
      readonly loader: DatasetLoader;
      readonly appendOnly: AppendOnly;
      readonly historyToSave: () => SavedHistory | null;
      /** Tells replication whether snapshots for replicas are blocked now. */
      readonly blockSnapshots: (blocked: boolean) => void;
    },
  ) {
    this.savedMs = node.clock.steadyMs();
    this.lastSaveMs = node.diagnostics.startedMs;
    this.dirtyAtSave = this.dirty;
    node.configuration.onChange(["save", "stop-writes-on-bgsave-error"], () => {
      this.applyGate();
      return undefined;
    });
  }

  get facts(): PersistenceFacts {
    const { loader, snapshots } = this.modules;
    const nowMs = this.node.clock.nowMs();
    // As in Redis, a snapshot for a replica's full synchronization also counts as a save in progress.
    const saving = this.saving || (snapshots.running && !this.modules.appendOnly.facts.rewriting);
    return {
      loading: this.isLoading,
      load: loader.loading ? loader.progress : undefined,
      saving,
      dirtyAtSave: this.dirtyAtSave,
      lastSaveOk: this.lastSaveOk,
      lastSaveSeconds: this.lastSaveSeconds,
      currentSaveSeconds: saving ? Math.floor((nowMs - snapshots.startedMs) / 1000) : -1,
      saves: this.saves,
      loadedKeys: this.loadedKeys,
      loadedExpired: this.loadedExpired,
    };
  }

  /** True while an RDB file or the append-only file is being loaded. */
  get isLoading(): boolean {
    return this.modules.loader.loading || this.node.gates.has(Gate.Loading);
  }

  private get dirty(): number {
    return this.node.engine.counters.stat(Stat.Dirty);
  }

  // Saving.

  private get isBusy(): boolean {
    return this.saving || this.replacingFile || this.isLoading || this.modules.snapshots.running;
  }

  /**
   * What prevents a background save from starting now: another save, or a rewrite of the append-only file. Undefined if
   * nothing does.
   */
  get obstacle(): "save" | "rewrite" | undefined {
    if (!this.saving && this.modules.appendOnly.facts.rewriting) return "rewrite";
    return this.isBusy ? "save" : undefined;
  }

  /**
   * Returns true, and logs a warning, if the RDB file must not be overwritten because it is this replica's only
   * remaining copy of its data.
   */
  private keepsOldFile(): boolean {
    const { hasLostData } = this.modules.loader;
    if (hasLostData) {
      this.node.log.warning(
        `Not saving: this replica has lost its data in a failed full sync, so ${this.path} is kept as its only copy.`,
      );
    }
    return hasLostData;
  }

  /** SAVE: blocks until the file is written. */
  saveNow(): SaveRefusal | undefined {
    // The engine takes only one snapshot at a time. SAVE is allowed to block, so it first completes the snapshot of a
    // running rewrite.
    if (this.obstacle === "rewrite") this.modules.snapshots.completeNow();
    if (this.isBusy) return "busy";
    if (this.keepsOldFile()) return "failed";
    this.saves++;
    return this.writeAndLog() ? undefined : "failed";
  }

  /**
   * Implements BGSAVE, which writes the file between turns of the event loop. If the file cannot be created, the save
   * is reported as started and then fails. Redis behaves the same way, because only its child process sees that error.
   */
  saveInBackground(): SaveRefusal | undefined {
    const { node, modules } = this;
    if (this.obstacle !== undefined) return "busy";
    if (this.keepsOldFile()) return "failed";
    this.saves++;
    this.lastAttemptMs = node.clock.steadyMs();
    const file = modules.files.create("bgsave", this.path);
    if (typeof file === "string") {
      this.onSaveFailed(this.openFailure(file));
      node.log.warning("Background saving error");
      return undefined;
    }
    this.dirtyAtStart = this.dirty;
    const start = this.fileStart();
    if (!modules.snapshots.start(start.header, this.sinkOf(file), start)) {
      file.discard();
      this.onSaveFailed("Can't save in background: out of memory");
      return "failed";
    }
    this.saving = true;
    this.file = file;
    modules.blockSnapshots(true);
    node.log.notice(`Background saving started by pid ${node.system.pid}`);
    return undefined;
  }

  /** Schedules a background save, which starts once no other snapshot and no transaction is running. */
  scheduleSave(): void {
    this.scheduled = true;
    this.node.system.hurryCron();
  }

  /** BGSAVE CANCEL. Returns which save was cancelled, if any. */
  cancelSave(): "running" | "scheduled" | undefined {
    const { saving, scheduled } = this;
    this.stopSave("it was cancelled");
    this.scheduled = false;
    if (saving) return "running";
    return scheduled ? "scheduled" : undefined;
  }

  /**
   * Saves at shutdown, if SHUTDOWN or a signal asks for it or there are save points. Returns the reason if that fails.
   */
  saveAtShutdown(wish: FinalSave): string | undefined {
    const { node, modules } = this;
    modules.snapshots.fail("the server is shutting down");
    const { configuration } = node;
    const hasSavePoints = configuration.get("save").length > 0;
    const wanted = wish === "save" || (wish === "default" && hasSavePoints);
    // A partially loaded data set must never replace the complete one in the file.
    const isPartial = node.gates.has(Gate.Loading) && !modules.loader.leavesData;
    if (!wanted || isPartial || this.keepsOldFile()) return undefined;
    node.log.notice("Saving the final RDB snapshot before exiting.");
    return this.writeNow();
  }

  /** Save points (serverCron): saves after enough changes and enough time, but not soon after a failure. */
  cron(nowMs: number): void {
    if (this.isLoading) this.logProgress(this.node.clock.nowMs());
    if (this.saving || this.replacingFile || this.isLoading) return;
    if (this.modules.loader.hasLostData) return;
    if (this.emptySaveDue) this.saveEmptyData();
    if (!this.lastSaveOk && nowMs - this.lastAttemptMs <= saveRetryDelayMs) return;
    if (this.scheduled && this.obstacle === undefined) {
      this.scheduled = this.saveInBackground() !== undefined;
      return;
    }
    const changes = this.dirty - this.dirtyAtSave;
    if (changes <= 0) return;
    const seconds = (nowMs - this.savedMs) / 1000;
    for (const point of this.node.configuration.get("save")) {
      if (changes < point.changes || seconds <= point.seconds) continue;
      if (this.obstacle !== undefined) return;
      this.node.log.notice(`${point.changes} changes in ${point.seconds} seconds. Saving...`);
      this.saveInBackground();
      return;
    }
  }

  private fileStart(): SnapshotStart {
    this.modules.appendOnly.beforeRdbSave();
    const family = fileFamily(this.node.configuration);
    const header = snapshotHeader({
      nowMs: this.node.clock.nowMs(),
      usedMemory: this.node.engine.usedMemory,
      history: this.modules.historyToSave(),
      functions: this.modules.loader.functions,
      isValkey: needsValkeySignature(this.node, family),
    });
    return { form: SnapshotForm.Rdb, family, header };
  }

  get fileLoaded(): DatasetLoader["loaded"] {
    return this.modules.loader.loaded;
  }

  get path(): string {
    return this.node.configuration.get("dbfilename");
  }

  private openFailure(reason: string): string {
    const directory = this.node.configuration.get("dir");
    return `Failed opening the temp RDB file for ${this.path} (in server root dir ${directory}) for saving: ${reason}`;
  }

  private writeNow(): string | undefined {
    const file = this.modules.files.create("save", this.path);
    if (typeof file === "string") return this.openFailure(file);
    this.dirtyAtStart = this.dirty;
    const failure = this.modules.snapshots.saveNow(file, this.path, this.fileStart());
    if (failure === undefined) this.onSaved();
    return failure;
  }

  private sinkOf(file: SnapshotFile): SnapshotSink {
    return {
      ready: true,
      write: (bytes) => file.write(bytes),
      end: () => file.commit(this.path, (failure) => this.endBackgroundSave(failure)),
      failed: (reason) => {
        file.discard();
        this.endBackgroundSave(reason);
      },
    };
  }

  private endBackgroundSave(failure: string | undefined): void {
    const { node, modules } = this;
    const { stopReason } = this;
    this.saving = false;
    this.stopReason = undefined;
    this.file = undefined;
    const takenMs = node.clock.nowMs() - modules.snapshots.startedMs;
    this.lastSaveSeconds = Math.floor(takenMs / 1000);
    if (failure === undefined) {
      this.onSaved();
      node.log.notice("Background saving terminated with success");
    } else if (stopReason !== undefined) {
      node.log.notice(`Background saving stopped: ${stopReason}`);
    } else {
      this.onSaveFailed(`Write error saving DB on disk: ${failure}`);
      node.log.warning("Background saving error");
    }
    modules.blockSnapshots(false);
  }

  /**
   * Called after FLUSHALL. A running background save would restore the deleted data, so it is stopped. With save
   * points, the existing RDB file is replaced, too (flushAllDataAndResetRDB).
   */
  onFlushed(): void {
    // Ignore a FLUSHALL that is replayed from the append-only file, because the RDB file was saved after it.
    if (this.isLoading) return;
    this.abortSave();
    if (this.node.configuration.get("save").length > 0) this.saveEmptyData();
  }

  /** Stops the running snapshot because the data set was replaced: its RDB file would bring the old one back. */
  abortSave(): void {
    this.stopSave("its data was deleted");
  }

  /**
   * Aborts and reschedules a running save or rewrite, so that a more urgent snapshot can start. A rewrite is left
   * running if the append-only file is unusable without it.
   */
  giveWay(): void {
    const { rewriter, isOutdated } = this.modules.appendOnly;
    this.scheduled ||= this.saving;
    this.stopSave("a replica needs a snapshot first, so that durable writes can resume");
    if (isOutdated || !rewriter.isRunning) return;
    rewriter.stop();
    rewriter.scheduled = true;
  }

  private stopSave(reason: string): void {
    if (!this.saving) return;
    this.stopReason = reason;
    this.modules.snapshots.fail(reason);
    this.file?.discard();
  }

  /** See `DataFiles.setsAside`. */
  get setsAside(): boolean {
    return this.modules.dataFiles.setsAside === true;
  }

  /**
   * Sets the data aside as far as `appendonly` allows, and returns false if that has failed. Whoever has turned it off
   * has accepted that only the last RDB file is kept, if there is one.
   */
  setPresentDataAside(why: string): boolean {
    if (this.node.configuration.get("appendonly")) return this.setAllDataAside(why);
    const { dataFiles } = this.modules;
    return dataFiles.modifiedMs("rdb") === undefined || dataFiles.keep(why, true, "sole");
  }

  /** Sets all data aside and returns true, or else makes no entry. An incomplete one would displace earlier entries. */
  setAllDataAside(why: string): boolean {
    return this.setsAside && this.syncFiles() && this.modules.dataFiles.keep(why, true, "sole");
  }

  /** Returns true if the append-only files now have all data. */
  private syncFiles(): boolean {
    const { appendOnly } = this.modules;
    this.node.journal.take();
    return (
      appendOnly.writer?.syncNow() === true && appendOnly.isCurrent && appendOnly.areFilesInPlace()
    );
  }

  /** Keeps a copy of the data files, which are about to be replaced. `why` is a sentence for the log. */
  keepFiles(why: string, rank?: AsideRank): void {
    this.modules.dataFiles.keep(why, false, rank);
  }

  /** Returns false while files that must be set aside could not be, so that they must not be replaced. */
  mayReplaceFiles(): boolean {
    return this.modules.dataFiles.keepAgain?.() ?? true;
  }

  /** Replaces the RDB file with the one received from the primary. `done` receives the reason if that fails. */
  replaceFile(file: SnapshotFile, done: (failure: string | undefined) => void): void {
    // Clients get -LOADING errors until `done` is called. A small file is committed synchronously, so that they see
    // none.
    if (file.length <= loadChunkBytes) {
      done(file.commitNow(this.path));
      return;
    }
    this.replacingFile = true;
    file.commit(this.path, (failure) => {
      this.replacingFile = false;
      done(failure);
    });
  }

  /** Saves the empty data set. While the engine takes a snapshot for a replica, `cron` tries again later. */
  private saveEmptyData(): void {
    this.emptySaveDue = this.modules.snapshots.running;
    if (!this.emptySaveDue) this.writeAndLog();
  }

  /** Saves now. Returns false if that failed; the reason is in the log. */
  private writeAndLog(): boolean {
    const failure = this.writeNow();
    if (failure !== undefined) this.node.log.warning(`Error trying to save the DB: ${failure}`);
    return failure === undefined;
  }

  private onSaved(): void {
    this.node.log.notice("DB saved on disk");
    this.dirtyAtSave = this.dirtyAtStart;
    this.savedMs = this.node.clock.steadyMs();
    this.lastSaveMs = this.node.clock.nowMs();
    this.lastSaveOk = true;
    this.applyGate();
  }

  private onSaveFailed(line: string): void {
    this.node.log.warning(line);
    this.lastSaveOk = false;
    this.applyGate();
  }

  /** Called when `SaveCheck` finds that the RDB file cannot be saved, or that saving is possible again. */
  noteSavable(isSavable: boolean): void {
    this.lastSaveOk = isSavable;
    this.applyGate();
  }

  private applyGate(): void {
    const { configuration } = this.node;
    const refuse =
      !this.lastSaveOk &&
      configuration.get("stop-writes-on-bgsave-error") &&
      configuration.get("save").length > 0;
    this.node.gates.set(Gate.DiskError, refuse);
  }

  // Loading.

  /** Loads the RDB file at the start. `done` receives the error, or the replication history of the data. */
  load(done: (fault: StartFault | undefined, history: SavedHistory | null) => void): void {
    const { node, modules } = this;
    const source = modules.files.open(this.path);
    this.hasFile = source !== undefined;
    if (source === undefined) {
      done(undefined, null);
      return;
    }
    if (typeof source === "string") {
      const lines = [
        `Can't open the RDB file ${this.path} for reading: ${source}`,
        `Fatal error loading the DB: ${source}. Exiting.`,
      ];
      done({ lines }, null);
      return;
    }
    const startedMs = node.clock.monotonicMs();
    node.gates.set(Gate.Loading, true);
    const prepare = (): void => {};
    const finish = (outcome: LoadOutcome): void => {
      if (!outcome.ok) {
        const lines = [...faultLines(outcome), ...endingLines(outcome)];
        done({ lines, damaged: outcome.reason === "memory" ? undefined : "rdb" }, null);
        return;
      }
      const seconds = (node.clock.monotonicMs() - startedMs) / 1000;
      node.log.notice(`DB loaded from disk: ${seconds.toFixed(3)} seconds`);
      node.gates.set(Gate.Loading, false);
      this.noteLoaded(outcome);
      modules.appendOnly.loggedChanges = this.dirty;
      done(undefined, historyOf(outcome.aux, node.engine.databaseCount));
    };
    modules.loader.load(source, prepare, finish, { firstSliceMs: startLoadSliceMs });
  }

  private logProgress(nowMs: number): void {
    const load = this.modules.appendOnly.facts.load ?? this.facts.load;
    if (load === undefined) return;
    const { startedMs, loadedBytes, totalBytes } = load;
    if (nowMs - Math.max(startedMs, this.progressLoggedMs) < loadLogPeriodMs) return;
    this.progressLoggedMs = nowMs;
    // The length of a streamed file is unknown.
    const share = totalBytes > 0 ? ` (${Math.floor((100 * loadedBytes) / totalBytes)}%)` : "";
    this.node.log.notice(`Still loading: ${loadedBytes} bytes so far${share}`);
  }

  private noteLoaded({ keys, expired }: { readonly keys: number; readonly expired: number }): void {
    this.loadedKeys = keys;
    this.loadedExpired = expired;
    this.dirtyAtSave = this.dirty;
  }

  /** DEBUG RELOAD: writes the RDB file and reads it back before it returns. */
  reload({ save, flush, merge }: ReloadRequest): ReloadRefusal | undefined {
    const { node, modules } = this;
    if (save && this.saveNow() !== undefined) return "save";
    const source = modules.files.open(this.path);
    if (source === undefined || typeof source === "string") {
      node.log.warning(`Can't open the RDB file ${this.path} for reading: ${source ?? "none"}`);
      return "load";
    }
    if (flush) node.engine.flush(-1, false);
    const outcome = modules.loader.loadNow(source, { merge, keepLibraries: !flush });
    if (!outcome.ok) {
      for (const line of faultLines(outcome)) node.log.warning(line);
      return "load";
    }
    this.noteLoaded(outcome);
    node.log.warning("DB reloaded by DEBUG RELOAD");
    return undefined;
  }
}

/**
 * Returns the last line that Redis logs before exiting over a bad RDB file. There is none if the signature or version
 * was wrong.
 */
function endingLines({ reason }: LoadFailure): string[] {
  const isOtherFile = reason === "signature" || reason === "version";
  return isOtherFile ? [] : ["Terminating server after rdb file reading failure."];
}

/** Returns the lines that Redis logs for a file that does not load (rdb.c and server.c). */
function faultLines({ reason, detail }: LoadFailure): string[] {
  const internal = `Internal error in RDB reading -> ${detail}`;
  const lines: Record<LoadFailure["reason"], readonly string[]> = {
    signature: [detail, "Fatal error loading the DB: Invalid argument. Exiting."],
    version: [detail, "Fatal error loading the DB: Invalid argument. Exiting."],
    short: ["Short read or OOM loading DB. Unrecoverable error, aborting now.", internal],
    memory: ["Short read or OOM loading DB. Unrecoverable error, aborting now.", internal],
    checksum: ["Wrong RDB checksum. Aborting now.", internal],
    corrupt: [internal],
  };
  return [...lines[reason]];
}
