/**
 * The length and checksum of what a node has written to a file or loaded from it. They are kept in memory, and cover
 * every byte, whether or not the file's format has a checksum for it. `file-check.ts` compares them with the disk.
 */
import { crc32 } from "../base/hashes/crc32.ts";
import { loadChunkBytes } from "../base/limits.ts";
import type { ReadableFile } from "./aof-markers.ts";

export class FileSum {
  length = 0;
  crc = 0;
  /** Where the reserved space of the file ends, or 0 if it has none. The checksum does not cover that space. */
  reservedEnd = 0;

  constructor(content?: Uint8Array) {
    if (content !== undefined) this.add(content, 0);
  }

  /**
   * Adds bytes that are located at `position` in the file. Bytes that are already covered, or that would leave a gap,
   * are ignored.
   */
  add(bytes: Uint8Array, position: number): void {
    const known = this.length - position;
    if (known < 0 || known >= bytes.length) return;
    this.crc = crc32(known === 0 ? bytes : bytes.subarray(known), this.crc);
    this.length = position + bytes.length;
  }

  /**
   * Extends the checksum over the part of the file that the loader did not read, or recomputes it if the loader
   * truncated the file. Yields between chunks.
   */
  *complete(file: ReadableFile): Generator<void, void> {
    if (this.length > file.length) this.length = this.crc = 0;
    for (let at = this.length; at < file.length; at += loadChunkBytes) {
      this.add(file.read(at, loadChunkBytes), at);
      yield;
    }
  }
}

/**
 * A file that the next startup needs. Appending to the file updates its `sum`; any other change gives it a new
 * `FileSum` object.
 */
export interface StoredFile {
  readonly kind: "log" | "config";
  readonly path: string;
  readonly sum: FileSum;
}
