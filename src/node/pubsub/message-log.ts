/**
 * The pub/sub messages of one turn that wait to be sent, encoded one after another. Consecutive messages for the same
 * listeners form a segment. So most listeners receive one range of these bytes, with one write and without a copy.
 *
 *   bytes     | message | message | message | message | message |
 *   marks     ^         ^         ^         ^         ^            first byte of each: `*`, or `>` for RESP3
 *   segments  |  topic 1          |  topic 2 |  topic 1         |
 *
 * This is a core without I/O. Messages are written in RESP2. `mark` converts them to RESP3 and back, where only the
 * first byte differs.
 */
import { copyBytes } from "../../base/bytes/bytes.ts";
import { outboxBytesMax } from "../../base/limits.ts";
import { pushMark } from "./topics.ts";

const bytesMin = 64 * 1024;
/** A larger buffer is not kept for the next turn. */
const bytesKeptMax = 2 * outboxBytesMax;
const marksMin = 1024;

export class MessageLog<Topic> {
  bytes = new Uint8Array(bytesMin);
  length = 0;
  private marks = new Uint32Array(marksMin);
  private markCount = 0;
  private readonly topics: Topic[] = [];
  /** The end offset of each segment. */
  private readonly ends: number[] = [];

  get segmentCount(): number {
    return this.topics.length;
  }

  topicAt(segment: number): Topic {
    return this.topics[segment] as Topic;
  }

  startOf(segment: number): number {
    return segment === 0 ? 0 : (this.ends[segment - 1] as number);
  }

  endOf(segment: number): number {
    return this.ends[segment] as number;
  }

  /** Starts a message for the listeners of `topic` and reserves `length` bytes. */
  begin(topic: Topic, length: number): void {
    if (this.bytes.length - this.length < length) this.grow(length);
    if (this.markCount === this.marks.length) {
      const marks = new Uint32Array(2 * this.markCount);
      marks.set(this.marks);
      this.marks = marks;
    }
    this.marks[this.markCount++] = this.length;
    if (this.topics[this.topics.length - 1] === topic) return;
    this.topics.push(topic);
    this.ends.push(this.length);
  }

  end(): void {
    this.ends[this.ends.length - 1] = this.length;
  }

  put(source: Uint8Array, start: number, length: number): void {
    copyBytes(source, start, length, this.bytes, this.length);
    this.length += length;
  }

  /** Writes a RESP bulk string: `$`, the length, and the bytes. */
  putBulk(source: Uint8Array, start: number, length: number): void {
    const { bytes } = this;
    const first = this.length;
    bytes[first] = dollar;
    let last = first + 1;
    for (let unit = 10; unit <= length; unit *= 10) last++;
    for (let at = last, left = length; at > first; at--, left = (left / 10) | 0) {
      bytes[at] = zero + (left % 10);
    }
    this.length = last + 1;
    this.putLineEnd();
    this.put(source, start, length);
    this.putLineEnd();
  }

  private putLineEnd(): void {
    this.bytes[this.length++] = carriageReturn;
    this.bytes[this.length++] = newline;
  }

  private grow(length: number): void {
    const bytes = new Uint8Array(Math.max(2 * this.bytes.length, this.length + length));
    bytes.set(this.bytes.subarray(0, this.length));
    this.bytes = bytes;
  }

  /** Sets the protocol of all messages from offset `start` on. */
  mark(protocol: 2 | 3, start: number): void {
    const first = pushMark[protocol];
    for (let index = this.markCount - 1; index >= 0; index--) {
      const at = this.marks[index] as number;
      if (at < start) return;
      this.bytes[at] = first;
    }
  }

  clear(): void {
    this.length = 0;
    this.markCount = 0;
    this.topics.length = 0;
    this.ends.length = 0;
    if (this.bytes.length > bytesKeptMax) this.bytes = new Uint8Array(bytesMin);
  }
}

const dollar = 0x24;
const zero = 0x30;
const carriageReturn = 0x0d;
const newline = 0x0a;
