/** Parses the input of a plain (cluster-unaware) client into commands that can be forwarded. */
import { latin1, latin1Part } from "../../base/bytes/bytes.ts";
import { bytesHashSlot } from "../../base/redis/hash-slot.ts";
import { splitArguments } from "../../config/quoting.ts";
import { encodeCommand } from "../../resp/command.ts";

const carriageReturn = 0x0d;
const lineFeed = 0x0a;
const star = 0x2a;
const dollar = 0x24;
/** These limits match those of the engine's request parser. */
const lineBytesMax = 64 * 1024;
const argumentsMax = 2 ** 31 - 1;
const unauthenticatedArgumentsMax = 10;
const unauthenticatedBulkMax = 16 * 1024;
/** A `Request.bounds` array longer than this is released instead of being reused for the next command. */
const keptBoundsMax = 256;
/** An input buffer up to this size is kept for the next commands. */
const keptBytesMax = 2048;
const batchMax = 2 ** 30;
const noBytes: Uint8Array = new Uint8Array(0);

/**
 * A command encoded as a RESP array of bulk strings. It occupies `bytes` from `start` to `end`, and that range is not
 * overwritten until the client has the replies to all its commands.
 */
export class Request {
  bytes = noBytes;
  start = 0;
  end = 0;
  count = 0;
  /** The number of the latest chunk of input when the command started, from 1. */
  batch = 1;
  /** The start and end offsets of each argument, relative to `start`. */
  bounds: number[] = [];

  startOf(index: number): number {
    return this.start + (this.bounds[2 * index] as number);
  }

  endOf(index: number): number {
    return this.start + (this.bounds[2 * index + 1] as number);
  }

  slotOf(index: number): number {
    return bytesHashSlot(this.bytes, this.startOf(index), this.endOf(index));
  }

  text(index: number): string {
    return latin1Part(this.bytes, this.startOf(index), this.endOf(index));
  }

  word(index: number): Uint8Array {
    return this.bytes.subarray(this.startOf(index), this.endOf(index));
  }

  words(): Uint8Array[] {
    return Array.from({ length: this.count }, (_, index) => this.word(index));
  }

  /** Returns a copy that stays valid after the reader advances to the next command. */
  kept(): Request {
    return Object.assign(new Request(), this, { bounds: this.bounds.slice(0, 2 * this.count) });
  }

  view(): Uint8Array {
    return this.bytes.subarray(this.start, this.end);
  }
}

/**
 * Splits a client's input into commands. The receiving node must find exactly the same command boundaries, or replies
 * would go to the wrong commands. Any command that is not in canonical RESP form, such as an inline command, is
 * therefore re-encoded.
 */
export class RequestReader {
  /** True if the input has a protocol error. `rest()` then begins with the malformed command. */
  isMalformed = false;
  /**
   * The input buffer. Unread input lies between `start` and `end`. Commands in flight still refer to the bytes before
   * it.
   */
  private bytes = noBytes;
  private start = 0;
  private end = 0;
  /**
   * Number of bytes of the next command that have been parsed. `missing` is the number of arguments left to parse, or
   * -1 if the array header has not been read yet.
   */
  private examined = 0;
  private missing = -1;
  /** The offset from `start` at which the last argument that was incomplete ends, or 0. */
  private awaitedEnd = 0;
  private isRegular = true;
  /** The count or length that `readHeader` parsed last. */
  private number = 0;
  private batch = 0;
  private readonly reused = new Request();
  private next: Request | undefined;

  get length(): number {
    return this.end - this.start;
  }

  /** `isUnused` says that no command refers to earlier input any more. */
  push(chunk: Uint8Array, isUnused = false): void {
    const { length } = this;
    if (isUnused && length === 0) {
      this.start = 0;
      this.end = 0;
    }
    this.batch = (this.batch % batchMax) + 1;
    if (this.end + chunk.length > this.bytes.length) {
      const larger = new Uint8Array(this.capacityFor(length + chunk.length, chunk.length));
      if (length > 0) larger.set(this.rest());
      this.bytes = larger;
      this.start = 0;
      this.end = length;
    }
    this.bytes.set(chunk, this.end);
    this.end += chunk.length;
  }

  /** Doubles the buffer, but not far beyond a long argument that is arriving. */
  private capacityFor(neededBytes: number, chunkBytes: number): number {
    const doubled = 2 * neededBytes - chunkBytes;
    // The argument may be complete without `peek` having seen it, because the client's commands have to wait.
    const isArriving = this.length < this.awaitedEnd;
    const isLong = this.awaitedEnd > 2 * this.examined;
    return isArriving && isLong ? Math.min(doubled, this.awaitedEnd + chunkBytes) : doubled;
  }

  rest(): Uint8Array {
    return this.bytes.subarray(this.start, this.end);
  }

  /** Returns the next command if it is complete. The object is valid until `consume`. */
  peek(bulkBytesMax: number, isAuthenticated: boolean): Request | undefined {
    while (this.next === undefined && this.start < this.end && !this.isMalformed) {
      const isComplete =
        this.bytes[this.start] === star
          ? this.readArray(bulkBytesMax, isAuthenticated)
          : this.readInline();
      if (!isComplete) break;
      // An empty command gets no reply.
      if (this.next === undefined) this.consume();
    }
    if (this.next !== undefined) this.next.batch = this.batch;
    return this.next;
  }

  consume(): void {
    const { reused } = this;
    this.start += this.examined;
    this.examined = 0;
    this.awaitedEnd = 0;
    this.missing = -1;
    this.next = undefined;
    reused.bytes = noBytes;
    if (reused.bounds.length > keptBoundsMax) reused.bounds = [];
    if (this.start < this.end || this.bytes.length <= keptBytesMax) return;
    this.bytes = noBytes;
    this.start = this.end = 0;
  }

  private readArray(bulkBytesMax: number, isAuthenticated: boolean): boolean {
    const { bytes, start, end, reused } = this;
    if (this.missing < 0) {
      this.isRegular = true;
      const after = this.readHeader(start);
      if (after < 0) return false;
      if (this.number > (isAuthenticated ? argumentsMax : unauthenticatedArgumentsMax))
        return this.refuse();
      this.missing = Math.max(0, this.number);
      this.examined = after - start;
      reused.count = 0;
    }
    const lengthMax = isAuthenticated ? bulkBytesMax : unauthenticatedBulkMax;
    for (; this.missing > 0; this.missing--) {
      const at = start + this.examined;
      const from = this.readHeader(at);
      if (from < 0) return false;
      if (bytes[at] !== dollar || this.number < 0 || this.number > lengthMax) return this.refuse();
      const to = from + this.number;
      if (to + 2 > end) {
        this.awaitedEnd = to + 2 - start;
        return false;
      }
      if (bytes[to] !== carriageReturn || bytes[to + 1] !== lineFeed) this.isRegular = false;
      reused.bounds[2 * reused.count] = from - start;
      reused.bounds[2 * reused.count++ + 1] = to - start;
      this.examined = to + 2 - start;
    }
    if (reused.count === 0) return true;
    reused.bytes = bytes;
    reused.start = start;
    reused.end = start + this.examined;
    this.next = this.isRegular ? reused : requestOf(reused.words());
    return true;
  }

  /**
   * Parses a RESP header line: a type byte and a number without leading zeros. Returns the offset after the line, or -1
   * if the line is incomplete or invalid.
   */
  private readHeader(start: number): number {
    const { bytes, end } = this;
    const first = bytes[start + 1] === 0x2d ? start + 2 : start + 1;
    let at = first;
    let number = 0;
    for (; at < end && at - first < 19; at++) {
      const digit = (bytes[at] as number) - 0x30;
      if (digit < 0 || digit > 9) break;
      number = number * 10 + digit;
    }
    const isNumber = at > first && number < 2 ** 63 && (bytes[first] !== 0x30 || at <= start + 2);
    if (at + 2 > end || bytes[at] !== carriageReturn || !isNumber || bytes[start] === 0) {
      // Wait for the end of the line before rejecting it, because the error text depends on the whole line.
      if (this.lineEnd(start, end - 1, carriageReturn) >= 0 || end - start > lineBytesMax)
        this.refuse();
      return -1;
    }
    if (bytes[at + 1] !== lineFeed) this.isRegular = false;
    this.number = first === start + 1 ? number : -number;
    return at + 2;
  }

  /**
   * Returns the distance from `start` to the first `mark` byte, or -1. As in the engine, the search stops at a zero
   * byte.
   */
  private lineEnd(start: number, end: number, mark: number): number {
    const { bytes } = this;
    for (let at = start; at < end && bytes[at] !== 0; at++)
      if (bytes[at] === mark) return at - start;
    return -1;
  }

  private readInline(): boolean {
    const length = this.lineEnd(this.start, this.end, lineFeed);
    if ((length < 0 ? this.length : length) > lineBytesMax) return this.refuse();
    if (length < 0) return false;
    const line = latin1Part(this.bytes, this.start, this.start + length);
    const words = splitArguments(line.replace(/\r$/, ""));
    if (words === undefined) return this.refuse();
    this.examined = length + 1;
    if (words.length > 0) this.next = requestOf(words.map(latin1));
    return true;
  }

  private refuse(): false {
    this.isMalformed = true;
    return false;
  }
}

export function requestOf(words: readonly Uint8Array[]): Request {
  const request = new Request();
  request.bytes = encodeCommand(words);
  request.end = request.bytes.length;
  request.count = words.length;
  let at = headerBytes(words.length);
  for (const { length } of words) {
    at += headerBytes(length);
    request.bounds.push(at, at + length);
    at += length + 2;
  }
  return request;
}

function headerBytes(number: number): number {
  return String(number).length + 3;
}
