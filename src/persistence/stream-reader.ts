/**
 * Reads the replication stream back from append-only files (see `check-markers.ts`). `FileStream` uses it to serve a
 * replica, and to find where to truncate a file for a rollback.
 */
import { crc32 } from "../base/hashes/crc32.ts";
import { loadChunkBytes } from "../base/limits.ts";
import type { ReadableFile } from "./aof-markers.ts";
import { itemsOf } from "./check-markers.ts";

/** A file, and the position of a check marker in it. */
export interface Entry {
  readonly file: ReadableFile;
  readonly position: number;
}

/** A range of the replication stream that is stored contiguously in one file. */
interface Run extends Entry {
  readonly offset: number;
  readonly length: number;
}

/**
 * Newlines that are sent as filler for stream bytes that the files omit, such as pings. A replica adds them to its
 * offset when the next command arrives.
 */
const blanks = new Uint8Array(4096).fill(0x0a);

export class StreamReader {
  /** The ranges of the stream that have passed their checksums and that the caller has yet to read. */
  private runs: Run[] = [];
  private nextRun = 0;

  /**
   * `entries` gives the starting check marker in each file. `checkedUntil` is the offset at which the last write before
   * the first marker ends. `quietFrom` is the offset at which the very last write ends, and a marker must follow that
   * write. Progress is measured by writes, because the offsets in markers can move backwards when a rollback discards
   * pings.
   */
  constructor(
    private entries: readonly Entry[],
    private checkedUntil: number,
    private readonly quietFrom: number,
  ) {}

  /**
   * Returns the next stream bytes from this offset, valid until the next call. Returns "later" if they have not reached
   * the files yet, and "changed" if the files differ from what was written. Throws on I/O errors.
   */
  read(offset: number, until: number): Uint8Array | "later" | "changed" {
    const run = this.find(offset);
    if (typeof run === "string") return run;
    const next = Math.min(run?.offset ?? until, until);
    if (run === undefined || offset < next) return blanks.subarray(0, next - offset);
    const skipped = offset - run.offset;
    const count = Math.min(loadChunkBytes, run.length - skipped, until - offset);
    const bytes = run.file.read(run.position + skipped, count);
    return bytes.length > 0 ? bytes : "changed";
  }

  /** Returns where the first write after this offset begins in its file; undefined if that is not known. */
  positionOf(offset: number): number | undefined {
    const run = this.find(offset);
    return typeof run === "object" ? run.position + Math.max(0, offset - run.offset) : undefined;
  }

  /** Returns the first run that ends after this offset; undefined if there is none. */
  private find(offset: number): Run | undefined | "later" | "changed" {
    for (;;) {
      for (let run = this.runs[this.nextRun]; run !== undefined; run = this.runs[++this.nextRun])
        if (run.offset + run.length > offset) return run;
      if (this.checkedUntil >= this.quietFrom) return undefined;
      const obstacle = this.readSpans();
      if (obstacle !== undefined) return obstacle;
    }
  }

  /**
   * Reads and verifies about one chunk of further spans (the commands between two check markers). No byte is handed out
   * before its span has passed its checksum.
   */
  private readSpans(): "later" | "changed" | undefined {
    const { entries } = this;
    const checked: Run[] = [];
    let span: { runs: Run[]; offset: number; crc: number } | undefined;
    let bytes = 0;
    this.runs = checked;
    this.nextRun = 0;
    for (const [at, { file, position }] of entries.entries()) {
      for (const item of itemsOf(file, position)) {
        if (item.kind === "commands" && span !== undefined) {
          const { length } = item.bytes;
          span.runs.push({ file, position: item.position, offset: span.offset, length });
          span.offset += length;
          span.crc = crc32(item.bytes, span.crc);
          bytes += length;
          continue;
        }
        if (item.kind === "sum" || item.kind === "unverified") continue;
        if (item.kind !== "check") return "changed";
        if (span !== undefined && item.marker.spanCrc !== span.crc) return "changed";
        for (const run of span?.runs ?? []) {
          checked.push(run);
          this.checkedUntil = run.offset + run.length;
        }
        span = { runs: [], offset: item.marker.offset, crc: 0 };
        this.entries = [{ file, position: item.position }, ...entries.slice(at + 1)];
        if (bytes >= loadChunkBytes || this.checkedUntil >= this.quietFrom) return undefined;
      }
    }
    return checked.length > 0 ? undefined : "later";
  }
}
