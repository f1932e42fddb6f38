/** A file that a tool reads in pieces. Paths and names have one character per byte. */
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { errorCodeText, systemErrorText } from "../system-error.ts";
import { cutFile } from "./append-files.ts";
import { failureOf } from "./disk.ts";
import { READ_WITHOUT_WAITING } from "./disk-steps.ts";
import { pathBytes } from "./path.ts";

const chunkBytes = 1024 * 1024;

export class CheckedFile {
  private readonly buffer = new Uint8Array(chunkBytes);

  private constructor(
    /** The name for messages. */
    readonly name: string,
    readonly path: string,
    private readonly descriptor: number,
    /** A caller may lower the length, to hide the rest of the file. */
    public length: number,
  ) {}

  /** Returns the reason if the file cannot be opened. */
  static open(path: string, name = path): CheckedFile | string {
    try {
      const descriptor = openSync(pathBytes(path), READ_WITHOUT_WAITING);
      const status = fstatSync(descriptor);
      if (status.isFile()) return new CheckedFile(name, path, descriptor, status.size);
      closeSync(descriptor);
      return status.isDirectory() ? errorCodeText("EISDIR") : "Not a regular file";
    } catch (reason) {
      return systemErrorText(reason);
    }
  }

  /** Returns the content from `start` on in pieces. Each is valid until the next one is read. */
  *chunks(start = 0): Generator<Uint8Array, void> {
    for (let at = start; at < this.length;) {
      const count = readSync(
        this.descriptor,
        this.buffer,
        0,
        Math.min(chunkBytes, this.length - at),
        at,
      );
      if (count === 0) return;
      yield this.buffer.subarray(0, count);
      at += count;
    }
  }

  read(position: number, max: number): Uint8Array {
    const bytes = new Uint8Array(Math.max(0, Math.min(max, this.length - position)));
    return bytes.subarray(0, readSync(this.descriptor, bytes, 0, bytes.length, position));
  }

  /** Returns at most one chunk from the beginning. */
  head(): Uint8Array {
    return this.chunks().next().value ?? new Uint8Array();
  }

  /**
   * Cuts the file off and waits until that is on disk. `end` follows the rest, and is there first. Returns the reason
   * if that fails.
   */
  truncate(length: number, end?: Uint8Array): string | undefined {
    return failureOf(() => cutFile(this.path, length, end));
  }

  close(): void {
    closeSync(this.descriptor);
  }
}
