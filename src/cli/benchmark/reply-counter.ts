import { latin1Text } from "../../base/bytes.ts";

const colon = 0x3a;
const bulkMarks = new Set([..."$=!"].map((mark) => mark.charCodeAt(0)));
const listMarks = new Set([..."*~>"].map((mark) => mark.charCodeAt(0)));
const map = "%".charCodeAt(0);
const minus = "-".charCodeAt(0);
const lineFeed = 0x0a;

/** Counts the replies in a stream of RESP. `ReplyReader` would copy every value, and so slow the benchmark down. */
export class ReplyCounter {
  /** The first error reply. */
  error: string | undefined;
  /** Bytes of a bulk string that are still to come. */
  private skip = 0;
  /** Elements of the current reply that are still to come. */
  private open = 0;
  /** The beginning of a line that is not complete. */
  private line = "";

  /** Returns how many replies end in these bytes. */
  push(bytes: Uint8Array): number {
    let complete = 0;
    let at = 0;
    while (at < bytes.length) {
      if (this.skip > 0) {
        const some = Math.min(this.skip, bytes.length - at);
        this.skip -= some;
        at += some;
      } else {
        const end = bytes.indexOf(lineFeed, at);
        if (end < 0) {
          this.line += latin1Text(bytes.subarray(at));
          return complete;
        }
        this.header(bytes, at, end);
        at = end + 1;
      }
      if (this.skip === 0 && this.open === 0) complete++;
    }
    return complete;
  }

  private header(bytes: Uint8Array, start: number, end: number): void {
    if (this.open === 0) this.open = 1;
    this.open--;
    const mark = this.line === "" ? (bytes[start] as number) : this.line.charCodeAt(0);
    const isPlain = mark === colon || mark === "+".charCodeAt(0);
    if (!isPlain) {
      const text = (this.line + latin1Text(bytes.subarray(start, end))).slice(0, -1);
      const count = Number(text.slice(1));
      if (bulkMarks.has(mark) && count >= 0) this.skip = count + 2;
      else if (listMarks.has(mark)) this.open += Math.max(0, count);
      else if (mark === map) this.open += 2 * count;
      else if (mark === minus) this.error ??= text.slice(1);
    }
    this.line = "";
  }
}
