/**
 * Overwrites a file in place when it cannot be replaced, because it is a mount point (Docker's `-v file:file`) or the
 * disk is full. After a power failure at any point, either the old or the new content is recovered.
 *
 * 1. If the file must grow, it is extended with line feeds, which its readers ignore. If the disk has no room for them,
 *    the operation fails here.
 * 2. If the file has more than one block, its first bytes are replaced by an "INCOMPLETE" marker, and then all other
 *    blocks are written.
 * 3. The first block is written, which removes the marker.
 *
 * Each step is synced before the next one begins. Step 2 needs a durable copy of the new content, `<name>.pending`,
 * from which `finishOverwrite` completes a marked file. A file without the marker is complete and is left alone, so a
 * stale copy never replaces what an operator has put there. The functions here throw system errors.
 */
import {
  closeSync,
  existsSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  statSync,
} from "node:fs";
import { latin1 } from "../../base/bytes/bytes.ts";
import { type DiskSteps, runNow, withFile, writeAll } from "./disk-steps.ts";
import { pathBytes } from "./path.ts";

/** Disks write a block of this many bytes as a whole. */
export const blockBytes = 4096;
/** So much is written between two syncs, so that a large file does not block the server. */
const pieceBytes = 256 * blockBytes;
const lineFeed = 0x0a;
/** No reader accepts this line, and their messages show it. */
const mark = latin1(
  "INCOMPLETE: the content of this file is in its copy with the ending .pending\n",
);

export interface Content {
  readonly length: number;
  read(position: number, length: number): Uint8Array;
}

export function pendingPath(path: string): string {
  return `${path}.pending`;
}

/** Returns true if `overwrite` changes a file of `size` bytes in one step, which needs no pending copy. */
export function isOneBlock(size: number, length: number): boolean {
  return size > 0 && Math.max(size, length) <= blockBytes;
}

/** Overwrites an open file with the content. */
export function* overwrite(file: number, content: Content): DiskSteps {
  const { length } = content;
  // Line feeds would make an empty file look like a damaged one.
  if (fstatSync(file).size === 0 || isMarked(file)) writeAll(file, mark, 0);
  // A process that was killed may have left a step in the system's cache.
  yield file;
  const { size } = fstatSync(file);
  for (let at = size; at < length; at += pieceBytes) {
    writeAll(file, lineFeeds(Math.min(pieceBytes, length - at)), at);
    yield file;
  }
  if (!isOneBlock(size, length)) {
    writeAll(file, mark, 0);
    yield file;
    for (let at = blockBytes; at < length; at += pieceBytes) {
      writeAll(file, content.read(at, Math.min(pieceBytes, length - at)), at);
      yield file;
    }
    ftruncateSync(file, Math.max(length, blockBytes));
    yield file;
  }
  // The rest of a longer old text must not follow the new one, even for a moment.
  const head = lineFeeds(Math.min(blockBytes, fstatSync(file).size));
  head.set(content.read(0, Math.min(blockBytes, length)));
  writeAll(file, head, 0);
  yield file;
  if (head.length <= length) return;
  ftruncateSync(file, length);
  yield file;
}

export function lineFeeds(count: number): Uint8Array {
  return new Uint8Array(count).fill(lineFeed);
}

/** Overwrites the file with its pending copy. Fails if another copy replaces that meanwhile. */
export function* overwriteFromCopy(path: string, copyPath: string): DiskSteps {
  const copy = openSync(pathBytes(copyPath), "r");
  const { size, ino } = fstatSync(copy);
  const isLatest = (): boolean =>
    statSync(pathBytes(copyPath), { throwIfNoEntry: false })?.ino === ino;
  let file: number | undefined;
  try {
    file = openSync(pathBytes(path), "r+");
    const read = (position: number, length: number): Uint8Array => readAt(copy, position, length);
    for (const descriptor of overwrite(file, { length: size, read })) {
      yield descriptor;
      if (!isLatest()) throw new Error("a later version has replaced it");
    }
  } finally {
    if (file !== undefined) closeSync(file);
    closeSync(copy);
  }
}

/** Completes a file whose overwriting was interrupted. Returns false if it was whole. */
export function finishOverwrite(path: string, copyPath: string): boolean {
  const hasCopy = existsSync(pathBytes(copyPath)) && existsSync(pathBytes(path));
  if (!hasCopy || !withFile(path, "r", isMarked)) return false;
  runNow(overwriteFromCopy(path, copyPath));
  return true;
}

function isMarked(file: number): boolean {
  const { size } = fstatSync(file);
  const head = readAt(file, 0, Math.min(size, mark.length));
  // An empty file may have got the length of the mark, but not its bytes.
  if (size === mark.length && head.every((byte) => byte === 0)) return true;
  return Buffer.compare(head, mark) === 0;
}

function readAt(file: number, position: number, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length;) {
    const count = readSync(file, bytes, at, length - at, position + at);
    if (count === 0) throw new Error("the file has become shorter");
    at += count;
  }
  return bytes;
}
