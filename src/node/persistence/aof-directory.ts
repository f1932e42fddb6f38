/** Manages the manifest and the files in the append-only directory, for `AppendOnly` and its helpers. */

import { attempt } from "../../base/attempt.ts";
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import { withChecksum } from "../../base/hashes/checksums.ts";
import { undoneDeletionsBytesMax } from "../../base/limits.ts";
import type { Logger } from "../../base/log.ts";
import { slipWarnings } from "../../base/text/typing-slips.ts";
import type { Configuration } from "../../config/configuration.ts";
import { itemsOf } from "../../persistence/check-markers.ts";
import type { StartFault } from "../../persistence/fault.ts";
import { FileSum, type StoredFile } from "../../persistence/file-sum.ts";
import type { LogFolder } from "../../persistence/log-facts.ts";
import {
  type AofFileEntry,
  type AofManifest,
  emptyManifest,
  formatManifest,
  manifestComment,
  manifestName,
  nextIncrement,
  numberedFiles,
  parseManifest,
  voidMarkerPath,
} from "../../persistence/manifest.ts";
import { findEmptiedFile, findUnlistedFile } from "../../persistence/missing-data.ts";
import type { AsideRank } from "../../replication/given-up.ts";
import type { AppendFile, AppendFiles } from "./append-files.ts";
import { checkCommand } from "./check-command.ts";
import type { SnapshotFiles, SnapshotSource } from "./files.ts";
import { type Deletion, deletionsIn } from "./undone-deletions.ts";

/**
 * Returns true if the append-only files carry checksums and also serve as a copy of the replication stream (see
 * `check-markers.ts`). This is the case in a site and in durable mode.
 */
export function hasCheckedLog(configuration: Configuration): boolean {
  const isInSite = configuration.get("cluster-bus-site") !== "";
  return configuration.get("cluster-enabled") && (isInSite || configuration.get("cluster-durable"));
}

/** Takes the writes that a node of a site rolls back. It is implemented in `src/io/files/set-aside.ts`. */
export interface WriteKeeper {
  hasRoomFor(bytes: number): boolean;
  keepWrites(why: string, bytes: number, commands: Iterable<Uint8Array>, rank: AsideRank): boolean;
}

/** The writes that a rollback gives up: those after the replication offset `from`. */
export interface LostWrites {
  readonly from: number;
  readonly rank: AsideRank;
}

const lacksWrites = "The primary lacks the last writes of this node";

/** Returns the commands between two positions of a file, or undefined if they exceed `undoneDeletionsBytesMax`. */
function shortCommands(source: SnapshotSource, start: number, end: number): string | undefined {
  let text = "";
  for (const item of itemsOf(source, start)) {
    if (item.kind !== "commands") continue;
    if (item.position >= end) break;
    text += latin1Text(item.bytes.subarray(0, end - item.position));
    if (text.length > undoneDeletionsBytesMax) return undefined;
  }
  return text;
}

/** The directory of the append-only file (`appenddirname`), and its manifest. */
export class AofDirectory {
  /** The manifest as it is on disk. */
  manifest: AofManifest = emptyManifest;
  private isRead = false;
  /** False while the files may have data that this process has never had, as after a start with `appendonly no`. */
  mayReplace = false;
  /** True unless `read` has found a manifest that lists files, or `keepUnlisted` has renamed those in the directory. */
  private mayHaveUnlisted = true;
  /** Queue of manifest saves. The first entry is in progress, and the others wait for it. */
  private readonly saves: (() => void)[] = [];
  /** The raw text of the manifest when it was last read from disk. */
  private text = "";
  /**
   * The running checksum of each file, keyed by its manifest entry. Rereading the manifest creates new entries, so a
   * reload never reuses the checksum of a file that has since been truncated.
   */
  private readonly sums = new WeakMap<AofFileEntry, FileSum>();
  private undone:
    | { readonly deletions: Deletion[]; readonly commands: Uint8Array; readonly rank: AsideRank }
    | undefined;
  private manifestSum = new FileSum();
  private seen: { manifest?: AofManifest; sizes: Map<string, number> } = { sizes: new Map() };

  constructor(
    private readonly configuration: Configuration,
    private readonly modules: {
      readonly appendFiles: AppendFiles;
      readonly files: SnapshotFiles;
      readonly log: Logger;
      readonly aside?: WriteKeeper | undefined;
      readonly keepUnloaded?: (() => string | undefined) | undefined;
    },
  ) {}

  get path(): string {
    return this.configuration.get("appenddirname");
  }

  get fileName(): string {
    return this.configuration.get("appendfilename");
  }

  private get manifestPath(): string {
    return `${this.path}/${manifestName(this.fileName)}`;
  }

  pathOf({ name }: Pick<AofFileEntry, "name">): string {
    return `${this.path}/${name}`;
  }

  get isEmpty(): boolean {
    return this.manifest.base === undefined && this.manifest.increments.length === 0;
  }

  /** True while the manifest is being replaced. */
  get isSaving(): boolean {
    return this.saves.length > 0;
  }

  private get keepsHistory(): boolean {
    return this.configuration.get("aof-disable-auto-gc");
  }

  /** Reads the manifest from disk. Once that has succeeded, later calls do nothing unless `again` is set. */
  read(again = false): StartFault | undefined {
    if (this.isRead && !again) return undefined;
    const source = this.modules.files.open(this.manifestPath);
    if (typeof source === "string") {
      const line = `Fatal error: can't open the AOF manifest file ${this.manifestPath} for reading: ${source}`;
      return { lines: [line] };
    }
    if (source === undefined) {
      this.manifest = emptyManifest;
      this.isRead = this.mayHaveUnlisted = true;
      return undefined;
    }
    const text = wholeText(source);
    const manifest = parseManifest(text);
    if ("reason" in manifest) {
      const { line } = manifest;
      const lines = [
        "*** FATAL AOF MANIFEST FILE ERROR ***",
        ...(line > 0
          ? [`Reading the manifest file, at line ${line}`, `>>> '${manifest.text}'`]
          : []),
        manifest.reason,
      ];
      return { lines, damaged: "aof" };
    }
    for (const line of slipWarnings(this.manifestPath, text)) this.modules.log.warning(line);
    this.adopt(manifest, text);
    this.text = text;
    this.isRead = true;
    this.mayHaveUnlisted = this.isEmpty;
    return undefined;
  }

  /**
   * Returns a fault if the directory has a log that no manifest lists. The server would otherwise start empty, or with
   * an older RDB file.
   */
  findLostManifest(): StartFault | undefined {
    const names = this.modules.appendFiles.list(this.path);
    if (typeof names === "string") return undefined;
    const { bases, increments } = numberedFiles(names, this.fileName);
    // A first start may be interrupted before it has an incremental file, and a first rewrite before it has a base.
    const [base] = bases;
    if (base === undefined || increments.length === 0) return undefined;
    const loss = `The AOF manifest file ${this.manifestPath} is missing or lists no files`;
    const advice = `Write a new manifest with: ${checkCommand(this.configuration, "--fix")}`;
    return { lines: [`${loss}, but ${base.name} has data. ${advice}`], damaged: "aof" };
  }

  /** Returns a fault if a listed file has been emptied, or if the manifest has lost a line. */
  findMissingData(): StartFault | undefined {
    const { configuration, manifest } = this;
    const { appendFiles } = this.modules;
    const sizeOf = (name: string): number => appendFiles.size(this.pathOf({ name }));
    // The manifest of a checked log has a checksum, which reveals a lost line.
    const names = hasCheckedLog(configuration) ? [] : appendFiles.list(this.path);
    const folder = { names: typeof names === "string" ? [] : names, appendFilename: this.fileName };
    const missing = findEmptiedFile(manifest, sizeOf) ?? findUnlistedFile(manifest, folder, sizeOf);
    if (missing === undefined) return undefined;
    const advice = `See the choices with: ${checkCommand(configuration)}`;
    return { lines: [`${missing.text}.`, advice], damaged: "aof" };
  }

  /**
   * Records in the manifest which files have commands, for `findMissingData`. A node with a checked log has a fuller
   * record in nodes.conf. A failure only leaves the next start without this check. A run without writes adds nothing,
   * because a cluster node recognizes restored files by their digest until it writes.
   */
  noteFilledFiles(hasWritten: boolean): void {
    if (hasCheckedLog(this.configuration) || this.isSaving) return;
    const recorded = this.manifest.filledNames ?? [];
    const filledNames = this.entries
      .filter((entry) => !entry.name.endsWith(".rdb") && this.usedBytes(entry) > 0)
      .map(({ name }) => name)
      .filter((name) => hasWritten || recorded.includes(name));
    // An operator may have replaced the files of the running server.
    if (!this.hasManifest(this.textOf(this.manifest))) return;
    if (filledNames.join() !== recorded.join()) this.saveNow({ ...this.manifest, filledNames });
  }

  /** Returns a fault if the files are marked as outdated. */
  findOutdatedFiles(): StartFault | undefined {
    if (!this.isVoid) return undefined;
    const lines = [
      "Cannot load the append only files: they lack later writes, and have not been rewritten since.",
      `Move ${this.path} away to load the RDB file instead, or remove ${this.voidPath} to load these files anyway.`,
    ];
    return { lines, damaged: "aof" };
  }

  private adopt(manifest: AofManifest, text: string): void {
    this.manifest = manifest;
    this.manifestSum = new FileSum(latin1(text));
  }

  /**
   * Returns the running checksum of a file. All cluster nodes maintain these checksums, because durable mode can be
   * turned on at runtime.
   */
  sumOf(entry: AofFileEntry): FileSum | undefined {
    if (this.configuration.get("cluster-enabled") && !this.sums.has(entry))
      this.sums.set(entry, new FileSum());
    return this.sums.get(entry);
  }

  /**
   * Extends each file's checksum over the bytes that the loader did not read. Must run after a load. Yields between
   * chunks.
   */
  *completeSums(): Generator<void, void> {
    for (const entry of this.entries) {
      const source = this.open(entry.name);
      if (source === undefined) continue;
      yield* this.sumOf(entry)?.complete(source) ?? [];
      source.close();
    }
  }

  /**
   * The files that a restart would read, with their checksums. Undefined while the manifest is being replaced, or if a
   * checksum is unknown.
   */
  get storedFiles(): StoredFile[] | undefined {
    if (this.isSaving) return undefined;
    const files: StoredFile[] = [{ kind: "log", path: this.manifestPath, sum: this.manifestSum }];
    for (const entry of this.entries) {
      const sum = this.sums.get(entry);
      if (sum === undefined) return undefined;
      files.push({ kind: "log", path: this.pathOf(entry), sum });
    }
    return files;
  }

  /** The manifest and files as `read` found them, in the form that `readLogFacts` takes. */
  get folder(): LogFolder {
    const { manifest, text } = this;
    const voidName = this.isVoid ? this.voidPath : undefined;
    return { manifest, manifestText: text, voidName, open: ({ name }) => this.open(name) };
  }

  open(name: string): SnapshotSource | undefined {
    const source = this.modules.files.open(this.pathOf({ name }));
    return typeof source === "object" ? source : undefined;
  }

  /**
   * Moves an old-style single append-only file (from before Redis 7) into the directory, where it becomes the base
   * file.
   */
  upgrade(): StartFault | undefined {
    const { manifest, fileName, modules, path } = this;
    const { appendFiles, log } = modules;
    const moved = `${path}/${fileName}`;
    if (!appendFiles.exists(fileName)) return undefined;
    // A previous upgrade may have been interrupted after writing the manifest but before moving the file.
    const hasBegun =
      manifest.increments.length === 0 &&
      manifest.base?.name === fileName &&
      !appendFiles.exists(moved);
    if (!hasBegun && !this.isEmpty) return undefined;
    const next: AofManifest = { ...emptyManifest, base: { name: fileName, sequence: 1 } };
    const failure =
      appendFiles.makeDirectory(path) ?? this.saveNow(next) ?? appendFiles.rename(fileName, moved);
    if (failure !== undefined) {
      return {
        lines: [`Error trying to move the old AOF file ${fileName} into dir ${path}: ${failure}`],
      };
    }
    log.notice(
      `Successfully migrated an old-style AOF file (${fileName}) into the AOF directory (${path}).`,
    );
    return undefined;
  }

  private textOf(manifest: AofManifest): string {
    return hasCheckedLog(this.configuration)
      ? withChecksum(formatManifest({ ...manifest, filledNames: undefined }), manifestComment)
      : formatManifest({ ...manifest, baseBytes: undefined });
  }

  /** Replaces the manifest. Blocks. Returns the reason if that fails. */
  saveNow(manifest: AofManifest): string | undefined {
    const text = this.textOf(manifest);
    const failure = this.modules.appendFiles.replaceNow(this.manifestPath, text);
    if (failure === undefined || this.hasManifest(text)) this.adopt(manifest, text);
    return failure && `Can't write the AOF manifest file: ${failure}`;
  }

  /**
   * Returns true if the manifest file contains this text. After a failed save, that means that only the directory sync
   * failed. A power failure could then leave either the old or the new manifest, so the files listed in both must be
   * kept and their names must not be reused.
   */
  private hasManifest(text: string): boolean {
    return this.storedText() === text;
  }

  /** Returns the text of the manifest file, or undefined if it is missing or cannot be read. */
  private storedText(): string | undefined {
    const source = this.modules.files.open(this.manifestPath);
    return typeof source === "object" ? attempt(() => wholeText(source)) : undefined;
  }

  /**
   * Replaces the manifest with `change(manifest)` without blocking, then deletes the obsolete files that it lists as
   * history. `done` receives the reason if the save fails.
   */
  save(
    change: (manifest: AofManifest) => AofManifest,
    done: (failure: string | undefined) => void,
  ): void {
    this.saves.push(() =>
      this.store(change(this.manifest), (failure) => {
        done(failure === undefined ? undefined : `Can't write the AOF manifest file: ${failure}`);
        // Dequeue this save only after `done` has run. If `done` starts another save, that one must be queued and
        // started from here.
        this.saves.shift();
        this.saves[0]?.();
      }),
    );
    if (this.saves.length === 1) this.saves[0]?.();
  }

  private store(changed: AofManifest, done: (failure: string | undefined) => void): void {
    const { keepsHistory } = this;
    const tidy = { ...changed, history: [] };
    // If the manifest has no incremental file, an unlisted one counts as a lost line. So the obsolete files must then
    // stay listed until they are deleted.
    const needsTwoSteps =
      !keepsHistory && changed.increments.length === 0 && changed.history.length > 0;
    const manifest = keepsHistory || needsTwoSteps ? changed : tidy;
    const text = this.textOf(manifest);
    this.modules.appendFiles.replace(this.manifestPath, text, (failure) => {
      if (failure !== undefined) {
        if (this.hasManifest(text)) this.adopt(changed, text);
        done(failure);
        return;
      }
      this.adopt(manifest, text);
      if (!keepsHistory) this.remove(changed.history, "history");
      // The first manifest is valid, too, so a failure of the second step does no harm.
      if (needsTwoSteps) this.store(tidy, () => done(undefined));
      else done(undefined);
    });
  }

  /** Calls the action when no `save` is running any more. */
  whenSaved(action: () => void): void {
    if (this.isSaving) this.save((manifest) => manifest, action);
    else action();
  }

  /**
   * In a site, sets aside the commands of an incremental file from position `start` onward. The file is about to be
   * truncated at `cut`. If the commands only delete, they wait in memory for `judgeDeletions`. Returns false if the
   * file must stay as it is. A full synchronization then sets it aside as a whole, which needs no room.
   */
  keepEnd(name: string, cut: number, start: number, rank: AsideRank): boolean {
    const { aside } = this.modules;
    if (aside === undefined) return true;
    const source = this.open(name);
    if (source === undefined) return false;
    const bytes = source.length - start;
    const returning = shortCommands(source, cut, start);
    const lost = shortCommands(source, start, source.length);
    const deletions = returning !== undefined && lost !== undefined && deletionsIn(returning, lost);
    let isKept = true;
    if (deletions && aside.hasRoomFor(bytes))
      this.undone = { deletions, commands: latin1(lost), rank };
    else {
      const commands = itemsOf(source, start).flatMap((item) =>
        item.kind === "commands" ? [item.bytes] : [],
      );
      isKept = aside.keepWrites(lacksWrites, bytes, commands, rank);
    }
    source.close();
    return isKept;
  }

  /** Sets aside the deletions that `keepEnd` has held back, unless they have only removed what has expired anyway. */
  judgeDeletions(haveExpired: (deletions: readonly Deletion[]) => boolean): void {
    const { undone, modules } = this;
    if (undone === undefined) return;
    this.undone = undefined;
    if (haveExpired(undone.deletions))
      modules.log.notice(
        "The rollback has undone only the deletion of expired data. No write is lost.",
      );
    else
      modules.aside?.keepWrites(
        lacksWrites,
        undone.commands.length,
        [undone.commands],
        undone.rank,
      );
  }

  /** Truncates an incremental file to `length` and appends `line`. On failure, logs the reason and returns false. */
  replaceEnd(name: string, length: number, line: Uint8Array): boolean {
    const { appendFiles, log, aside } = this.modules;
    const kept = aside ? undefined : `${this.path}/${this.fileName}.cut-off`;
    const failure = appendFiles.replaceEnd(this.pathOf({ name }), length, line, kept);
    if (failure !== undefined)
      log.warning(`Cannot truncate the append-only file ${name}: ${failure}`);
    else if (kept === undefined) log.notice(`Truncated ${name} at byte ${length}.`);
    else
      log.notice(
        `Truncated ${name} at byte ${length}. The removed part was saved as ${kept}, if there was enough disk space.`,
      );
    return failure === undefined;
  }

  private get lostPath(): string {
    return `${this.path}/${this.fileName}.lost`;
  }

  /**
   * Syncs the loaded files to disk, because a killed process or a freshly copied backup may have left them only in the
   * page cache. Returns a reason if it is not safe to keep appending to them.
   */
  settle(): string | undefined {
    const { appendFiles } = this.modules;
    if (appendFiles.exists(this.lostPath)) return "a write or sync failed before the restart";
    const failure = appendFiles.syncAll(this.paths);
    if (failure !== undefined) return failure;
    // Linux reports a failed sync only once. A process that is killed during that sync cannot leave the marker file.
    const incomplete = this.manifest.increments.find(
      (entry) => !appendFiles.isEndOnDisk(this.pathOf(entry)),
    );
    return incomplete && `the end of ${incomplete.name} cannot be read back from the disk`;
  }

  /** The paths of the files that a restart would read, including the manifest. */
  private get paths(): readonly string[] {
    return [this.manifestPath, ...this.entries.map((entry) => this.pathOf(entry))];
  }

  private get entries(): readonly AofFileEntry[] {
    const { base, increments } = this.manifest;
    return base === undefined ? increments : [base, ...increments];
  }

  /**
   * Records the file sizes that `hasAllFiles` compares against. For a new base file, `baseBytes` gives the length that
   * was written, because the file may already have been truncated on disk.
   */
  noteSizes(baseBytes?: number): void {
    const sizes = new Map(this.entries.map((entry) => [this.pathOf(entry), this.usedBytes(entry)]));
    sizes.set(this.manifestPath, this.modules.appendFiles.size(this.manifestPath));
    const { base } = this.manifest;
    if (base !== undefined && baseBytes !== undefined) sizes.set(this.pathOf(base), baseBytes);
    this.seen = { manifest: this.manifest, sizes };
  }

  /** Returns the size of a file without its reserved space, which this node may remove at any time. */
  private usedBytes(entry: AofFileEntry): number {
    const size = this.modules.appendFiles.size(this.pathOf(entry));
    const sum = this.sums.get(entry);
    return sum?.reservedEnd ? Math.min(size, sum.length) : size;
  }

  /** Returns false if a file is missing, or has shrunk since its size was noted. */
  hasAllFiles(): boolean {
    if (this.isSaving) return true;
    const { seen } = this;
    const before = seen.sizes;
    if (seen.manifest !== this.manifest) before.delete(this.manifestPath);
    this.noteSizes();
    const hasAll = [...this.seen.sizes].every(
      ([path, size]) => size >= Math.max(0, before.get(path) ?? 0),
    );
    // The next caller must get the same answer.
    if (!hasAll) this.seen = seen;
    return hasAll;
  }

  private get voidPath(): string {
    return voidMarkerPath(this.path);
  }

  get hasManifestFile(): boolean {
    return this.modules.appendFiles.exists(this.manifestPath);
  }

  get isVoid(): boolean {
    return this.modules.appendFiles.exists(this.voidPath);
  }

  /**
   * Creates the `.void` marker file, which tells the next startup that the files may be missing acknowledged writes.
   */
  markVoid(): void {
    const { appendFiles, log } = this.modules;
    const failure = appendFiles.replaceNow(this.voidPath, "");
    if (failure !== undefined) log.warning(`Cannot write ${this.voidPath}: ${failure}`);
  }

  overwritesInPlace(): boolean {
    return this.modules.appendFiles.overwritesInPlace(this.path);
  }

  room(): number {
    return this.modules.appendFiles.room(this.path);
  }

  get isFreeing(): boolean {
    return this.modules.appendFiles.isFreeing();
  }

  /**
   * Creates the `.lost` marker file, which tells the next process not to append to these files. The marker need not be
   * synced: after a reboot, the files are read from the disk instead of the page cache.
   */
  markLost(): void {
    const file = this.modules.appendFiles.openAppend(this.lostPath, false);
    if (typeof file !== "string") file.close();
  }

  /** Removes the marker files of `markLost` and `markVoid`. Called once new append-only files are safely on disk. */
  unmark(): void {
    const { appendFiles, log } = this.modules;
    appendFiles.remove(this.lostPath);
    if (!this.isVoid) return;
    appendFiles.remove(this.voidPath);
    // `syncAll` also syncs the parent directory, which makes the deletion durable. If the marker reappeared after a
    // power failure, the shard would lose this node as a valid copy.
    const failure = this.isVoid
      ? "the file still exists after the attempt to delete it"
      : appendFiles.syncAll([this.path]);
    if (failure !== undefined) log.warning(`Cannot remove ${this.voidPath}: ${failure}`);
  }

  /** Prepares the directory for new files. Returns the reason if that fails. */
  make(): string | undefined {
    const failure = this.modules.appendFiles.makeDirectory(this.path);
    if (failure !== undefined)
      return `Can't open or create append-only dir ${this.path}: ${failure}`;
    if (!this.mayReplace && !this.isEmpty && !hasCheckedLog(this.configuration)) {
      const unkept = this.modules.keepUnloaded?.();
      if (unkept !== undefined) return unkept;
    }
    this.mayReplace = true;
    return this.mayHaveUnlisted ? this.keepUnlisted() : undefined;
  }

  /**
   * Renames the files that were found without a manifest, because new files would overwrite them sooner or later. If
   * their manifest was lost, as in an incomplete copy of a backup, they may be the only copy of the data.
   */
  private keepUnlisted(): string | undefined {
    const { appendFiles, log } = this.modules;
    const names = appendFiles.list(this.path);
    if (typeof names === "string") return `Can't read the append-only dir ${this.path}: ${names}`;
    const { bases, increments } = numberedFiles(names, this.fileName);
    for (const { name } of [...bases, ...increments]) {
      const path = this.pathOf({ name });
      if (appendFiles.size(path) === 0) continue;
      let kept = `${path}.unlisted`;
      for (let number = 2; appendFiles.exists(kept); number++) kept = `${path}.unlisted-${number}`;
      const failure = appendFiles.rename(path, kept);
      if (failure !== undefined) return `Can't rename ${path}: ${failure}`;
      log.warning(`${path} is not listed in a manifest and was not loaded. It is kept as ${kept}.`);
    }
    this.mayHaveUnlisted = false;
    return undefined;
  }

  /** Creates the next incremental file, without adding it to the manifest. Returns the reason if that fails. */
  createIncrement(): { readonly entry: AofFileEntry; readonly file: AppendFile } | string {
    const failure = this.make();
    if (failure !== undefined) return failure;
    const entry = nextIncrement(this.manifest, this.fileName);
    const file = this.modules.appendFiles.openAppend(this.pathOf(entry), true);
    if (typeof file === "string") return `Can't open the append-only file ${entry.name}: ${file}`;
    file.sum = this.sumOf(entry);
    return { entry, file };
  }

  /**
   * Synchronously deletes the obsolete files that were kept while `aof-disable-auto-gc` was on. If a `save` is in
   * progress, the deletion is left to the next save.
   */
  deleteHistory(): void {
    const { manifest } = this;
    if (manifest.history.length === 0 || this.keepsHistory || this.isSaving) return;
    if (this.saveNow({ ...manifest, history: [] }) === undefined)
      this.remove(manifest.history, "history");
  }

  /** Deletes files that the manifest no longer lists. `kind` is used only in the log message. */
  remove(entries: readonly AofFileEntry[], kind: "history" | "temp incr aof"): void {
    const { appendFiles, log } = this.modules;
    for (const entry of entries) {
      // After a rewrite with `appendonly no`, the numbering of incremental files restarts, so this name may be in use
      // again.
      if (this.manifest.increments.some(({ name }) => name === entry.name)) continue;
      log.notice(`Removing the ${kind} file ${entry.name} in the background`);
      appendFiles.remove(this.pathOf(entry));
    }
  }

  /**
   * Deletes the base file of a failed rewrite, which would take the room of the next attempt. The file stays unless the
   * manifest on disk is known not to name it. No save that is still running may name it.
   */
  removeUnlisted(base: AofFileEntry): void {
    const source = this.modules.files.open(this.manifestPath);
    if (typeof source === "string") return;
    const stored = source ? attempt(() => parseManifest(wholeText(source))) : emptyManifest;
    if (stored === undefined || "reason" in stored) return;
    // The history in memory includes the files of a manifest that a power failure could bring back.
    const listed = [stored.base, this.manifest.base, ...this.manifest.history];
    if (listed.every((entry) => entry?.name !== base.name))
      this.modules.appendFiles.remove(this.pathOf(base));
  }
}

function wholeText(source: SnapshotSource): string {
  try {
    return latin1Text(source.read(0, source.length));
  } finally {
    source.close();
  }
}
