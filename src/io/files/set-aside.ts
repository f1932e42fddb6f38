/**
 * Adds entries to the folder of `aside-folder.ts` for a node of a site: either all its data files, or the commands that
 * a rollback cuts off. After a failure, the caller must keep the data where it is.
 */
import {
  closeSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readFileSync,
  readSync,
  renameSync,
  statSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { latin1, toByteText } from "../../base/bytes/bytes.ts";
import type { Logger } from "../../base/log.ts";
import type { AsideRank } from "../../replication/given-up.ts";
import {
  type AsideEntry,
  asideEntries,
  GENERATION_HOURS,
  hoursOf,
  makeRoom,
  REASON_FILE,
  rankFiles,
  removeAside,
  spareBytesBeside,
} from "./aside-folder.ts";
import { duplicate, failureOf, freeRoom, inBackground, syncDirectory } from "./disk.ts";
import {
  closeLater,
  type DiskSteps,
  removeFile,
  runNow,
  syncName,
  withFile,
  writeAll,
} from "./disk-steps.ts";
import { logLengthOf } from "./log-length.ts";
import { pathBytes } from "./path.ts";

const generationEntriesMax = 3;
const noRoom = "the disk is short of space";
/** A copy in the background writes this much between two turns of the event loop. */
const copyStepBytes = 1024 * 1024;

export interface SetAsideModules {
  readonly log: Pick<Logger, "warning">;
  readonly memoryBytes: () => number;
  readonly nowMs: () => number;
}

export class SetAside {
  /** `folder` is Unicode text. All other paths are byte strings, relative to the node's working directory. */
  constructor(
    private readonly folder: string,
    private readonly port: number,
    private readonly modules: SetAsideModules,
  ) {}

  /** Must be called before the node makes a decision that depends on the free disk space. */
  makeRoom(): void {
    const { folder, modules } = this;
    for (const line of makeRoom(folder, modules.memoryBytes, () => freeRoom(folder)))
      modules.log.warning(toByteText(line));
  }

  /**
   * Must be called at the start, before the node opens its log. After a crash, an entry may still share that file, and
   * the node would append to it or truncate it. Without room for a copy, the entry stays as it is.
   */
  detachLogs(): void {
    for (const entry of this.entriesOf("data")) {
      const end = endOf(entry);
      if (end === undefined) continue;
      const link = join(toByteText(entry.path), end.log);
      if (!isSameFile(end.log, link)) continue;
      const failure = this.hasRoomFor(end.length)
        ? failureOf(() => runNow(detach(link, end.length)))
        : noRoom;
      this.warnIfUncut(link, end.length, failure);
    }
  }

  /**
   * Keeps these files as hard links, which need no room, and returns true if that has succeeded. `log` is the last
   * append-only file, and `isGrowing` says that it stays in use.
   */
  keepFiles(
    why: string,
    paths: readonly string[],
    log?: string,
    isGrowing = false,
    rank: AsideRank = "spare",
  ): boolean {
    const growing = isGrowing ? log : undefined;
    const length = log === undefined ? 0 : logLengthOf(log);
    const hasThem = (entry: AsideEntry): boolean =>
      entry.isComplete &&
      (endOf(entry)?.length ?? 0) === length &&
      paths.every((each) => isSameFile(each, join(toByteText(entry.path), each)));
    if (paths.length === 0) return !isGrowing;
    const same = growing === undefined ? this.entriesOf("data").find(hasThem) : undefined;
    if (same !== undefined)
      return failureOf(() => writeRank(toByteText(same.path), rank)) === undefined;
    const reason = log === undefined ? why : `${why}. The data ends at byte ${length} of ${log}`;
    const entry = this.add("data", reason, rank, (directory) => {
      const folders = new Set(paths.map((path) => dirname(join(directory, path))));
      for (const folder of folders) mkdirSync(pathBytes(folder), { recursive: true });
      for (const path of paths) {
        withFile(path, "r", fsyncSync);
        duplicate(path, join(directory, path));
      }
      for (const folder of folders) syncDirectory(folder);
    });
    if (entry === undefined || growing === undefined) return entry !== undefined;
    const link = join(entry, growing);
    if (this.hasRoomFor(length))
      inBackground(detach(link, length), (failure) => this.warnIfUncut(link, length, failure));
    else this.warnIfUncut(link, length, noRoom);
    return true;
  }

  /** Keeps these commands, which are at most `bytes` long in all. Returns true if that has succeeded. */
  keepWrites(
    why: string,
    bytes: number,
    commands: Iterable<Uint8Array>,
    rank: AsideRank = "spare",
  ): boolean {
    const entry = this.add("writes", why, rank, (directory) => {
      if (!this.hasRoomFor(bytes)) throw new Error(noRoom);
      writeDurably(join(directory, "commands.resp"), commands);
    });
    return entry !== undefined;
  }

  /** Returns true if a copy of this size leaves enough space for the live data. */
  hasRoomFor(bytes: number): boolean {
    const spareBytes = spareBytesBeside(bytes, this.modules.memoryBytes());
    return freeRoom(dirname(this.folder)) - bytes >= spareBytes;
  }

  private warnIfUncut(link: string, length: number, failure: string | undefined): void {
    if (failure === undefined) return;
    this.modules.log.warning(
      `Cannot cut ${link} at byte ${length}: ${failure}. Cut a copy of it before you load it.`,
    );
  }

  private entriesOf(kind: "data" | "writes"): AsideEntry[] {
    return asideEntries(this.folder).filter(({ series }) => series === `${this.port}-${kind}`);
  }

  /** Returns the path of the new entry, or undefined on failure. Earlier entries stay until the new one is on disk. */
  private add(
    kind: "data" | "writes",
    why: string,
    rank: AsideRank,
    fill: (directory: string) => void,
  ): string | undefined {
    const { folder, modules } = this;
    const earlier = this.entriesOf(kind);
    const path = join(folder, `${this.port}-${kind}-${(earlier.at(-1)?.number ?? 0) + 1}`);
    const directory = toByteText(path);
    const failure = failureOf(() => {
      mkdirSync(path, { recursive: true, mode: 0o700 });
      fill(directory);
      writeRank(directory, rank);
      const time = new Date(modules.nowMs()).toISOString();
      writeDurably(join(directory, REASON_FILE), [latin1(`${time} ${why}.\n`)]);
      for (const each of [path, folder, dirname(folder)]) syncDirectory(toByteText(each));
    });
    if (failure !== undefined) {
      removeAside({ path });
      modules.log.warning(`${why}. Cannot set the ${kind} aside: ${failure}.`);
      return undefined;
    }
    // The first entries of a generation stay, because they hold the data from before the incident.
    const generation = earlier.filter(
      (entry) => entry.rank === "spare" && hoursOf(entry) < GENERATION_HOURS,
    );
    const staying = generation
      .filter((entry) => entry.isComplete)
      .slice(0, generationEntriesMax - 1);
    for (const entry of generation) if (!staying.includes(entry)) removeAside(entry);
    modules.log.warning(`${why}. This node has set the ${kind} aside in ${directory}.`);
    return directory;
  }
}

/** Returns the last append-only file of an entry, and the length that it had when the entry was made. */
function endOf({ path }: AsideEntry): { log: string; length: number } | undefined {
  const reason = attempt(() => readFileSync(join(path, REASON_FILE), "latin1")) ?? "";
  const [, length, log] = /The data ends at byte (\d+) of (.+)\.$/m.exec(reason) ?? [];
  return log === undefined ? undefined : { log, length: Number(length) };
}

function writeRank(directory: string, rank: AsideRank): void {
  for (const name of rankFiles[rank]) writeDurably(join(directory, name), []);
  syncDirectory(directory);
}

function isSameFile(one: string, other: string): boolean {
  return attempt(() => statSync(pathBytes(one)).ino === statSync(pathBytes(other)).ino) === true;
}

function writeDurably(path: string, chunks: Iterable<Uint8Array>): void {
  withFile(path, "w", (file) => {
    let position = 0;
    for (const chunk of chunks) {
      writeAll(file, chunk, position);
      position += chunk.length;
    }
    fsyncSync(file);
  });
}

/** Replaces a hard link to a growing file with a copy of its first `length` bytes. */
function* detach(link: string, length: number): DiskSteps {
  const temporary = `${link}.tmp`;
  const buffer = new Uint8Array(copyStepBytes);
  closeSync(openSync(pathBytes(temporary), "w"));
  try {
    for (let at = 0; at < length;) {
      const wanted = Math.min(buffer.length, length - at);
      const count = withFile(link, "r", (file) => readSync(file, buffer, 0, wanted, at));
      if (count === 0) throw new Error("the file has become shorter");
      // Each step opens the files anew, so that deleting the entry ends the copy and frees its space.
      const copy = openSync(pathBytes(temporary), "r+");
      try {
        writeAll(copy, buffer.subarray(0, count), at);
        yield copy;
      } finally {
        closeLater(copy);
      }
      at += count;
    }
    renameSync(pathBytes(temporary), pathBytes(link));
    yield* syncName(link);
  } finally {
    removeFile(temporary);
  }
}
