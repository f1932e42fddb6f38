import { latin1Text } from "../base/bytes/bytes.ts";

/** Splits bytes into lines that end in `\n`; a `\r` before it is removed. The bytes may arrive in any pieces. */
export class LineReader {
  private held = "";

  constructor(private readonly lengthMax: number) {}

  /**
   * Returns the first line, made of the held bytes and `bytes`, and the bytes after it. `line` is null while the line
   * is incomplete; everything is held then. Returns "tooLong" when it exceeds the limit.
   */
  take(bytes: Uint8Array): { line: string | null; rest: Uint8Array } | "tooLong" {
    const end = bytes.indexOf(10);
    const part = latin1Text(
      end < 0 ? bytes.subarray(0, this.lengthMax + 1) : bytes.subarray(0, end),
    );
    const line = this.held + part;
    if (line.length > this.lengthMax) return "tooLong";
    if (end < 0) {
      this.held = line;
      return { line: null, rest: bytes.subarray(bytes.length) };
    }
    this.held = "";
    return {
      line: line.endsWith("\r") ? line.slice(0, -1) : line,
      rest: bytes.subarray(end + 1),
    };
  }
}
