/** The files of a simulated machine. A sync takes time, and a loss of power tears off what was not synced. */
import { latin1, latin1Text } from "../../src/base/bytes/bytes.ts";
import type { Prng } from "../../src/base/prng.ts";
import type { AppendFile, AppendFiles } from "../../src/node/persistence/append-files.ts";
import type {
  SnapshotFile,
  SnapshotFiles,
  SnapshotSource,
} from "../../src/node/persistence/files.ts";

const sectorBytes = 512;

type Done = (failure: string | undefined) => void;
/** Runs an action after the time that the disk needs, unless the process ends before. */
type Later = (action: () => void) => void;

class File implements AppendFile, SnapshotSource {
  readonly lacksRoom = false;
  /** The end of `text` that the running process uses as reserved space. */
  reservedBytes = 0;
  /** The content at the start of the last completed sync. */
  syncedText: string;
  syncedBytes: number;
  modifiedMs: number;

  constructor(
    public text: string,
    private readonly later: Later,
    private readonly nowMs: () => number,
  ) {
    this.modifiedMs = nowMs();
    this.syncedBytes = text.length;
    this.syncedText = text;
  }

  get length(): number {
    return this.text.length - this.reservedBytes;
  }

  read(position: number, max: number): Uint8Array {
    return latin1(this.text.slice(position, position + max));
  }

  isInPlace(): boolean {
    return true;
  }

  append(bytes: Uint8Array): undefined {
    if (this.reservedBytes === 0) this.text += latin1Text(bytes);
    else {
      const { text, length } = this;
      this.reservedBytes = Math.max(0, this.reservedBytes - bytes.length);
      const rest = this.reservedBytes > 0 ? `#${text.slice(length + bytes.length + 1)}` : "";
      this.text = text.slice(0, length) + latin1Text(bytes) + rest;
    }
    this.modifiedMs = this.nowMs();
  }

  /** Takes only a few sectors, which keeps the simulation fast, and lets writes run past the space. */
  reserve(filler: Uint8Array): boolean {
    if (this.reservedBytes > 2 * sectorBytes) return true;
    const count = 4 * sectorBytes - (this.text.length % sectorBytes);
    this.text += latin1Text(filler.subarray(0, count));
    this.reservedBytes += count;
    return true;
  }

  trim(): void {
    this.text = this.text.slice(0, this.length);
    this.reservedBytes = 0;
  }

  syncNow(): undefined {
    this.syncedBytes = this.length;
    this.syncedText = this.text;
  }

  sync(done: Done): void {
    const { length, text } = this;
    this.later(() => {
      if (length >= this.syncedBytes) this.syncedText = text;
      this.syncedBytes = Math.max(this.syncedBytes, length);
      done(undefined);
    });
  }

  close(): void {
    // There is no descriptor.
  }
}

/** Returns a file with reserved space of which each overwritten sector may or may not have reached the disk. */
function mixSectors(synced: string, current: string, luck: Prng): string {
  let text = "";
  for (let at = 0; at < synced.length; at += sectorBytes) {
    const old = synced.slice(at, at + sectorBytes);
    const next = current.slice(at, at + old.length).padEnd(old.length, "\0");
    text += old === next || luck.chance(0.5) ? old : next;
  }
  return luck.chance(0.5) ? text : text + current.slice(text.length);
}

export class Disk implements AppendFiles, SnapshotFiles {
  readonly files = new Map<string, File>();
  /** When a file was last created or removed in the only folder, that of the append-only file. */
  folderModifiedMs = 0;

  constructor(
    private readonly later: Later,
    private readonly nowMs: () => number,
  ) {}

  /** Changes a file as a failing disk does: no modification time shows it. */
  damage(path: string, text: string): void {
    const file = this.openAppend(path, false);
    file.text = text;
    file.reservedBytes = 0;
    file.syncNow();
  }

  losePower(luck: Prng): void {
    for (const [path, { text, syncedText, syncedBytes }] of this.files) {
      if (syncedText.length > syncedBytes) {
        this.damage(path, mixSectors(syncedText, text, luck));
        continue;
      }
      const { length } = text;
      const kept = text.slice(0, syncedBytes + luck.below(length - syncedBytes + 1));
      // The file may have got its length before its data.
      this.damage(path, luck.chance(0.2) ? kept.padEnd(length, "\0") : kept);
    }
  }

  makeDirectory(): undefined {
    // A path is only a name here.
  }

  size(path: string): number {
    return this.open(path)?.length ?? -1;
  }

  room(): number {
    return Number.POSITIVE_INFINITY;
  }

  isFreeing(): boolean {
    return false;
  }

  overwritesInPlace(): boolean {
    return true;
  }

  /** The next process finds the reserved space as a part of the file. */
  onProcessEnded(): void {
    for (const file of this.files.values()) file.reservedBytes = 0;
  }

  exists(path: string): boolean {
    return this.files.has(path);
  }

  open(path: string): File | undefined {
    return this.files.get(path);
  }

  openAppend(path: string, empty: boolean): File {
    if (empty || !this.exists(path)) this.replaceNow(path, "");
    return this.files.get(path) as File;
  }

  replaceNow(path: string, text: string): undefined {
    this.files.set(path, new File(text, this.later, this.nowMs));
    this.touchFolderOf(path);
  }

  replace(path: string, text: string, done: Done): void {
    this.later(() => done(this.replaceNow(path, text)));
  }

  syncAll(paths: readonly string[]): undefined {
    for (const path of paths) this.files.get(path)?.syncNow();
  }

  list(directory: string): string[] {
    const paths = [...this.files.keys()].filter((path) => path.startsWith(`${directory}/`));
    return paths.map((path) => path.slice(directory.length + 1));
  }

  isEndOnDisk(): boolean {
    return true;
  }

  rename(from: string, to: string): undefined {
    this.files.set(to, this.openAppend(from, false));
    this.remove(from);
  }

  cut(path: string, length: number): undefined {
    this.replaceNow(path, this.openAppend(path, false).text.slice(0, length));
  }

  replaceEnd(path: string, length: number, line: Uint8Array): undefined {
    this.replaceNow(path, this.openAppend(path, false).text.slice(0, length) + latin1Text(line));
  }

  remove(path: string): void {
    if (this.files.delete(path)) this.touchFolderOf(path);
  }

  private touchFolderOf(path: string): void {
    if (path.includes("/")) this.folderModifiedMs = this.nowMs();
  }

  create(): SnapshotFile {
    const file = new File("", this.later, this.nowMs);
    let isDiscarded = false;
    const commitNow = (path: string): string | undefined =>
      isDiscarded ? "discarded" : this.replaceNow(path, file.text);
    return {
      get length() {
        return file.length;
      },
      write: (bytes) => file.append(bytes),
      commitNow,
      commit: (path, done) => this.later(() => done(commitNow(path))),
      reread: () => file,
      discard: () => {
        isDiscarded = true;
      },
    };
  }

  createUnnamed(): SnapshotFile {
    return this.create();
  }
}
