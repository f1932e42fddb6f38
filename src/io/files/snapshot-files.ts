/** Implements the file operations for RDB snapshots on the real file system. */
import {
  accessSync,
  closeSync,
  constants,
  fstatSync,
  openSync,
  readdirSync,
  readSync,
  unlinkSync,
} from "node:fs";
import { dirname } from "node:path";
import { assert } from "../../base/assert.ts";
import { loadChunkBytes } from "../../base/limits.ts";
import type { SnapshotFile, SnapshotFiles, SnapshotSource } from "../../node/persistence/files.ts";
import type { FileSum } from "../../persistence/file-sum.ts";
import { TrafficGarbage } from "../process/garbage-collection.ts";
import { codeOf, systemErrorText } from "../system-error.ts";
import { failureOf, inBackground } from "./disk.ts";
import {
  closeLater,
  type DiskSteps,
  READ_WITHOUT_WAITING,
  removeFile,
  runNow,
  writeAll,
} from "./disk-steps.ts";
import { lockFile } from "./file-lock.ts";
import { absolutePath, pathBytes } from "./path.ts";
import { createSuccessor, destinationOf, finishReplacement, moveOver } from "./replace-file.ts";

/** Matches the names of temporary RDB files, which consist of a purpose, a process ID and a number. */
const temporaryName = /^temp-[a-z]+-\d+\.\d+\.rdb$/;

/** Redis accepts an empty `dbfilename`, which some users set so that no snapshot is loaded or saved. */
function targetOf(destination: string): string {
  if (destination === "") throw new Error("dbfilename is empty");
  return destinationOf(destination);
}

/**
 * Snapshot files on disk. A temporary one is in the directory of the file that it will replace: `dir` may be on another
 * disk.
 */
export class DiskSnapshotFiles implements SnapshotFiles {
  private count = 0;

  /** `onWritten` is called with the number of bytes written for a purpose. */
  constructor(private readonly onWritten: (purpose: string, bytes: number) => void = () => {}) {}

  create(purpose: string, destination: string): SnapshotFile | string {
    try {
      const target = targetOf(destination);
      const path = this.temporaryPath(purpose, dirname(target));
      const descriptor = createSuccessor(path, target, "data");
      // Shows `removeAbandoned` of other processes that the file is in use.
      lockFile(descriptor);
      return new TemporaryFile(path, descriptor, (bytes) => this.onWritten(purpose, bytes));
    } catch (reason) {
      return systemErrorText(reason);
    }
  }

  createUnnamed(purpose: string): SnapshotFile | string {
    const path = this.temporaryPath(purpose, absolutePath("."));
    try {
      const descriptor = openSync(pathBytes(path), "w+", 0o600);
      removeFile(path);
      return new TemporaryFile(undefined, descriptor, (bytes) => this.onWritten(purpose, bytes));
    } catch (reason) {
      return systemErrorText(reason);
    }
  }

  /** Returns why no file can be committed as `destination`; undefined if nothing is known against it. */
  obstacle(destination: string): string | undefined {
    return failureOf(() => {
      const target = targetOf(destination);
      const path = this.temporaryPath("check", dirname(target));
      closeSync(createSuccessor(path, target, "data"));
      removeFile(path);
      try {
        accessSync(pathBytes(target), constants.W_OK);
      } catch (reason) {
        // The file alone is mounted read-only. Its permissions do not matter, because it is replaced.
        if (codeOf(reason) === "EROFS") throw reason;
      }
    });
  }

  /**
   * Deletes the temporary files of processes that were killed: in the working directory, and beside the given files.
   * Returns their names.
   */
  removeAbandoned(destinations: readonly string[] = []): readonly string[] {
    const beside = destinations.filter(Boolean).map((path) => dirname(destinationOf(path)));
    const removed: string[] = [];
    for (const directory of new Set([absolutePath("."), ...beside])) {
      failureOf(() => {
        for (const name of readdirSync(pathBytes(directory))) {
          if (temporaryName.test(name) && this.removeUnlocked(`${directory}/${name}`)) {
            removed.push(name);
          }
        }
      });
    }
    return removed;
  }

  private removeUnlocked(path: string): boolean {
    let descriptor: number | undefined;
    try {
      descriptor = openSync(pathBytes(path), "r");
      if (!lockFile(descriptor)) return false;
      unlinkSync(pathBytes(path));
      return true;
    } catch {
      return false;
    } finally {
      if (descriptor !== undefined) closeLater(descriptor);
    }
  }

  private temporaryPath(purpose: string, directory: string): string {
    return `${directory}/temp-${purpose}-${process.pid}.${++this.count}.rdb`;
  }

  open(path: string): SnapshotSource | string | undefined {
    if (path === "") return undefined;
    try {
      finishReplacement(path);
      const descriptor = openSync(pathBytes(path), READ_WITHOUT_WAITING);
      if (fstatSync(descriptor).isFile()) return new FileSource(descriptor);
      closeSync(descriptor);
      return "Not a regular file";
    } catch (reason) {
      return codeOf(reason) === "ENOENT" ? undefined : systemErrorText(reason);
    }
  }

  remove(path: string): void {
    // A link stays, so that the next file is in the same place.
    removeFile(destinationOf(path));
  }
}

class TemporaryFile implements SnapshotFile {
  sum: FileSum | undefined;
  length = 0;
  /** True from `commit` on: the descriptor is in use, and closed afterwards. */
  private committing = false;
  private discarded = false;

  constructor(
    /** Undefined if the file has no name. */
    private readonly path: string | undefined,
    private readonly descriptor: number,
    private readonly onWritten: (bytes: number) => void,
  ) {}

  write(bytes: Uint8Array): string | undefined {
    return failureOf(() => {
      writeAll(this.descriptor, bytes, this.length);
      this.sum?.add(bytes, this.length);
      this.length += bytes.length;
      this.onWritten(bytes.length);
    });
  }

  commitNow(path: string): string | undefined {
    return failureOf(() => runNow(this.commitSteps(path)));
  }

  commit(path: string, done: (failure: string | undefined) => void): void {
    inBackground(this.commitSteps(path), done);
  }

  private *commitSteps(path: string): DiskSteps {
    assert(this.path !== undefined, "a file without a name cannot be committed");
    this.committing = true;
    try {
      yield this.descriptor;
      if (this.discarded) throw new Error("it was discarded");
      yield* moveOver(this.path, targetOf(path));
    } catch (reason) {
      removeFile(this.path);
      throw reason;
    } finally {
      closeLater(this.descriptor);
    }
  }

  reread(): SnapshotSource {
    return new FileSource(this.descriptor);
  }

  discard(): void {
    if (this.discarded) return;
    this.discarded = true;
    if (this.committing) return;
    if (this.path !== undefined) removeFile(this.path);
    closeLater(this.descriptor);
  }
}

/**
 * Parsing a file can leave as much garbage as the file is long, for which a full node has no room. It is collected at
 * once, because some searches in a file never yield to the event loop.
 */
const readingGarbage = new TrafficGarbage((collect) => collect());

export class FileSource implements SnapshotSource {
  sum: FileSum | undefined;
  readonly length: number;
  private buffer = new Uint8Array(loadChunkBytes);
  private closed = false;

  constructor(private readonly descriptor: number) {
    this.length = fstatSync(descriptor).size;
  }

  read(position: number, max: number): Uint8Array {
    if (max > this.buffer.length) this.buffer = new Uint8Array(max);
    const count = readSync(this.descriptor, this.buffer, 0, max, position);
    const bytes = this.buffer.subarray(0, count);
    this.sum?.add(bytes, position);
    readingGarbage.add(count);
    return bytes;
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    closeLater(this.descriptor);
  }
}
