/**
 * Matches a replica's journal against its primary's replication stream, for `StreamMarkers`. A replica's append-only
 * file is fed by its own journal, which usually equals the stream except for commands that change no data. The file may
 * be marked as mirroring the stream only where the two really match.
 */
import { ByteSink } from "../base/bytes/byte-sink.ts";
import { equal, latin1Text } from "../base/bytes/bytes.ts";
import { loadChunkBytes, matchedBytesMax } from "../base/limits.ts";

/**
 * A run of complete commands and its offset in the replication stream. The bytes are valid until the next call to the
 * matcher.
 */
export interface Piece {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

export interface Match {
  readonly pieces: readonly Piece[];
  /** The database selected at the end of the pieces. Undefined if it is the database of the journal's last write. */
  readonly database: number | undefined;
}

const lineFeed = 0x0a;
const headBytesMax = 32;
const idlePattern = /^\*\d+\r\n\$(?:4\r\nPING|8\r\nREPLCONF)\r\n/i;
const selectPattern = /^\*2\r\n\$6\r\nSELECT\r\n\$\d\r\n(\d+)\r\n/i;

export class StreamMatcher {
  /**
   * The executed stream bytes. Those from index `start` onward have not been matched and written to the file yet. `end`
   * is the replication offset after the last byte.
   */
  private readonly executed = new ByteSink();
  private start = 0;
  private end = -1;
  /** True if more than `matchedBytesMax` unmatched bytes have accumulated, so matching has been abandoned. */
  private hasOverflowed = false;

  /** Records stream bytes that the replica has executed. `offset` is the replication offset after them. */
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

  /**
   * Given the current replication offset, returns the offset up to which the stream has been matched and passed to the
   * file.
   */
  reached(offset: number): number {
    return offset === this.end ? offset - this.executed.length + this.start : offset;
  }

  /**
   * Returns the stream commands that are equivalent to these journal bytes, or undefined if they do not match.
   * `database` is the database currently selected in the file.
   */
  match(journal: Uint8Array, database: number): Match | undefined {
    if (this.hasOverflowed) return undefined;
    this.dropMatched();
    const stream = this.executed.buffer.subarray(0, this.executed.length);
    const pieces: Piece[] = [];
    let pieceStart = 0;
    let at = 0;
    let own = 0;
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
    // Try comparing the whole rest of the journal at once, which avoids parsing most commands. If that fails, go
    // command by command, and try again only after skipping a difference.
    for (let mayBeEqual = true; ;) {
      if (mayBeEqual && own < journal.length && takes(journal.length - own)) selected = undefined;
      mayBeEqual = true;
      const idle = idleBytes(stream, at);
      if (idle > 0) {
        endPiece();
        at += idle;
        pieceStart = at;
      } else if (selectedBy(stream, at) !== undefined) {
        // Keep every SELECT in the stream, even if the journal omits it. A replica that is served from this file may
        // need it.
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

/**
 * Returns the length of the newline, PING or REPLCONF at `at`, none of which changes data. Returns 0 for anything else.
 */
function idleBytes(bytes: Uint8Array, at: number): number {
  if (bytes[at] === lineFeed) return 1;
  return idlePattern.test(headAt(bytes, at)) ? commandBytes(bytes, at) : 0;
}

/**
 * Returns the length of the command at `start`. It needs no validation, because it has already been executed or
 * journaled.
 */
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
