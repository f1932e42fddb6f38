/** The startup sequence of the append-only file, which DEBUG LOADAOF also runs. Used by `AppendOnly`. */
import { Gate } from "../../../assembly/settings.ts";
import { startLoadSliceMs } from "../../base/limits.ts";
import type { StartFault } from "../../persistence/fault.ts";
import { type LogFacts, readLogFacts } from "../../persistence/log-facts.ts";
import { emptyManifest, nextBase, withIncrement } from "../../persistence/manifest.ts";
import { judgeFiles, type Worth } from "../../persistence/recovery.ts";
import type { BareNode } from "../bare-node.ts";
import { baseFormat } from "./aof-base.ts";
import type { AofDirectory } from "./aof-directory.ts";
import { AofLoader, type AofLoadOutcome } from "./aof-loader.ts";
import type { OpenReplay } from "./aof-replay.ts";
import type { AofRewriter, RewrittenLog } from "./aof-rewriter.ts";
import type { AppendFile, AppendFiles } from "./append-files.ts";
import type { SnapshotFiles } from "./files.ts";
import type { DatasetLoader } from "./loader.ts";
import type { StreamMarkers } from "./stream-markers.ts";

export interface AofStartModules {
  readonly appendFiles: AppendFiles;
  readonly files: SnapshotFiles;
  readonly loader: DatasetLoader;
  readonly openReplay: OpenReplay;
}

type Fault = StartFault | undefined;
type Loaded = Extract<AofLoadOutcome, { ok: true }>;

/** The append-only log that takes over the files once they are loaded or created. `AppendOnly` implements it. */
export interface StartedLog extends RewrittenLog {
  readonly rewriter: AofRewriter;
  readonly markers: StreamMarkers;
  isSuspect: boolean;
  closeWriter(): void;
  /** Starts appending to this file. `olderBytes` is the total size of the files that precede it. */
  beginLog(file: AppendFile, name: string, olderBytes: number): void;
  replaceLostFiles(totalBytes: number): void;
}

/** Loads or creates the append-only files when a node starts, and opens the last one for writing. */
export class AofStart {
  loading: AofLoader | undefined;
  /**
   * Assesses how complete and trustworthy the loaded files are. A cluster node replaces this default, because it knows
   * more about the files.
   */
  judge = (log: LogFacts): Worth => judgeFiles({ record: {}, log });
  /** See `StartFiles.stoppedBytes`. Only a node of a site knows it. */
  stoppedBytes = (): number | undefined => undefined;

  constructor(
    private readonly node: BareNode,
    private readonly modules: AofStartModules,
    private readonly directory: AofDirectory,
    private readonly log: StartedLog,
  ) {}

  /** DEBUG LOADAOF: deletes all data and loads it again. */
  reload(done: (fault: Fault) => void): void {
    const { node, directory, log } = this;
    log.rewriter.stop();
    const fault = directory.read(true);
    if (fault !== undefined || directory.isEmpty) {
      done(fault ?? { lines: ["There is no append-only file."] });
      return;
    }
    node.journal.setSuspended(true);
    // The writes of a primary would mix with the replayed ones, and be missing from the file.
    node.pauses.begin("reload", "write", Number.MAX_SAFE_INTEGER);
    log.closeWriter();
    node.engine.flush(-1, false);
    node.gates.set(Gate.Loading, true);
    // Defer the load, because the engine executes one command at a time and the DEBUG command is still running.
    node.system.soon(() =>
      this.load((loadFault) => {
        node.journal.setSuspended(false);
        node.pauses.end("reload");
        done(loadFault);
      }),
    );
  }

  /**
   * Loads the append-only file. Returns false if there is none; the caller then loads the RDB file and calls `create`.
   * `done` receives a fault if the process must exit. Beside a restored RDB file, a lost manifest is no fault.
   */
  load(done: (fault: Fault) => void, hasRestoredRdb = false): boolean {
    const { directory, node, log } = this;
    const fault = directory.read(true) ?? directory.upgrade();
    if (fault !== undefined) {
      done(fault);
      return true;
    }
    if (directory.isEmpty) {
      const loss = hasRestoredRdb ? undefined : directory.findLostManifest();
      if (loss !== undefined) done(loss);
      return loss !== undefined;
    }
    const missing = directory.findMissingData();
    if (missing !== undefined) {
      done(missing);
      return true;
    }
    directory.mayReplace = true;
    node.gates.set(Gate.Loading, true);
    const startedMs = node.clock.monotonicMs();
    const finish = (outcome: AofLoadOutcome): void => {
      const end = (fault?: StartFault): void => {
        this.loading = undefined;
        if (!outcome.ok || fault !== undefined) {
          done(fault);
          return;
        }
        node.gates.set(Gate.Loading, false);
        const seconds = (node.clock.monotonicMs() - startedMs) / 1000;
        node.log.notice(`DB loaded from append only file: ${seconds.toFixed(3)} seconds`);
        log.rewriter.noteSize(outcome.baseBytes, outcome.baseMemory);
        // DEBUG LOADAOF also works while the append-only file is off.
        done(log.isOn ? this.resume(outcome.totalBytes) : undefined);
      };
      if (!outcome.ok) {
        end(outcome.fault);
        return;
      }
      const outdated = log.markers.keepsStream ? undefined : directory.findOutdatedFiles();
      if (outdated !== undefined) end(outdated);
      else if (node.configuration.get("cluster-enabled")) this.readMarkers(outcome, end);
      else end();
    };
    const sumOf = directory.sumOf.bind(directory);
    const stoppedBytes = this.stoppedBytes();
    this.loading = new AofLoader(node, { ...this.modules, sumOf, stoppedBytes }, finish);
    this.loading.load(directory.manifest, directory.path);
    return true;
  }

  /**
   * Creates the append-only file for the loaded data set. `rdbFile` is the RDB file that was loaded; undefined if there
   * is no data. Returns the reason if that fails.
   */
  create(rdbFile: string | undefined): Fault {
    const { node, directory } = this;
    const { rewriter } = this.log;
    const format = baseFormat(node);
    const base = nextBase(emptyManifest, directory.fileName, format);
    const fault = directory.make();
    if (fault !== undefined) return { lines: [fault] };
    const bytes = rewriter.writeBaseNow(base, format);
    if (typeof bytes === "string") return { lines: [bytes] };
    node.log.notice(`Creating AOF base file ${base.name} on server start`);
    if (rdbFile !== undefined) {
      node.log.warning(
        `'appendonly yes' without append-only files: the data was loaded from ${rdbFile}, ` +
          `and is now also in ${directory.path}.`,
      );
    }
    directory.unmark();
    rewriter.noteSize(bytes);
    // An incremental file beside a base that no manifest lists would look like a lost manifest after a crash.
    const unsaved = directory.saveNow({ ...emptyManifest, base, baseBytes: bytes });
    const failure = unsaved === undefined ? this.open(bytes) : { lines: [unsaved] };
    if (failure === undefined) return undefined;
    // Otherwise each further start would keep another copy of this base file.
    directory.manifest = emptyManifest;
    directory.removeUnlisted(base);
    return failure;
  }

  /**
   * Reads the markers and checksums of the loaded files. Works in time slices, so that the node keeps responding on the
   * cluster bus.
   */
  private readMarkers(loaded: Loaded, done: (fault?: StartFault) => void): void {
    const { clock, system } = this.node;
    const { markers, positions } = this.log;
    const index = markers.keepsStream ? markers.index : undefined;
    const steps = this.withSums(
      readLogFacts(this.directory.folder, index, positions !== undefined),
    );
    const slice = (): void => {
      const endMs = clock.monotonicMs() + startLoadSliceMs;
      let step = steps.next();
      while (!step.done && clock.monotonicMs() < endMs) step = steps.next();
      if (step.done) done(this.adopt(step.value, loaded));
      else system.soon(slice);
    };
    slice();
  }

  private adopt(facts: LogFacts, { database, hasFailures }: Loaded): Fault {
    const { log } = this;
    // If the files mirror the replication stream, other nodes received the same commands and may have run them
    // successfully. A failed command then means that this node is missing writes.
    const lacksWrites = hasFailures && facts.exactPoint !== undefined;
    const worth = this.judge({ ...facts, lacksWrites });
    const { kind, reason, position } = worth;
    if (kind === "forgetful") return { lines: [`${reason}.`], damaged: "cluster" };
    log.isSuspect = lacksWrites || facts.change !== undefined;
    log.markers.onLoaded(worth, database, facts);
    log.positions?.owner.onLoaded(position);
    return undefined;
  }

  private *withSums(steps: Generator<void, LogFacts>): Generator<void, LogFacts> {
    yield* this.directory.completeSums();
    return yield* steps;
  }

  /**
   * Resumes appending to the loaded files. If an earlier write or sync failed, the files are rewritten instead, because
   * they may be complete only in the page cache.
   */
  private resume(totalBytes: number): Fault {
    const doubt = this.log.isLost ? "a write or sync has failed" : this.directory.settle();
    if (doubt === undefined) return this.open(totalBytes);
    this.node.log.warning(
      `The AOF file may not be completely on disk (${doubt}), so it is rewritten.`,
    );
    this.log.replaceLostFiles(totalBytes);
    return undefined;
  }

  /** Opens the last incremental file for writing. */
  private open(totalBytes: number): Fault {
    const { modules, node, directory } = this;
    const last = directory.manifest.increments.at(-1);
    if (last !== undefined) {
      const file = modules.appendFiles.openAppend(directory.pathOf(last), false);
      if (typeof file === "string") {
        return { lines: [`Can't open the append-only file ${last.name}: ${file}`] };
      }
      file.sum = directory.sumOf(last);
      node.log.notice(`Opening AOF incr file ${last.name} on server start`);
      this.log.beginLog(file, last.name, totalBytes - file.length);
      return undefined;
    }
    const next = directory.createIncrement();
    if (typeof next === "string") return { lines: [next] };
    const failure = directory.saveNow(withIncrement(directory.manifest, next.entry));
    if (failure !== undefined) {
      next.file.close();
      return { lines: [failure] };
    }
    node.log.notice(`Creating AOF incr file ${next.entry.name} on server start`);
    this.log.beginLog(next.file, next.entry.name, totalBytes);
    return undefined;
  }
}
