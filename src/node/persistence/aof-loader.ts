/** Loads the files that the manifest lists, and repairs a torn tail. Used by `AofStart`. */
import { startLoadSliceMs } from "../../base/limits.ts";
import { beginsWithRdb } from "../../persistence/aof-scan.ts";
import { isTorn } from "../../persistence/aof-tail.ts";
import type { StartFault } from "../../persistence/fault.ts";
import type { FileSum } from "../../persistence/file-sum.ts";
import {
  findLogEnd,
  findStrayFiller,
  type LogEnd,
  refill,
  type StrayFiller,
} from "../../persistence/log-end.ts";
import type { AofFileEntry, AofManifest } from "../../persistence/manifest.ts";
import {
  changeText,
  findChange,
  PassingCheck,
  plainPattern,
} from "../../persistence/position-sums.ts";
import { commandWithHole } from "../../persistence/unverified-end.ts";
import type { NodeModules } from "../modules.ts";
import { hasCheckedLog } from "./aof-directory.ts";
import { type OpenReplay, type ReplayOutcome, refusalCause } from "./aof-replay.ts";
import type { AppendFiles } from "./append-files.ts";
import { checkCommand } from "./check-command.ts";
import type { SnapshotFiles, SnapshotSource } from "./files.ts";
import type { DatasetLoader, LoadProgress } from "./loader.ts";

export type AofLoadOutcome =
  | {
      readonly ok: true;
      readonly baseBytes: number;
      /** Memory in use after the base file was loaded, in bytes. */
      readonly baseMemory: number;
      readonly totalBytes: number;
      /** The database that is selected at the end of the last file. */
      readonly database: number;
      /** True if some commands failed during the replay, so the data in memory may not match the files. */
      readonly hasFailures: boolean;
    }
  /** Loading failed, and the process must exit. */
  | { readonly ok: false; readonly fault: StartFault };

interface LoadedFile {
  readonly name: string;
  readonly path: string;
  readonly bytes: number;
  readonly isBase: boolean;
  readonly sum: FileSum | undefined;
  readonly startedMs: number;
  /** Set for the incremental files of a server whose log has no check markers. */
  readonly check?: PassingCheck;
}

function withCheck(source: SnapshotSource, check: PassingCheck): SnapshotSource {
  return {
    length: source.length,
    read(position, max) {
      const bytes = source.read(position, max);
      check.add(bytes, position);
      return bytes;
    },
    close: () => source.close(),
  };
}

function keptPath(file: LoadedFile, offset: number): string {
  return `${file.path}.cut-at-${offset}`;
}

function keptText(file: LoadedFile, offset: number): string {
  return `and are kept in ${keptPath(file, offset)} if the disk had room`;
}

/**
 * Loads the append-only files at startup: first the base file, then the incremental files in order. After a power
 * failure, the last file may end in the middle of a command. That incomplete tail is truncated and saved in a separate
 * file.
 */
export class AofLoader {
  private totalBytes = 0;
  private loadedBytes = 0;
  private startedMs = 0;
  private remaining: LoadedFile[] = [];
  private baseBytes = 0;
  private baseMemory = 0;
  private database = 0;
  private hasFailures = false;
  private isStarting = false;
  private nextIsDue = false;

  constructor(
    private readonly node: NodeModules,
    private readonly modules: {
      readonly appendFiles: AppendFiles;
      readonly files: SnapshotFiles;
      readonly loader: DatasetLoader;
      readonly openReplay: OpenReplay;
      readonly sumOf: (entry: AofFileEntry) => FileSum | undefined;
      /** Whatever follows this length of the last file was not written by this server. */
      readonly stoppedBytes?: number | undefined;
    },
    private readonly onLoaded: (outcome: AofLoadOutcome) => void,
  ) {}

  get progress(): LoadProgress {
    const { startedMs, totalBytes, modules } = this;
    const base = modules.loader.loading ? modules.loader.progress : undefined;
    const loadedBytes = this.loadedBytes + (base?.loadedBytes ?? 0);
    return { startedMs, totalBytes, loadedBytes, memoryAtSave: base?.memoryAtSave ?? 0 };
  }

  /** Starts loading the files that the manifest lists, which are located in `directory`. */
  load(manifest: AofManifest, directory: string): void {
    const { clock } = this.node;
    this.startedMs = clock.nowMs();
    const base = manifest.base === undefined ? [] : [manifest.base];
    for (const entry of [...base, ...manifest.increments]) {
      const file = this.describe(entry, directory, entry === manifest.base);
      if ("lines" in file) {
        this.fail(file);
        return;
      }
      this.remaining.push(file);
      this.totalBytes += file.bytes;
    }
    this.loadNext();
  }

  private describe(
    entry: AofFileEntry,
    directory: string,
    isBase: boolean,
  ): LoadedFile | StartFault {
    const { name } = entry;
    const path = `${directory}/${name}`;
    const source = this.modules.files.open(path);
    if (source === undefined) {
      const line = `The append log file ${name} doesn't exist: No such file or directory`;
      return { lines: [line], damaged: "aof" };
    }
    if (typeof source === "string") {
      return {
        lines: [`Fatal error: can't open the append log file ${name} for reading: ${source}`],
      };
    }
    const bytes = source.length;
    source.close();
    if (isBase) this.baseBytes = bytes;
    return { name, path, bytes, isBase, sum: this.modules.sumOf(entry), startedMs: 0 };
  }

  /**
   * Starts loading the next file. A small file finishes synchronously and calls this method again, so a loop is used to
   * avoid deep recursion when there are many files.
   */
  private loadNext(): void {
    this.nextIsDue = true;
    if (this.isStarting) return;
    this.isStarting = true;
    while (this.nextIsDue) {
      this.nextIsDue = false;
      this.startNext();
    }
    this.isStarting = false;
  }

  private startNext(): void {
    const next = this.remaining.shift();
    if (next === undefined) {
      const { baseBytes, baseMemory, totalBytes, database, hasFailures } = this;
      this.onLoaded({ ok: true, baseBytes, baseMemory, totalBytes, database, hasFailures });
      return;
    }
    const file = { ...next, startedMs: this.node.clock.monotonicMs() };
    if (file.bytes === 0) {
      this.loadNext();
      return;
    }
    const source = this.modules.files.open(file.path);
    if (source === undefined || typeof source === "string") {
      this.fail({
        lines: [`Fatal error: can't open the append log file ${file.name} for reading`],
      });
      return;
    }
    const end = this.isAtLastFile ? findLogEnd(source) : undefined;
    if (end !== undefined) {
      const fault = this.removeReserved(file, source, end);
      source.close();
      if (fault === undefined) this.loadShortened(file, end.length);
      else this.fail(fault);
      return;
    }
    this.inSlices(findStrayFiller(source), (stray) => this.onFillerChecked(file, source, stray));
  }

  /** Runs the steps with pauses for other work, and passes on their result. */
  private inSlices<Result>(steps: Generator<void, Result>, done: (result: Result) => void): void {
    const { clock, system } = this.node;
    const endMs = clock.monotonicMs() + startLoadSliceMs;
    let step = steps.next();
    while (!step.done && clock.monotonicMs() < endMs) step = steps.next();
    if (step.done) done(step.value);
    else system.soon(() => this.inSlices(steps, done));
  }

  private onFillerChecked(file: LoadedFile, source: SnapshotSource, stray?: StrayFiller): void {
    if (stray !== undefined) {
      source.close();
      const lines = [`The append only file ${file.name} ${stray.text}.`];
      this.fail({ lines, damaged: this.isAtLastFile && !stray.isContinued ? "aof-end" : "aof" });
      return;
    }
    source.sum = file.sum;
    if (beginsWithRdb(source.read(0, 6))) this.loadSnapshot(file, source);
    else this.loadCommands(file, source);
  }

  /** Truncates a file that a crash has left with reserved space to the end of its log. */
  private removeReserved(
    file: LoadedFile,
    source: SnapshotSource,
    { length, isTorn }: LogEnd,
  ): StartFault | undefined {
    if (isTorn) {
      const fault = this.cut(file, length, refill(source, length));
      if (fault !== undefined) return fault;
      this.node.log.warning(
        `The last sync of the append only file ${file.name} did not complete, probably because of a power cut. ` +
          `The incomplete writes after offset ${length} were removed, ${keptText(file, length)}.`,
      );
      return undefined;
    }
    const failure = this.modules.appendFiles.replaceEnd(file.path, length, new Uint8Array());
    if (failure !== undefined)
      return { lines: [`Error truncating the AOF file ${file.name}: ${failure}`] };
    this.node.log.notice(`Removed the reserved space of ${file.name} after offset ${length}.`);
    this.totalBytes -= file.bytes - length;
    return undefined;
  }

  private loadShortened(file: LoadedFile, bytes: number): void {
    this.remaining.unshift({ ...file, bytes });
    this.loadNext();
  }

  /** True if all files after the one being loaded are empty. */
  private get isAtLastFile(): boolean {
    return this.remaining.every(({ bytes }) => bytes === 0);
  }

  /**
   * Replays a file of commands. If an interrupted sync left zeroed pages in it, the file is first truncated at the
   * affected write. Otherwise this node could serve the corrupt value, or appear to be ahead of other nodes because of
   * it.
   */
  private loadCommands(file: LoadedFile, source: SnapshotSource): void {
    const { configuration, log } = this.node;
    if (!file.isBase && !hasCheckedLog(configuration)) {
      this.inSlices(PassingCheck.of(source), (check) =>
        this.replay({ ...file, check }, withCheck(source, check), 0),
      );
      return;
    }
    const mayHaveHole = this.isAtLastFile && hasCheckedLog(configuration);
    const offset = mayHaveHole ? commandWithHole(source) : undefined;
    if (offset === undefined) {
      this.replay(file, source, 0);
      return;
    }
    source.close();
    log.warning(
      `The append only file ${file.name} has a page of zeros after its last checksum, ` +
        `in the write at offset ${offset}. The last sync to disk did not complete, probably because of a power cut.`,
    );
    const fault = this.cut(file, offset);
    if (fault !== undefined) {
      this.fail(fault);
      return;
    }
    log.warning(`The damaged write and all later ones were removed, ${keptText(file, offset)}.`);
    this.loadShortened(file, offset);
  }

  /**
   * Loads a file that begins in RDB format. In files written by old Redis versions, commands follow the RDB preamble.
   */
  private loadSnapshot(file: LoadedFile, source: SnapshotSource): void {
    const { log } = this.node;
    log.notice("Reading RDB base file on AOF loading...");
    this.modules.loader.load(
      source,
      () => undefined,
      (outcome) => {
        if (!outcome.ok) {
          const lines = [
            `Internal error in RDB reading -> ${outcome.detail}`,
            `Error reading the RDB base file ${file.name}, AOF loading aborted`,
          ];
          this.fail({ lines, damaged: outcome.reason === "memory" ? undefined : "aof" });
          return;
        }
        this.loadedBytes += outcome.bytes;
        if (outcome.bytes === file.bytes) {
          this.noteLoaded(file);
          this.loadNext();
          return;
        }
        log.notice("Reading the remaining AOF tail...");
        const rest = this.modules.files.open(file.path);
        if (rest === undefined || typeof rest === "string") {
          this.fail({
            lines: [`Fatal error: can't open the append log file ${file.name} for reading`],
          });
        } else this.replay(file, rest, outcome.bytes);
      },
      { firstSliceMs: startLoadSliceMs, keepExpired: true },
    );
  }

  private replay(file: LoadedFile, source: SnapshotSource, start: number): void {
    const replay = this.modules.openReplay(source, start, {
      onProgress: (bytes) => {
        this.loadedBytes += bytes;
      },
      done: (outcome) => this.onReplayed(file, outcome),
    });
    if (replay === undefined)
      this.fail({ lines: ["Out of memory while loading the append only file"] });
    else replay.run();
  }

  private onReplayed(file: LoadedFile, outcome: ReplayOutcome): void {
    const { log } = this.node;
    if (outcome.end === "refused") {
      const name = outcome.unknownCommand;
      const hint = log.hidesUserData
        ? " (to see the whole error, set 'hide-user-data-from-log no')"
        : "";
      const lines = [
        "The data would be incomplete. Run BGREWRITEAOF with the version and configuration that wrote the file. " +
          "If that version cannot load it either, the file is damaged: restore a backup.",
        name === undefined
          ? `This server cannot run a command of the append only file ${file.name}: ` +
            `${log.hidesUserData ? refusalCause(outcome.error) : outcome.error}${hint}`
          : `Unknown command '${name}' reading the append only file ${file.name}`,
      ];
      this.fail({ lines, damaged: name === undefined ? undefined : "aof" });
      return;
    }
    if (outcome.failures > 0) {
      this.hasFailures = true;
      log.warning(
        `${outcome.failures} commands of the append only file ${file.name} failed. ` +
          `The first error: ${log.userData(outcome.error)}`,
      );
      if (this.node.configuration.get("propagation-error-behavior") === "panic") {
        this.fail({
          lines: ["The data would be incomplete, and 'propagation-error-behavior panic' is set."],
        });
        return;
      }
    }
    const unrepaired = outcome.end === "complete" ? undefined : this.repair(file, outcome);
    const fault = unrepaired ?? this.findChangedBytes(file);
    if (fault !== undefined) {
      this.fail(fault);
      return;
    }
    this.database = outcome.database;
    this.noteLoaded(file);
    this.loadNext();
  }

  /** Returns a fault if a replayed file differs from its checksums. An intact file is not read again. */
  private findChangedBytes({ name, path, check }: LoadedFile): StartFault | undefined {
    if (check === undefined || check.isConfirmed) return undefined;
    // The checksum that failed may have been in a tail that was cut off.
    const source = this.modules.files.open(path);
    if (typeof source !== "object")
      return { lines: [`Fatal error: can't open the append log file ${name} for reading`] };
    const span = findChange(source, plainPattern);
    source.close();
    if (span === undefined) return undefined;
    const lines = [
      `${changeText(name, span)}, so it cannot be loaded.`,
      `Restore a backup, or see the other choices with: ${checkCommand(this.node.configuration)}`,
    ];
    return { lines, damaged: "aof" };
  }

  /** Truncates the damaged tail of a file. Returns a fault if truncation is not allowed or fails. */
  private repair(file: LoadedFile, outcome: ReplayOutcome): StartFault | undefined {
    const { configuration, log } = this.node;
    const { offset } = outcome;
    const cutBytes = file.bytes - offset;
    const place = `${file.name}, at offset ${offset}`;
    if (!this.isAtLastFile) {
      const lines = [
        `The append only file ${place}, has an incomplete or invalid command.`,
        "Fatal error: the truncated file is not the last file",
      ];
      return { lines, damaged: "aof" };
    }
    const isDamaged = offset !== this.modules.stoppedBytes && !this.hasTornEnd(file, offset);
    // Never truncate at corruption in durable mode: this node may have acknowledged the writes that follow it.
    const mayCut =
      !configuration.get("cluster-durable") &&
      cutBytes <= configuration.get("aof-load-corrupt-tail-max-size");
    if (isDamaged && !mayCut) {
      const lines = [
        `The append only file ${place}, is damaged: ${cutBytes} bytes follow the last valid command.`,
        `Bad file format reading the append only file ${file.name}: make a backup of your AOF file, ` +
          `then use ${checkCommand(configuration, "--fix")}`,
      ];
      return { lines, damaged: "aof-end" };
    }
    const fault = this.cut(file, offset);
    if (fault !== undefined) return fault;
    const last = outcome.lastCommand === "NULL" ? "none" : `'${outcome.lastCommand}'`;
    log.warning(
      `The append only file ${file.name} ended with ${cutBytes} bytes of an incomplete command or transaction, as ` +
        `after a power failure. They were removed, ${keptText(file, offset)}. ` +
        `The last whole command (${last}) ends at offset ${offset}.`,
    );
    return undefined;
  }

  private cut(
    file: LoadedFile,
    offset: number,
    filler?: Iterable<Uint8Array>,
  ): StartFault | undefined {
    const cutBytes = file.bytes - offset;
    if (!this.node.configuration.get("aof-load-truncated")) {
      const lines = [
        `The append only file ${file.name}, at offset ${offset}, has an incomplete command of ${cutBytes} bytes.`,
        `Unexpected end of file reading the append only file ${file.name}. ` +
          "Set the 'aof-load-truncated' configuration option to yes and restart the server. " +
          `Or make a backup of your AOF file, then use ${checkCommand(this.node.configuration, "--fix")}`,
      ];
      return { lines, damaged: "aof-end" };
    }
    const failure = this.modules.appendFiles.cut(file.path, offset, keptPath(file, offset), filler);
    if (failure !== undefined) {
      return { lines: [`Error truncating the AOF file ${file.name}: ${failure}`] };
    }
    this.totalBytes -= cutBytes;
    return undefined;
  }

  private hasTornEnd(file: LoadedFile, offset: number): boolean {
    const source = this.modules.files.open(file.path);
    if (source === undefined || typeof source === "string") return false;
    const isOk = isTorn(source, offset);
    source.close();
    return isOk;
  }

  private noteLoaded(file: LoadedFile): void {
    // `engine.usedMemory` could be stale here, because it reflects the state after the last command.
    if (file.isBase) this.baseMemory = this.node.engine.memoryBesideReplies;
    const seconds = (this.node.clock.monotonicMs() - file.startedMs) / 1000;
    const kind = file.isBase ? "base" : "incr";
    this.node.log.notice(`DB loaded from ${kind} file ${file.name}: ${seconds.toFixed(3)} seconds`);
  }

  private fail(fault: StartFault): void {
    this.remaining = [];
    this.onLoaded({ ok: false, fault });
  }
}
