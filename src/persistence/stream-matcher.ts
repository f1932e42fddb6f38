/**
 * The file of a replica gets its own journal, not the bytes of its primary. Mostly the two are equal, but for what changes
 * no data. This finds out where they are, so that the file is a record of the stream only where that is true.
 */
import { ByteSink } from "../base/bytes/byte-sink.ts";
import { equal, latin1Text } from "../base/bytes/bytes.ts";
import { loadChunkBytes, matchedBytesMax } from "../base/limits.ts";

/** Whole commands, and their offset in the stream. They are valid until the matcher is called again. */
export interface Piece {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

export interface Match {
  readonly pieces: readonly Piece[];
  /** The database that they leave selected; undefined if it is that of the journal's last write. */
  readonly database: number | undefined;
}

const lineFeed = 0x0a;
const headBytesMax = 32;
const idlePattern = /^\*\d+\r\n\$(?:4\r\nPING|8\r\nREPLCONF)\r\n/i;
const selectPattern = /^\*2\r\n\$6\r\nSELECT\r\n\$\d\r\n(\d+)\r\n/i;

export class StreamMatcher {
  /** What was executed. From `start` on it has no place in the file yet, and it ends at the offset `end`. */
  private readonly executed = new ByteSink();
  private start = 0;
  private end = -1;
  /** More has waited than `matchedBytesMax`. */
  private hasOverflowed = false;

  /** These bytes have been executed, and the stream is now at `offset`. */
  add(bytes: Uint8Array, offset: number): void {
    const { executed } = this;
    if (offset - bytes.length !== this.end) this.clear();
    this.dropMatched();
    this.end = offset;
    this.hasOverflowed ||= executed.length + bytes.length > matchedBytesMax;
    if (!this.hasOverflowed) executed.append(bytes);
  }

  clear(): void {
    this.executed.clear(2 * loadChunkBytes);
    this.start = 0;
    this.hasOverflowed = false;
  }

  private dropMatched(): void {
    const { executed, start } = this;
    if (start === 0) return;
    const rest = start < executed.length ? executed.buffer.slice(start, executed.length) : "";
    this.clear();
    executed.append(rest);
  }

  /** Returns how far the file has the stream, which is at `offset`. */
  reached(offset: number): number {
    return offset === this.end ? offset - this.executed.length + this.start : offset;
  }

  /**
   * Returns the commands of the stream that have the effect of this journal; undefined if there are none. `database` is the
   * one that the file has selected.
   */
  match(journal: Uint8Array, database: number): Match | undefined {
    if (this.hasOverflowed) return undefined;
    this.dropMatched();
    const stream = this.executed.buffer.subarray(0, this.executed.length);
    const pieces: Piece[] = [];
    let [pieceStart, at, own] = [0, 0, 0];
    let selected: number | undefined = database;
    const endPiece = (): void => {
      const offset = this.end - stream.length + pieceStart;
      if (at > pieceStart) pieces.push({ offset, bytes: stream.subarray(pieceStart, at) });
    };
    const takes = (count: number): boolean => {
      if (!equal(stream.subarray(at, at + count), journal.subarray(own, own + count))) return false;
      at += count;
      own += count;
      return true;
    };
    // One comparison of all that is left spares most commands a look. It is repeated only after a difference.
    for (let mayBeEqual = true; ; ) {
      if (mayBeEqual && own < journal.length && takes(journal.length - own)) selected = undefined;
      mayBeEqual = true;
      const idle = idleBytes(stream, at);
      if (idle > 0) {
        endPiece();
        at += idle;
        pieceStart = at;
      } else if (selectedBy(stream, at) !== undefined) {
        // Also one that the journal spares: a replica that is served from this file may need it.
        selected = selectedBy(stream, at);
        at += commandBytes(stream, at);
      } else if (own === journal.length) break;
      else if (selectedBy(journal, own) === selected) own += commandBytes(journal, own);
      else if (takes(commandBytes(journal, own))) mayBeEqual = false;
      else return undefined;
    }
    endPiece();
    this.start = at;
    return { pieces, database: selected };
  }
}

const headAt = (bytes: Uint8Array, at: number): string =>
  latin1Text(bytes.subarray(at, at + headBytesMax));

function selectedBy(bytes: Uint8Array, at: number): number | undefined {
  const index = selectPattern.exec(headAt(bytes, at))?.[1];
  return index === undefined ? undefined : Number(index);
}

/** Returns the length of what is next if that changes nothing; else 0. */
function idleBytes(bytes: Uint8Array, at: number): number {
  if (bytes[at] === lineFeed) return 1;
  return idlePattern.test(headAt(bytes, at)) ? commandBytes(bytes, at) : 0;
}

/** The command has been executed or journaled, so it is whole. */
function commandBytes(bytes: Uint8Array, start: number): number {
  let at = start;
  const readNumber = (): number => {
    let value = 0;
    for (at++; at < bytes.length && bytes[at] !== 0x0d; at++)
      value = value * 10 + (bytes[at] as number) - 0x30;
    at += 2;
    return value;
  };
  for (let count = readNumber(); count > 0; count--) {
    const length = readNumber();
    at += length + 2;
  }
  return at - start;
}
