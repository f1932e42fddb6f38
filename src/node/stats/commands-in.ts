/** Parses the raw input of a slow pipeline into commands, so that the slow log can show them. */
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import { slowlogBatchMax } from "../../base/limits.ts";

/**
 * Returns up to `count` commands of a chunk of input, after the first `skipped`; none if the chunk starts inside a
 * command. For display only: the engine has its own parser.
 *
 * Skipping creates no objects. On a busy machine many batches seem slow, and each may follow a thousand commands.
 */
export function commandsIn(chunk: Uint8Array, count: number, skipped = 0): Uint8Array[][] {
  const commands: Uint8Array[][] = [];
  const reader = new CommandReader(chunk);
  for (let left = skipped; left > 0; left--) if (!reader.command()) return commands;
  while (commands.length < Math.min(count, slowlogBatchMax)) {
    const argv: Uint8Array[] = [];
    if (!reader.command(argv)) break;
    commands.push(argv);
  }
  return commands;
}

class CommandReader {
  private at = 0;
  /** Bounds of the last line, without its line end. */
  private start = 0;
  private end = 0;

  constructor(private readonly bytes: Uint8Array) {}

  /** Moves past the next command, and adds its arguments to `argv`. Returns false if it is incomplete. */
  command(argv?: Uint8Array[]): boolean {
    const { bytes } = this;
    do {
      if (!this.line()) return false;
    } while (this.start === this.end);
    if (bytes[this.start] !== 0x2a) {
      if (argv === undefined) return true;
      for (const word of latin1Text(bytes.subarray(this.start, this.end)).split(" ")) {
        if (word !== "") argv.push(latin1(word));
      }
      return true;
    }
    for (let left = this.number(); left > 0; left--) {
      if (!this.line() || bytes[this.start] !== 0x24) return false;
      const length = this.number();
      if (length < 0 || this.at + length + 2 > bytes.length) return false;
      argv?.push(bytes.subarray(this.at, this.at + length));
      this.at += length + 2;
    }
    return true;
  }

  /** Moves past the next line. Returns false if it has no end. */
  private line(): boolean {
    const end = this.bytes.indexOf(0x0a, this.at);
    if (end < 0) return false;
    this.start = this.at;
    this.end = end > this.at && this.bytes[end - 1] === 0x0d ? end - 1 : end;
    this.at = end + 1;
    return true;
  }

  /** Returns the number after the first byte of the last line; -1 if there is anything but digits. */
  private number(): number {
    let number = 0;
    for (let at = this.start + 1; at < this.end; at++) {
      const digit = (this.bytes[at] as number) - 0x30;
      if (digit < 0 || digit > 9) return -1;
      number = number * 10 + digit;
    }
    return number;
  }
}
