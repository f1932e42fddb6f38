import {
  closeSync,
  existsSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  rmdirSync,
  statfsSync,
  statSync,
} from "node:fs";
import { dirname } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import { loadChunkBytes } from "../../base/limits.ts";
import type { AppendFiles } from "../../node/persistence/append-files.ts";
import { codeOf, isOutOfRoom, systemErrorText } from "../system-error.ts";
import { DiskAppendFile } from "./append-file.ts";
import { failureOf, freeRoom, inBackground, replaceFile, syncDirectory } from "./disk.ts";
import { closeLater, isClosing, removeFile, withFile, writeAll } from "./disk-steps.ts";
import { absolutePath, pathBytes } from "./path.ts";
import { narrowAccess, privateMode } from "./permissions.ts";
import { isEndOnDisk } from "./read-back.ts";
import { createSuccessor, replaceContent } from "./replace-file.ts";

/**
 * The types that statfs(2) reports for ext4, with its predecessors, and for XFS. File systems that copy on write change
 * their metadata for every write, so reserved space would only add to their wear.
 */
const inPlaceTypes: ReadonlySet<number> = new Set([0xef53, 0x58465342]);

/** Implements the file operations for append-only files on the real file system. */
export const diskAppendFiles: AppendFiles = {
  makeDirectory(path) {
    if (existsSync(pathBytes(path))) return undefined;
    const failure = failureOf(() => {
      mkdirSync(pathBytes(path), privateMode(path, "folder"));
      syncParent(path);
    });
    // The next attempt must not take a name that is not on disk for one that is.
    if (failure !== undefined) failureOf(() => rmdirSync(pathBytes(path)));
    return failure;
  },

  exists: (path) => existsSync(pathBytes(path)),

  list(directory) {
    try {
      return readdirSync(pathBytes(directory), "latin1");
    } catch (reason) {
      return systemErrorText(reason);
    }
  },

  size: (path) => attempt(() => statSync(pathBytes(path)).size) ?? -1,

  room: (directory) => freeRoom(pathBytes(directory)),

  isFreeing: isClosing,

  overwritesInPlace: (directory) =>
    inPlaceTypes.has(attempt(() => statfsSync(pathBytes(directory)).type) ?? 0),

  openAppend(path, empty) {
    let descriptor: number | undefined;
    try {
      if (empty) closeSync(openSync(pathBytes(path), "w", privateMode(path)));
      // With the flag `a`, a second server that was started here by mistake overwrites nothing.
      descriptor = openSync(pathBytes(path), "a", privateMode(path));
      narrowAccess(descriptor, path);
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

  isEndOnDisk: (path) => attempt(() => isEndOnDisk(path)) ?? false,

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

  cut: (path, length, kept, refill) =>
    failureOf(() => {
      try {
        copyEnd(path, length, kept);
      } catch (reason) {
        // A disk that is too full for the copy must not prevent the start. Nor must writes that were never synced.
        if (!isOutOfRoom(reason) && refill === undefined) throw reason;
      }
      if (refill !== undefined) overwrite(path, length, refill);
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

/** Cuts a file durably, and ends it with `line`. Throws the system's errors. */
export function cutFile(path: string, length: number, line: Uint8Array = new Uint8Array()): void {
  withFile(path, "r+", (file) => {
    if (line.length > 0) {
      // First, so that the file is never cut without it. After an interruption, the invalid byte keeps the old end from
      // looking whole.
      writeAll(file, Uint8Array.of(...line, 0x21), length);
      fsyncSync(file);
    }
    ftruncateSync(file, length + line.length);
    fsyncSync(file);
  });
}

/** Overwrites a part of a file durably. Throws the system's errors. */
export function overwrite(path: string, start: number, chunks: Iterable<Uint8Array>): void {
  withFile(path, "r+", (file) => {
    let position = start;
    for (const chunk of chunks) {
      writeAll(file, chunk, position);
      position += chunk.length;
    }
    fsyncSync(file);
  });
}

/** Copies a file from `start` on, with its permissions. The copy gets its name when it is complete and on disk. */
function copyEnd(path: string, start: number, copyPath: string): void {
  const temporary = `${copyPath}.tmp`;
  const copy = createSuccessor(temporary, path, "data");
  try {
    withFile(path, "r", (file) => {
      const buffer = new Uint8Array(loadChunkBytes);
      for (let at = start; ;) {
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
