import {
  closeSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  statSync,
  writeSync,
} from "node:fs";
import { basename, dirname } from "node:path";
import { failureOf } from "./disk.ts";
import { type DiskSteps, removeFile, runNow, syncName, withFile, writeAll } from "./disk-steps.ts";
import {
  blockBytes,
  finishOverwrite,
  isOneBlock,
  lineFeeds,
  overwrite,
  pendingPath,
} from "./overwrite-file.ts";
import { lastingPath, pathBytes } from "./path.ts";
import { isReadOnly } from "./replace-file.ts";

const space = 0x20;
const lineFeed = 0x0a;

/**
 * Overwrites `nodes.conf` in place instead of creating a new file. A node that cannot save its vote must exit, so this
 * has to work on a full disk too. If the content spans several blocks, disk space is therefore kept reserved for its
 * `.pending` copy (`overwrite-file.ts`).
 */
export class TextInPlace {
  private readonly findOriginal: () => string;

  constructor(private readonly findPath: () => string) {
    // A single file may be mounted into a directory that is read-only.
    const { path } = this;
    this.findOriginal = isReadOnly(dirname(path)) ? lastingPath(basename(path)) : findPath;
  }

  private get path(): string {
    return this.findPath();
  }

  private get copyPath(): string {
    return pendingPath(this.findOriginal());
  }

  /**
   * Overwrites a file of one block without changing its length: the disk stores content and length at different times.
   * Spaces replace the rest of a longer old text. Does not sync. Returns the file's new content, or undefined if that
   * is not possible.
   */
  writeBlock(content: Uint8Array): Uint8Array | undefined {
    try {
      return withFile(this.path, "r+", (file) => {
        const { size } = fstatSync(file);
        if (size < content.length || size > blockBytes) return undefined;
        const filled = new Uint8Array(size).fill(space);
        filled.set(content.subarray(0, -1));
        filled[size - 1] = lineFeed;
        return writeSync(file, filled, 0, size, 0) === size ? filled : undefined;
      });
    } catch {
      return undefined;
    }
  }

  /** Overwrites a file of any length durably. */
  *write(content: Uint8Array): DiskSteps {
    // The copy must not change while the file depends on it.
    this.finish();
    const file = openSync(pathBytes(this.path), "r+");
    try {
      const { length } = content;
      if (!isOneBlock(fstatSync(file).size, length)) yield* this.writeCopy(content);
      yield* overwrite(file, { length, read: (at, count) => content.subarray(at, at + count) });
      if (length <= blockBytes) removeFile(this.copyPath);
    } finally {
      closeSync(file);
    }
  }

  private *writeCopy(content: Uint8Array): DiskSteps {
    withFile(this.copyPath, "a", () => undefined);
    const copy = openSync(pathBytes(this.copyPath), "r+");
    try {
      writeAll(copy, content, 0);
      ftruncateSync(copy, content.length);
      yield copy;
    } finally {
      closeSync(copy);
    }
    yield* syncName(this.copyPath);
  }

  /** Completes a `write` that was interrupted. */
  finish(): void {
    finishOverwrite(this.path, this.copyPath);
  }

  /** Takes the room that `write` needs for a text of this length, if the disk has it. */
  reserve(length: number): void {
    if (length <= blockBytes) return;
    failureOf(() => {
      const size = statSync(pathBytes(this.copyPath), { throwIfNoEntry: false })?.size ?? 0;
      if (blocksOf(size) >= blocksOf(length)) return;
      withFile(this.copyPath, "a", (copy) => {
        writeAll(copy, lineFeeds(length - size), size);
        fsyncSync(copy);
      });
      runNow(syncName(this.copyPath));
    });
  }
}

function blocksOf(length: number): number {
  return Math.ceil(length / blockBytes);
}
