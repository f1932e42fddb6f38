/**
 * Finds the boundaries between RESP replies without decoding them. The proxy, the HTTP port and the benchmark use it to
 * relay or count replies.
 */

const carriageReturn = 0x0d;
const lineFeed = 0x0a;

/** The prefix byte that identifies the type of a RESP value. */
export enum ReplyMark {
  Status = 0x2b,
  Error = 0x2d,
  Integer = 0x3a,
  Double = 0x2c,
  BigNumber = 0x28,
  Bool = 0x23,
  Nil = 0x5f,
  Bulk = 0x24,
  Verbatim = 0x3d,
  BulkError = 0x21,
  Array = 0x2a,
  Set = 0x7e,
  Push = 0x3e,
  Map = 0x25,
  Attribute = 0x7c,
}

/**
 * Scans a RESP stream, which may be split anywhere, for the end of each reply. Unlike `ReplyReader`, it buffers no
 * input and creates no values.
 */
export class ReplyEnds {
  /** Once this is set, the results mean nothing. */
  isInvalid = false;
  /** Bytes of a bulk string that are still to come. */
  private skip = 0;
  /** Values of the current reply that are still to come. */
  private open = 0;
  /** Of the current line; 0 between two lines. */
  private mark = 0;
  /** The number in the current line so far; below 0 for nil. */
  private count = 0;
  private lastByte = 0;

  /** Returns the offset after the reply that begins or continues at `start`; -1 if it does not end before `end`. */
  find(bytes: Uint8Array, start: number, end: number): number {
    let at = start;
    while (at < end) {
      if (this.skip > 0) {
        const some = Math.min(this.skip, end - at);
        this.skip -= some;
        at += some;
      } else {
        at = this.readLine(bytes, at, end);
        if (at < 0) return -1;
        this.endLine();
      }
      if (this.skip === 0 && this.open === 0) return at;
    }
    return -1;
  }

  private readLine(bytes: Uint8Array, start: number, end: number): number {
    let at = start;
    if (this.mark === 0) {
      this.mark = bytes[at++] || -1;
      this.count = this.lastByte = 0;
    }
    let { count, lastByte } = this;
    while (at < end) {
      const byte = bytes[at++] as number;
      if (byte === lineFeed && lastByte === carriageReturn) {
        this.count = count;
        return at;
      }
      if (byte === 0x2d) count = -1;
      else if (byte >= 0x30 && byte <= 0x39 && count >= 0) count = count * 10 + byte - 0x30;
      lastByte = byte;
    }
    this.count = count;
    this.lastByte = lastByte;
    return -1;
  }

  private endLine(): void {
    const { mark, count } = this;
    this.mark = 0;
    if (this.open > 0) this.open--;
    switch (mark) {
      case ReplyMark.Bulk:
      case ReplyMark.Verbatim:
      case ReplyMark.BulkError:
        if (count >= 0) this.skip = count + 2;
        return;
      case ReplyMark.Array:
      case ReplyMark.Set:
      case ReplyMark.Push:
        this.open += Math.max(0, count);
        return;
      case ReplyMark.Map:
        this.open += 2 * count;
        return;
      case ReplyMark.Attribute:
        this.open += 2 * count + 1;
        return;
      case ReplyMark.Status:
      case ReplyMark.Error:
      case ReplyMark.Integer:
      case ReplyMark.Double:
      case ReplyMark.BigNumber:
      case ReplyMark.Bool:
      case ReplyMark.Nil:
        return;
      default:
        this.isInvalid = true;
    }
  }
}
