/** Files that `atoll check-rdb` and `atoll check-aof` read. Paths and names have one character per byte. */

import { closeSync, constants, existsSync, fstatSync, openSync, readSync } from "node:fs";
import { didYouMean } from "../../base/spelling.ts";
import { redisVersion } from "../../base/version.ts";
import { cutFile } from "../../io/files/append-files.ts";
import { failureOf } from "../../io/files/disk.ts";
import { pathBytes } from "../../io/files/path.ts";
import { errorCodeText, systemErrorText } from "../../io/system-error.ts";
import { writeBytes, writeText } from "../../terminal/visible.ts";

const chunkBytes = 1024 * 1024;

export class CheckedFile {
  private readonly buffer = new Uint8Array(chunkBytes);

  private constructor(
    /** The name for messages. */
    readonly name: string,
    readonly path: string,
    private readonly descriptor: number,
    readonly length: number,
  ) {}

  /** Returns the reason if the file cannot be opened. */
  static open(path: string, name = path): CheckedFile | string {
    try {
      // Without waiting, if it is a pipe.
      const descriptor = openSync(pathBytes(path), constants.O_RDONLY | constants.O_NONBLOCK);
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
    for (let at = start; at < this.length; ) {
      const count = readSync(this.descriptor, this.buffer, 0, chunkBytes, at);
      if (count === 0) return;
      yield this.buffer.subarray(0, count);
      at += count;
    }
  }

  read(position: number, max: number): Uint8Array {
    const bytes = new Uint8Array(max);
    return bytes.subarray(0, readSync(this.descriptor, bytes, 0, max, position));
  }

  /** Returns at most one chunk from the beginning. */
  head(): Uint8Array {
    return this.chunks().next().value ?? new Uint8Array();
  }

  /** Cuts the file off and waits until that is on disk. `end` follows the rest, and is there first. Returns the reason if that fails. */
  truncate(length: number, end?: Uint8Array): string | undefined {
    return failureOf(() => cutFile(this.path, length, end));
  }

  close(): void {
    closeSync(this.descriptor);
  }
}

/** Answers --help, --version and unknown options, and returns the exit code. Returns undefined for all else. */
export function answerOptions(
  words: readonly string[],
  program: string,
  help: string,
  known: readonly string[],
): number | undefined {
  const option = words.find(
    (word) => /^--?[a-z]/i.test(word) && !known.includes(word) && !existsSync(word),
  );
  if (option === undefined) return undefined;
  if (option === "-h" || option === "--help") writeText(1, `${help}\n`);
  else if (option === "-v" || option === "--version") printLine(`${program} ${redisVersion}`);
  else {
    const advice = didYouMean(option, [...known, "--help", "--version"]);
    writeText(2, `Unknown option '${option}'.${advice}\n${help.split("\n")[0]}\n`);
    return 1;
  }
  return 0;
}

export function printLine(text: string): void {
  writeBytes(1, `${text}\n`);
}
