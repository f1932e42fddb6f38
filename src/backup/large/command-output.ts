/** Encodes the commands that recreate one large key, in batches of bounded size. A batch may end within a command. */
import { ByteSink } from "../../base/bytes/byte-sink.ts";
import type { Pieces } from "../rdb/input.ts";

/** Pauses whenever a batch is full. The caller then takes it from the `CommandOutput`. */
export type Writing = Generator<void, void>;
export type Word = string | number | bigint | Uint8Array;

const BATCH_BYTES = 128 * 1024;

export class CommandOutput {
  /** For each command that was used, its smallest number of arguments after the key. */
  readonly used = new Map<string, number>();
  /** The length of the longest argument, and of the longest command. */
  longestArgument = 0;
  longestCommand = 0;
  private readonly sink = new ByteSink();
  private commandBytes = 0;
  private wordsLeft = 0;
  private completed = 0;
  private boundary = 0;

  constructor(private readonly key: string) {}

  get isFull(): boolean {
    return this.sink.length >= BATCH_BYTES;
  }

  /** Returns the batch, which is valid until the next write, the number of commands that end in it, and where the last of them ends. */
  take(): { readonly bytes: Uint8Array; readonly commands: number; readonly boundary: number } {
    const { sink, completed: commands, boundary } = this;
    const bytes = sink.buffer.subarray(0, sink.length);
    sink.length = 0;
    this.completed = 0;
    this.boundary = 0;
    return { bytes, commands, boundary };
  }

  /** Writes the name and the key of a command that has `count` more arguments. */
  begin(name: string, count: number): void {
    if (count < (this.used.get(name) ?? Infinity)) this.used.set(name, count);
    this.wordsLeft = count + 2;
    this.commandBytes = 0;
    this.sink.append(`*${count + 2}\r\n`);
    this.word(name);
    this.word(this.key);
  }

  *command(name: string, ...words: Word[]): Writing {
    this.begin(name, words.length);
    for (const word of words) this.word(word);
    if (this.isFull) yield;
  }

  /** Writes a short argument. */
  word(word: Word): void {
    const text = typeof word === "object" ? word : String(word);
    this.beginWord(text.length);
    this.sink.append(text);
    this.endWord();
  }

  /** Writes an argument of any length. */
  *argument(value: Pieces | number | bigint): Writing {
    if (typeof value === "object") {
      this.beginWord(value.length);
      for (const piece of value.pieces) {
        if (this.isFull) yield;
        this.sink.append(piece);
      }
      this.endWord();
    } else this.word(value);
    if (this.isFull) yield;
  }

  private beginWord(length: number): void {
    this.commandBytes += length;
    this.longestArgument = Math.max(this.longestArgument, length);
    this.longestCommand = Math.max(this.longestCommand, this.commandBytes);
    this.sink.append("$");
    this.sink.append(String(length));
    this.sink.append("\r\n");
  }

  private endWord(): void {
    this.sink.append("\r\n");
    if (--this.wordsLeft > 0) return;
    this.completed++;
    this.boundary = this.sink.length;
  }
}
