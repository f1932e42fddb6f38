import {
  closeSync,
  existsSync,
  fdatasync,
  fdatasyncSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readSync,
  renameSync,
  rmdirSync,
  statSync,
} from "node:fs";
import { dirname } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { loadChunkBytes } from "../../base/limits.ts";
import type { AppendFile, AppendFiles } from "../../node/persistence/append-files.ts";
import type { FileSum } from "../../persistence/file-sum.ts";
import { codeOf, systemErrorText } from "../system-error.ts";
import { failureOf, freeRoom, inBackground, replaceFile, syncDirectory } from "./disk.ts";
import { closeLater, removeFile, withFile, writeAll } from "./disk-steps.ts";
import { absolutePath, pathBytes } from "./path.ts";
import { createSuccessor, replaceContent } from "./replace-file.ts";

/** Implements the file operations for append-only files on the real file system. */
export const diskAppendFiles: AppendFiles = {
  makeDirectory(path) {
    if (existsSync(pathBytes(path))) return undefined;
    const failure = failureOf(() => {
      mkdirSync(pathBytes(path), 0o755);
      syncParent(path);
    });
    // The next attempt must not take a name that is not on disk for one that is.
    if (failure !== undefined) failureOf(() => rmdirSync(pathBytes(path)));
    return failure;
  },

  exists: (path) => existsSync(pathBytes(path)),

  size: (path) => attempt(() => statSync(pathBytes(path)).size) ?? -1,

  room: (directory) => freeRoom(pathBytes(directory)),

  openAppend(path, empty) {
    let descriptor: number | undefined;
    try {
      if (empty) closeSync(openSync(pathBytes(path), "w", 0o644));
      // With the flag `a`, a second server that was started here by mistake overwrites nothing.
      descriptor = openSync(pathBytes(path), "a", 0o644);
      const { size } = fstatSync(descriptor);
      const place = { path: pathBytes(path), inode: statSync(pathBytes(path)).ino };
      return new DiskAppendFile(descriptor, size, openSync(place.path, "a"), place);
    } catch (reason) {
      if (descriptor !== undefined) closeLater(descriptor);
      return systemErrorText(reason);
    }
  },

  replaceNow: (path, text) => replaceFile(path, latin1(text)),

  replace: (path, text, done) => inBackground(replaceContent(path, latin1(text), ".tmp"), done),

  syncAll: (paths) =>
    failureOf(() => {
      for (const path of paths) withFile(path, "r", fsyncSync);
      if (paths[0] !== undefined) syncParent(paths[0]);
    }),

  rename: (from, to) =>
    failureOf(() => {
      try {
        renameSync(pathBytes(from), pathBytes(to));
        syncParent(to);
      } catch (reason) {
        if (codeOf(reason) !== "EXDEV") throw reason;
        copyEnd(from, 0, to);
        removeFile(from);
      }
      if (dirname(from) !== dirname(to)) syncParent(from);
    }),

  cut: (path, length, kept) =>
    failureOf(() => {
      copyEnd(path, length, kept);
      cutFile(path, length);
    }),

  replaceEnd(path, length, line, kept) {
    if (kept !== undefined) attempt(() => copyEnd(path, length, kept));
    return failureOf(() => cutFile(path, length, line));
  },

  remove(path) {
    failureOf(() => {
      // The slow part is the last close.
      const descriptor = openSync(pathBytes(path), "r");
      removeFile(path);
      closeLater(descriptor);
    });
  },
};

/**
 * Linux reports a failed write to the disk once for each time that the file was opened, to whichever sync asks first.
 * Another sync on that descriptor succeeds, though the bytes are lost. So syncs that may overlap never share one.
 */
class DiskAppendFile implements AppendFile {
  /** The `sync` calls that have not ended. The first one is running. */
  private readonly syncs: ((failure: string | undefined) => void)[] = [];
  lacksRoom = false;
  sum: FileSum | undefined;
  private syncFailure: string | undefined;
  private closed = false;
  /** True while a part of a failed write is in the file. It would hide all commands that follow. */
  private isTorn = false;

  constructor(
    private readonly descriptor: number,
    public length: number,
    private readonly backgroundDescriptor: number,
    private readonly place: { readonly path: Buffer; readonly inode: number },
  ) {}

  isInPlace(): boolean {
    const found = attempt(() => statSync(this.place.path));
    return found?.ino === this.place.inode && found.size >= this.length;
  }

  append(bytes: Uint8Array): string | undefined {
    try {
      if (this.isTorn) this.cutFailedWrite();
      writeAll(this.descriptor, bytes, this.length);
      this.sum?.add(bytes, this.length);
      this.length += bytes.length;
      return undefined;
    } catch (reason) {
      this.isTorn = true;
      failureOf(() => this.cutFailedWrite());
      return this.noteFailure(reason);
    }
  }

  private noteFailure(reason: unknown): string {
    this.lacksRoom = ["ENOSPC", "EDQUOT", "EFBIG"].includes(codeOf(reason));
    return systemErrorText(reason);
  }

  private cutFailedWrite(): void {
    ftruncateSync(this.descriptor, this.length);
    this.isTorn = false;
  }

  syncNow(): string | undefined {
    try {
      if (this.syncFailure === undefined) fdatasyncSync(this.descriptor);
    } catch (reason) {
      this.syncFailure = this.noteFailure(reason);
    }
    return this.syncFailure;
  }

  sync(done: (failure: string | undefined) => void): void {
    if (this.syncs.push(done) === 1) this.runSync();
  }

  private runSync(): void {
    fdatasync(this.backgroundDescriptor, (reason) => {
      if (reason) this.syncFailure ??= this.noteFailure(reason);
      const done = this.syncs.shift();
      if (this.syncs.length > 0) this.runSync();
      else if (this.closed) this.closeDescriptors();
      done?.(this.syncFailure);
    });
  }

  close(): void {
    if (!this.closed && this.syncs.length === 0) this.closeDescriptors();
    this.closed = true;
  }

  private closeDescriptors(): void {
    closeLater(this.descriptor);
    closeLater(this.backgroundDescriptor);
  }
}

/** Cuts a file durably, and ends it with `line`. Throws the system's errors. */
export function cutFile(path: string, length: number, line: Uint8Array = new Uint8Array()): void {
  withFile(path, "r+", (file) => {
    if (line.length > 0) {
      // First, so that the file is never cut without it. After an interruption, the invalid byte keeps the old end from looking whole.
      writeAll(file, Uint8Array.of(...line, 0x21), length);
      fsyncSync(file);
    }
    ftruncateSync(file, length + line.length);
    fsyncSync(file);
  });
}

/** Copies a file from `start` on, with its permissions. The copy gets its name when it is complete and on disk. */
function copyEnd(path: string, start: number, copyPath: string): void {
  const temporary = `${copyPath}.tmp`;
  const copy = createSuccessor(temporary, path);
  try {
    withFile(path, "r", (file) => {
      const buffer = new Uint8Array(loadChunkBytes);
      for (let at = start; ; ) {
        const count = readSync(file, buffer, 0, buffer.length, at);
        if (count === 0) break;
        writeAll(copy, buffer.subarray(0, count), at - start);
        at += count;
      }
    });
    fsyncSync(copy);
    renameSync(pathBytes(temporary), pathBytes(copyPath));
    syncParent(copyPath);
  } catch (reason) {
    removeFile(temporary);
    throw reason;
  } finally {
    closeSync(copy);
  }
}

function syncParent(path: string): void {
  syncDirectory(dirname(absolutePath(path)));
}
