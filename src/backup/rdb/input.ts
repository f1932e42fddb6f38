/**
 * Reads the numbers and strings of RDB data of any length, through a window of fixed size. Damage throws `RdbDamage`.
 */
import { latin1 } from "../../base/bytes/bytes.ts";
import { RdbDamage } from "./format.ts";
import { decompress, LZF_BUFFER_BYTES } from "./lzf.ts";

/** Returns the data from a position on. Each chunk is valid until the next one is read. */
export type ChunkSource = (start: number) => Iterable<Uint8Array>;

/** Bytes that arrive in pieces. They must be read before anything that follows them. */
export interface Pieces {
  readonly length: number;
  readonly pieces: Iterable<Uint8Array>;
}

export const PIECE_BYTES = 64 * 1024;
/** The most that `peek` and `bytes` return. */
export const AHEAD_BYTES = 256 * 1024;
/** Going back by up to this much does not read the source again. */
const BEHIND_BYTES = 1280 * 1024;
/** What a string adds to `weight` besides its length: roughly its overhead in a collection. */
const STRING_WEIGHT = 16;

const LENGTH_32 = 0x80;
const LENGTH_64 = 0x81;
const INTEGER_8 = 0xc0;
const COMPRESSED = 0xc3;

export class RdbInput {
  private readonly window: Buffer;
  private readonly lzfBuffer = new Uint8Array(LZF_BUFFER_BYTES);
  private source: ChunkSource = () => [];
  private chunks: Iterator<Uint8Array> | undefined;
  private hasEnded = false;
  /** The part of the last chunk that is not in the window yet. */
  private rest: Uint8Array = new Uint8Array();
  /** The position of the window in the data. `at` and `filled` count from there. */
  private start = 0;
  private at = 0;
  private filled = 0;
  private surplus = 0;
  private nested: RdbInput | undefined;

  constructor(private readonly behindBytes = BEHIND_BYTES) {
    this.window = Buffer.alloc(behindBytes + 2 * AHEAD_BYTES);
  }

  open(source: ChunkSource, position = 0): this {
    this.chunks?.return?.();
    this.source = source;
    this.chunks = undefined;
    this.hasEnded = false;
    this.rest = this.window.subarray(0, 0);
    this.start = position;
    this.at = 0;
    this.filled = 0;
    return this;
  }

  get position(): number {
    return this.start + this.at;
  }

  /** While data is skipped, this grows by about the memory that the data would need. */
  get weight(): number {
    return this.position + this.surplus;
  }

  seek(position: number): void {
    const at = position - this.start;
    if (at < 0 || at > this.filled + this.rest.length + BEHIND_BYTES)
      this.open(this.source, position);
    else {
      while (position > this.start + this.filled) {
        this.at = this.filled;
        this.require(1);
      }
      this.at = position - this.start;
    }
  }

  skip(count: number): void {
    this.seek(this.position + count);
  }

  /** Returns the next bytes without consuming them; fewer at the end. They are valid until the next read. */
  peek(count: number): Buffer {
    if (this.filled - this.at < count) this.refill();
    return this.window.subarray(this.at, Math.min(this.at + count, this.filled));
  }

  /** The result is valid until the next read. */
  bytes(count: number): Buffer {
    this.require(count);
    this.at += count;
    return this.window.subarray(this.at - count, this.at);
  }

  byte(): number {
    if (this.at === this.filled) this.require(1);
    return this.window[this.at++]!;
  }

  /** Reads a signed little-endian integer of up to 4 bytes. */
  integer(width: number): number {
    let value = 0;
    for (let index = 0; index < width; index++) value = (value >>> 8) | (this.byte() << 24);
    return value >> (32 - 8 * width);
  }

  take(length: number): Pieces {
    return { length, pieces: length <= PIECE_BYTES ? [this.bytes(length)] : this.piecesOf(length) };
  }

  /** Reads the data between two positions as it is stored. */
  range(start: number, end: number): Pieces {
    this.seek(start);
    return this.take(end - start);
  }

  /** Above 2^53, the result is rounded. */
  length(): number {
    const first = this.byte();
    if (first < 64) return first;
    if (first < 128) return ((first & 63) << 8) | this.byte();
    if (first === LENGTH_32) return this.word();
    if (first === LENGTH_64) return this.word() * 2 ** 32 + this.word();
    throw new RdbDamage();
  }

  exactLength(): bigint {
    return this.nextByte() === LENGTH_64 ? this.bytes(9).readBigUInt64BE(1) : BigInt(this.length());
  }

  skipLengths(count: number): void {
    for (let left = count; left > 0; left--) this.length();
  }

  string(): Pieces {
    if (this.nextByte() < INTEGER_8) return this.take(this.length());
    const code = this.byte();
    if (code === COMPRESSED) {
      const stored = this.length();
      const length = this.length();
      return { length, pieces: decompress(this, this.position + stored, length, this.lzfBuffer) };
    }
    const width = integerWidth(code);
    const text = latin1(String(this.integer(width)));
    return { length: text.length, pieces: [text] };
  }

  /** Returns the length of the string. For an integer, it returns the stored length. */
  skipString(): number {
    const code = this.nextByte() < INTEGER_8 ? undefined : this.byte();
    const stored = code === undefined || code === COMPRESSED ? this.length() : integerWidth(code);
    const length = code === COMPRESSED ? this.length() : stored;
    this.skip(stored);
    this.surplus += STRING_WEIGHT + Math.max(0, length - stored);
    return length;
  }

  /** Returns an input for the content of the next string. It cannot seek, and must be read to its end. */
  enterString(): RdbInput {
    const { pieces } = this.string();
    this.nested ??= new RdbInput(0);
    return this.nested.open(() => pieces);
  }

  nextByte(): number {
    if (this.at === this.filled) this.require(1);
    return this.window[this.at]!;
  }

  private word(): number {
    this.require(4);
    this.at += 4;
    return this.window.readUInt32BE(this.at - 4);
  }

  private *piecesOf(length: number): Generator<Uint8Array> {
    for (let left = length; left > 0; left -= PIECE_BYTES)
      yield this.bytes(Math.min(left, PIECE_BYTES));
  }

  private require(count: number): void {
    if (this.filled - this.at >= count) return;
    this.refill();
    if (this.filled - this.at < count) throw new RdbDamage(true);
  }

  private refill(): void {
    const { window } = this;
    if (this.hasEnded) return;
    const dropped = Math.max(0, this.at - this.behindBytes);
    window.copyWithin(0, dropped, this.filled);
    this.start += dropped;
    this.at -= dropped;
    this.filled -= dropped;
    this.chunks ??= this.source(this.start + this.filled)[Symbol.iterator]();
    while (this.filled < window.length) {
      if (this.rest.length === 0) {
        const next = this.chunks.next();
        this.hasEnded = next.done === true;
        if (next.done) return;
        this.rest = next.value;
      }
      const some = this.rest.subarray(0, window.length - this.filled);
      window.set(some, this.filled);
      this.filled += some.length;
      this.rest = this.rest.subarray(some.length);
    }
  }
}

function integerWidth(code: number): number {
  if (code >= COMPRESSED) throw new RdbDamage();
  return 1 << (code - INTEGER_8);
}

/** Returns a copy. Its memory grows with what really arrives, whatever a damaged length claims. */
export function joined({ pieces }: Pieces): Buffer {
  const copies = Array.from(pieces, (piece) => Buffer.from(piece));
  return copies.length === 1 ? copies[0]! : Buffer.concat(copies);
}
