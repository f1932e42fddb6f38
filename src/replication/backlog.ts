/** The replication backlog, from which all replicas read the stream. */

import { assert } from "../base/assert.ts";
import { freeBuffer } from "../base/bytes/bytes.ts";
import { BACKLOG_BYTES_MIN, SEGMENT_BYTES_MAX, SEGMENT_BYTES_MIN } from "./limits.ts";
import { noSpill, type StreamSpill } from "./stream-spill.ts";

/** `bytes[0..used)` holds the stream from position `start`. Only the newest segment may be partly filled. */
interface Segment {
  readonly bytes: Uint8Array;
  readonly size: number;
  start: number;
  used: number;
}

/**
 * The newest bytes of the replication stream, stored once for the backlog and all replicas.
 *
 * A *position* is the number of stream bytes before a point: 0 is the start of the stream, and the position after `n`
 * bytes is `n` (Redis's `master_repl_offset`). Redis numbers the bytes from 1: its "first byte offset" and the offset
 * in PSYNC are a position plus one.
 *
 * As in Redis 7.0 (`replBufBlock`), the stream is stored in segments that replicas read in place. A segment is dropped
 * when the backlog is long enough without it and every reader has passed its end. The memory of a dropped segment is
 * reused for the next one, so a steady stream needs no allocations.
 *
 * What only a slow reader needs stays in memory up to `memoryBytes`. Older segments go to `spill`, and are read from
 * there. If that has no room they stay, until the output buffer limit closes the reader.
 */
export class Backlog {
  private segments: Segment[] = [];
  /** Index of the oldest segment. Dropped segments before it are removed from the array from time to time. */
  private head = 0;
  private spare: Uint8Array | null = null;
  private sizeBytes: number;
  /** The position after the newest byte. Only this class changes it. */
  end: number;
  private allocated = 0;
  /** How many bytes of the stream may be kept in memory for slow readers before it is spilled to files. */
  memoryBytes = Number.POSITIVE_INFINITY;

  /**
   * `oldestReader` returns the lowest position that a reader still needs, or Infinity when there is no reader. It is
   * called once per segment, not on every `feed`.
   */
  constructor(
    sizeBytes: number,
    startPosition: number,
    private readonly oldestReader: () => number,
    private readonly spill: StreamSpill = noSpill,
  ) {
    this.sizeBytes = Math.max(sizeBytes, BACKLOG_BYTES_MIN);
    this.end = startPosition;
  }

  /** The position of the oldest byte kept. */
  get start(): number {
    return this.spill.start ?? this.memoryStart;
  }

  /** The position of the oldest byte in memory. */
  get memoryStart(): number {
    return this.segments[this.head]?.start ?? this.end;
  }

  /** The number of bytes kept. It may exceed the size by one segment and by the lag of the slowest reader. */
  get histlen(): number {
    return this.end - this.start;
  }

  /** `repl_backlog_first_byte_offset` of INFO. Redis numbers the bytes from 1. */
  get firstByteOffset(): number {
    return this.start + 1;
  }

  get size(): number {
    return this.sizeBytes;
  }

  /** Allocated memory in bytes, including the spare segment. */
  get allocatedBytes(): number {
    return this.allocated;
  }

  /** The most bytes that the backlog keeps in memory, as long as `spill` can take the excess. */
  get memoryBytesMax(): number {
    return Math.max(this.sizeBytes, this.memoryBytes) + 2 * this.segmentBytes();
  }

  /** Appends a copy of `bytes`. */
  feed(bytes: Uint8Array): void {
    const { length } = bytes;
    for (let from = 0; from < length;) {
      const tail = this.tailWithSpace();
      const count = Math.min(length - from, tail.size - tail.used);
      tail.bytes.set(count === length ? bytes : bytes.subarray(from, from + count), tail.used);
      tail.used += count;
      this.end += count;
      from += count;
    }
  }

  /** Returns true when all bytes from this position on are still kept, so a reader can continue there. */
  canServe(position: number): boolean {
    if (position > this.end) return false;
    return position >= (this.segments[this.head]?.start ?? this.end) || position >= this.start;
  }

  /**
   * Returns the bytes from `position` to the end of its segment, without copying them; null at the end of the stream.
   * The view is valid until the reader moves past it or is closed, or, if it came from a file, until the next call.
   */
  view(position: number): Uint8Array | null {
    assert(this.canServe(position), "the backlog is read outside of what it keeps");
    if (position === this.end) return null;
    const segment = this.segments[this.indexOf(position)];
    if (segment === undefined || position < segment.start) return this.spill.read(position);
    return segment.bytes.subarray(position - segment.start, segment.used);
  }

  /**
   * Adds `byteCount` to all positions. Used when the stream's real starting offset becomes known only after bytes have
   * been appended.
   */
  moveBy(byteCount: number): void {
    for (const segment of this.segments) segment.start += byteCount;
    this.end += byteCount;
  }

  /** Changes the size. A larger backlog fills up as bytes arrive; a smaller one drops the oldest segments at once. */
  resize(sizeBytes: number): void {
    this.sizeBytes = Math.max(sizeBytes, BACKLOG_BYTES_MIN);
    this.shrink();
  }

  /** Frees all memory that is not needed now. Called when a reader has gone. */
  shrink(): void {
    this.trim();
    this.dropSpare();
  }

  /** Drops the segments that are needed neither to fill the configured backlog size nor by any reader. */
  trim(): void {
    const keptFrom = Math.min(this.end - this.sizeBytes, this.oldestReader());
    const inMemoryFrom = this.end - Math.max(this.sizeBytes, this.memoryBytes);
    // Release old spilled data before spilling more, so that the spilled range stays contiguous.
    this.spill.release(keptFrom);
    for (;;) {
      const oldest = this.segments[this.head];
      if (oldest === undefined) break;
      const end = oldest.start + oldest.used;
      if (end > keptFrom) {
        const isSpilled =
          end <= inMemoryFrom &&
          this.spill.append(oldest.start, oldest.bytes.subarray(0, oldest.used));
        if (!isSpilled) break;
      }
      this.head += 1;
      this.recycle(oldest.bytes);
    }
    if (this.head >= 32 && this.head * 2 >= this.segments.length) {
      this.segments = this.segments.slice(this.head);
      this.head = 0;
    }
  }

  private tailWithSpace(): Segment {
    const tail = this.segments[this.segments.length - 1];
    if (tail !== undefined && this.segments.length > this.head && tail.used < tail.size) {
      return tail;
    }
    this.trim();
    const bytes = this.spare ?? new Uint8Array(this.segmentBytes());
    if (this.spare === null) this.allocated += bytes.length;
    this.spare = null;
    const added: Segment = { bytes, size: bytes.length, start: this.end, used: 0 };
    this.segments.push(added);
    return added;
  }

  private segmentBytes(): number {
    const wanted = Math.floor(this.sizeBytes / 16);
    return Math.min(Math.max(wanted, SEGMENT_BYTES_MIN), SEGMENT_BYTES_MAX);
  }

  private recycle(bytes: Uint8Array): void {
    if (this.spare === null && bytes.length === this.segmentBytes()) this.spare = bytes;
    else {
      this.allocated -= bytes.length;
      freeBuffer(bytes);
    }
  }

  private dropSpare(): void {
    this.allocated -= this.spare?.length ?? 0;
    this.spare = null;
  }

  /** Returns the index of the segment that contains `position`; `head` if none does. */
  private indexOf(position: number): number {
    let low = this.head;
    let high = this.segments.length - 1;
    // Check the newest segment first, because most readers are there.
    if (low < high && this.segments[high]!.start <= position) return high;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if ((this.segments[middle] as Segment).start <= position) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
