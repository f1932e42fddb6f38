/**
 * A disk in memory that loses power. Its functions replace those of `node:fs` for the paths below `root`, so the server's
 * own classes run on it.
 *
 * After `losePower`, the disk has what was synced, and of the rest as much as chance allows:
 *
 *   - of the later writes to a file, the first ones; the last of them may be cut at the end of a block, and the file may
 *     already have its full length, with zeros in the place of the rest
 *   - of the later changes to a directory (new, renamed and deleted names), the first ones
 *
 * With `reorders`, blocks and lengths reach the disk in any order instead.
 *
 * Nothing connects a file's data with its name, or one directory with another: each needs its own fsync.
 */
import { Prng } from "../../../src/base/prng.ts";
import { blockBytes, StoredFile } from "./stored-file.ts";

export const root = "/volatile";

/** Descriptors of real files are smaller. */
const firstDescriptor = 1_000_000;

type Callback = (reason: Error | null) => void;

interface Stats {
  readonly size: number;
  readonly ino: number;
  isFile(): boolean;
  isDirectory(): boolean;
  isSymbolicLink(): boolean;
}

type Names = Map<string, StoredFile | "directory">;

interface NameChange {
  /** The directories that contain the old and the new name. */
  readonly directories: readonly string[];
  readonly apply: (names: Names) => void;
}

interface OpenFile {
  readonly file: StoredFile | undefined;
  readonly path: string;
  /** The errors of the file that a sync of this descriptor has reported, or that are older than it. */
  seenErrors: number;
  /** Where a read without a position continues. */
  readPosition?: number;
}

export class VolatileDisk {
  private readonly names: Names = new Map([[root, "directory"]]);
  private readonly syncedNames: Names = new Map([[root, "directory"]]);
  private nameChanges: NameChange[] = [];
  private open = new Map<number, OpenFile>();
  private descriptors = firstDescriptor;
  private files = 0;
  /** Calls of its functions until the power is lost. */
  private callsLeft = Number.POSITIVE_INFINITY;
  /** True after the power was lost. */
  isOff = false;
  reorders = false;
  /** If true, no file gets another block. */
  isFull = false;
  /** Files that are mounted: they cannot be replaced, and have no second name. */
  readonly mountPoints = new Set<string>();
  /** Number of the next syncs that fail. */
  failingSyncs = 0;
  /** If true, only the process ends, and the system's cache stays. */
  private keepsPower = false;

  /** `later` runs an action after the time that the disk needs. */
  constructor(
    private readonly random: Prng,
    private readonly later: (action: () => void) => void,
  ) {}

  /** The paths of all files, for messages. */
  get listing(): string {
    const line = ([path, file]: [string, StoredFile | "directory"]): string =>
      `${path} ${file === "directory" ? "" : file.current.length}`;
    return [...this.names].map(line).join("\n");
  }

  /** True if a failed sync has left zeros in an incremental file, and a later one has written the bytes after them. */
  get hasGapInLog(): boolean {
    return [...this.names].some(
      ([path, file]) =>
        path.endsWith(".incr.aof") &&
        file !== "directory" &&
        file.errors > 0 &&
        /\0[^\0]/.test(Buffer.from(file.current.bytes).toString("latin1")),
    );
  }

  /** Contents of all files, by path. */
  get contents(): Map<string, Buffer> {
    const contents = new Map<string, Buffer>();
    for (const [path, file] of this.names) {
      if (file !== "directory") contents.set(path, Buffer.from(file.current.bytes));
    }
    return contents;
  }

  /** Replaces all files; the new ones are on disk at once. */
  set contents(contents: ReadonlyMap<string, Buffer>) {
    for (const [path, file] of this.names) if (file !== "directory") this.names.delete(path);
    for (const [path, bytes] of contents) {
      const file = this.createFile(path);
      file.change({ at: 0, bytes });
      file.beginSync()();
    }
    this.nameChanges = [];
    this.syncedNames.clear();
    for (const [path, entry] of this.names) this.syncedNames.set(path, entry);
  }

  /** Switches the disk on. It loses power before the given number of calls is complete. */
  turnOn(callsLeft: number, keepsPower = false): void {
    this.keepsPower = keepsPower;
    this.isOff = false;
    this.callsLeft = callsLeft;
  }

  /** Called before each function. Throws if the disk is off. */
  countCall(): void {
    if (!this.isOff && this.callsLeft-- <= 0) this.losePower();
    if (this.isOff) throw systemError("EIO");
  }

  /** Makes the next power cut the worst one: no unsynced byte survives it. */
  dropChanges(): void {
    for (const file of this.names.values()) if (file !== "directory") file.dropChanges();
  }

  losePower(): void {
    const { random, syncedNames, names } = this;
    this.isOff = true;
    this.open = new Map();
    if (this.keepsPower) return;
    for (const [path, entry] of new Map([...names, ...syncedNames])) {
      if (entry === "directory") this.commitNames(path, random.below(this.nameChanges.length + 1));
    }
    this.nameChanges = [];
    names.clear();
    for (const [path, entry] of syncedNames) {
      if (path === root || syncedNames.has(parentOf(path))) names.set(path, entry);
      else syncedNames.delete(path);
    }
    for (const file of new Set(names.values())) {
      if (file === "directory") continue;
      if (this.reorders) file.losePowerInAnyOrder(random);
      else file.losePower(random);
    }
  }

  dropCachedPages(descriptor: number, start: number, length: number): boolean {
    this.fileOf(descriptor).dropCachedPages(start, length);
    return true;
  }

  // Names.

  private changeNames(paths: readonly string[], apply: (names: Names) => void): void {
    apply(this.names);
    this.nameChanges.push({ directories: paths.map(parentOf), apply });
  }

  /** Makes the changes of one directory durable, of the first `count` changes, and those on which they depend. */
  private commitNames(directory: string, count: number): void {
    const needed = new Set([directory]);
    const committed = new Set<NameChange>();
    for (const change of this.nameChanges.slice(0, count).reverse()) {
      if (!change.directories.some((each) => needed.has(each))) continue;
      for (const each of change.directories) needed.add(each);
      committed.add(change);
    }
    for (const change of this.nameChanges)
      if (committed.has(change)) change.apply(this.syncedNames);
    this.nameChanges = this.nameChanges.filter((change) => !committed.has(change));
  }

  private find(path: string): StoredFile | "directory" {
    const found = this.names.get(path);
    if (found === undefined) throw systemError("ENOENT");
    return found;
  }

  private createFile(path: string): StoredFile {
    this.find(parentOf(path));
    const file = new StoredFile(++this.files);
    this.changeNames([path], (names) => names.set(path, file));
    return file;
  }

  private unlink(path: string): void {
    this.find(path);
    this.changeNames([path], (names) => names.delete(path));
  }

  private rename(from: string, to: string): void {
    const file = this.find(from);
    if (this.mountPoints.has(to)) throw systemError("EBUSY");
    this.changeNames([from, to], (names) => {
      if (names.get(from) === file) names.delete(from);
      names.set(to, file);
    });
  }

  private link(from: string, to: string): void {
    const file = this.find(from);
    if (this.mountPoints.has(from)) throw systemError("EXDEV");
    if (this.names.has(to)) throw systemError("EEXIST");
    this.changeNames([to], (names) => names.set(to, file));
  }

  // Open files.

  private openFile(path: string, flags: string): number {
    let file = this.names.get(path);
    if (file === undefined) {
      if (flags.startsWith("r")) throw systemError("ENOENT");
      file = this.createFile(path);
    } else if (file === "directory") {
      if (flags !== "r") throw systemError("EISDIR");
    } else if (flags.includes("x")) throw systemError("EEXIST");
    else if (flags.startsWith("w") && file.current.length > 0) file.change({ size: 0 });
    this.open.set(++this.descriptors, {
      file: file === "directory" ? undefined : file,
      path,
      seenErrors: file === "directory" ? 0 : file.errors,
    });
    return this.descriptors;
  }

  private fileOf(descriptor: number): StoredFile {
    const file = this.open.get(descriptor)?.file;
    if (file === undefined) throw systemError("EBADF");
    return file;
  }

  /** Begins a sync. The returned function completes it, and returns its error. */
  private beginSync(descriptor: number): () => Error | null {
    const opened = this.open.get(descriptor);
    if (opened === undefined) throw systemError("EBADF");
    const { file, path } = opened;
    const fails = this.failingSyncs > 0;
    if (fails) this.failingSyncs--;
    if (file === undefined) {
      const earlier = new Set(this.nameChanges);
      return () => {
        if (fails) return systemError("EIO");
        // The sync of another directory may have committed some of them meanwhile.
        this.commitNames(path, this.nameChanges.filter((change) => earlier.has(change)).length);
        return null;
      };
    }
    if (fails) file.dropChanges();
    // Each descriptor reports an error once, to the sync that asks first.
    const error = opened.seenErrors < file.errors ? systemError("EIO") : null;
    opened.seenErrors = file.errors;
    const complete = file.beginSync();
    return () => {
      complete();
      return error;
    };
  }

  private syncNow(descriptor: number): void {
    const error = this.beginSync(descriptor)();
    if (error !== null) throw error;
  }

  private syncLater(descriptor: number, done: Callback): void {
    const complete = this.beginSync(descriptor);
    this.later(() => done(complete()));
  }

  private write(
    descriptor: number,
    bytes: Uint8Array,
    offset = 0,
    length = bytes.length - offset,
    position?: number,
  ): number {
    const file = this.fileOf(descriptor);
    const at = position ?? file.current.length;
    const room = this.isFull ? blockEnd(file.current.length) - at : length;
    if (room <= 0 && length > 0) throw systemError("ENOSPC");
    // The system may take less than it is given, but not a part of a block that it overwrites.
    const part = this.random.chance(0.05) ? 1 + this.random.below(length) : length;
    const isAppended = at >= file.current.length && !this.reorders;
    const taken = Math.min(isAppended ? part : blockEnd(at + part) - at, length, room);
    if (taken > 0) file.change({ at, bytes: bytes.slice(offset, offset + taken) });
    return taken;
  }

  private read(
    descriptor: number,
    into: Uint8Array,
    offset = 0,
    length = into.length,
    given?: number,
  ): number {
    const opened = this.open.get(descriptor);
    const position = given ?? opened?.readPosition ?? 0;
    const bytes = this.fileOf(descriptor).current.bytes.subarray(position, position + length);
    into.set(bytes, offset);
    if (opened !== undefined && given === undefined) opened.readPosition = position + bytes.length;
    return bytes.length;
  }

  private statOf(file: StoredFile | "directory"): Stats {
    const isFile = file !== "directory";
    return {
      size: isFile ? file.current.length : 0,
      ino: isFile ? file.number : 0,
      isFile: () => isFile,
      isDirectory: () => !isFile,
      isSymbolicLink: () => false,
    };
  }

  private stat(path: string, options?: { readonly throwIfNoEntry?: boolean }): Stats | undefined {
    if (options?.throwIfNoEntry === false && !this.names.has(path)) return undefined;
    return this.statOf(this.find(path));
  }

  /** What the functions of `node:fs` do on this disk. */
  readonly functions: Readonly<Record<string, (...args: never[]) => unknown>> = {
    // A number means reading without waiting.
    openSync: (path: string, flags: string | number) =>
      this.openFile(path, typeof flags === "number" ? "r" : flags),
    readdirSync: (path: string) =>
      [...this.names.keys()]
        .filter((name) => name !== root && parentOf(name) === path)
        .map((name) => name.slice(path.length + 1)),
    closeSync: (descriptor: number) => this.open.delete(descriptor),
    close: (descriptor: number, done: Callback) => {
      this.open.delete(descriptor);
      this.later(() => done(null));
    },
    writeSync: (...args: Parameters<VolatileDisk["write"]>) => this.write(...args),
    readSync: (...args: Parameters<VolatileDisk["read"]>) => this.read(...args),
    readFileSync: (path: string) => Buffer.from((this.find(path) as StoredFile).current.bytes),
    ftruncateSync: (descriptor: number, size: number) => this.fileOf(descriptor).change({ size }),
    fsyncSync: (descriptor: number) => this.syncNow(descriptor),
    fdatasyncSync: (descriptor: number) => this.syncNow(descriptor),
    fsync: (descriptor: number, done: Callback) => this.syncLater(descriptor, done),
    fdatasync: (descriptor: number, done: Callback) => this.syncLater(descriptor, done),
    fstatSync: (descriptor: number) => this.statOf(this.fileOf(descriptor)),
    statSync: (...args: Parameters<VolatileDisk["stat"]>) => this.stat(...args),
    lstatSync: (...args: Parameters<VolatileDisk["stat"]>) => this.stat(...args),
    accessSync: (path: string) => void this.find(path),
    // Files have no owners here.
    fchownSync: () => undefined,
    fchmodSync: () => undefined,
    linkSync: (from: string, to: string) => this.link(from, to),
    rmdirSync: (path: string) => this.unlink(path),
    existsSync: (path: string) => this.names.has(path),
    mkdirSync: (path: string) => this.changeNames([path], (names) => names.set(path, "directory")),
    renameSync: (from: string, to: string) => this.rename(from, to),
    unlinkSync: (path: string) => this.unlink(path),
  };
}

/**
 * Returns the functions of `node:fs`. Those that the server's files need use the current disk for its paths and
 * descriptors; for all others they do what they did.
 */
export function fileFunctions(
  real: Record<string, unknown>,
  current: () => VolatileDisk,
): Record<string, unknown> {
  const choose =
    (name: string) =>
    (...args: unknown[]): unknown => {
      const [first] = args;
      const isOurs =
        typeof first === "number"
          ? first > firstDescriptor
          : absolute(String(first)).startsWith(root);
      if (isOurs) current().countCall();
      const source = isOurs ? current().functions : real;
      const run = source[name] as (...args: unknown[]) => unknown;
      if (!isOurs || typeof first === "number") return run(...args);
      // `renameSync` has a second path. The server passes it as bytes.
      const rest = args.slice(1);
      const paths = rest.map((each) =>
        each instanceof Uint8Array ? absolute(String(each)) : each,
      );
      return run(absolute(String(first)), ...paths);
    };
  const names = Object.keys(new VolatileDisk(new Prng(0), () => undefined).functions);
  const readlink = real["readlinkSync"] as (...args: unknown[]) => unknown;
  return {
    ...real,
    ...Object.fromEntries(names.map((name) => [name, choose(name)])),
    readlinkSync: (path: string, ...rest: unknown[]) =>
      path === "/proc/self/cwd" ? Buffer.from(root) : readlink(path, ...rest),
  };
}

/** Relative paths are below `root`. */
function absolute(path: string): string {
  return path.startsWith("/") ? path : `${root}/${path.replace(/^\.\//, "")}`;
}

function blockEnd(position: number): number {
  return Math.ceil(position / blockBytes) * blockBytes;
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/"));
}

function systemError(code: string): Error {
  return Object.assign(new Error(code), { code });
}
