/** Encodes the commands that recreate one large key, in batches of bounded size. A batch may end within a command. */

import type { ByteSink } from "../../base/bytes/byte-sink.ts";
import { latin1 } from "../../base/bytes/bytes.ts";
import type { Pieces } from "../rdb/input.ts";

/** Pauses whenever a batch is full. The caller then takes it from the `CommandOutput`. */
export type Writing = Generator<void, void>;
export type Word = string | number | bigint | Uint8Array;

const BATCH_BYTES = 128 * 1024;
/** What precedes each short argument. */
const headers = Array.from({ length: 256 }, (_, length) => `$${length}\r\n`);
const CR = 13;
const LF = 10;
const noPause: readonly undefined[] = [];
const onePause: readonly undefined[] = [undefined];

export interface Batch {
  /** Valid until the next write. */
  readonly bytes: Uint8Array;
  /** The number of commands that end in the batch, and where the last of them ends. */
  readonly commands: number;
  readonly boundary: number;
}

export class CommandOutput {
  /** For each command that was used, its smallest number of arguments after the key. */
  readonly used = new Map<string, number>();
  /** Commands, without their key, that run in the transaction that gives the value its real name. */
  readonly closing: [string, ...string[]][] = [];
  /** The length of the longest argument, and of the longest command. */
  longestArgument = 0;
  longestCommand = 0;
  /** The start of the last command, which the next one usually repeats. */
  private head = { name: "", count: 0, bytes: latin1("") };
  private batchBytes = 0;
  private commandBytes = 0;
  private wordsLeft = 0;
  private completed = 0;
  private boundary = 0;

  /** Without a sink, the commands are only measured. */
  constructor(
    readonly key: string,
    private readonly sink?: ByteSink,
  ) {
    sink?.clear(Infinity);
  }

  take(): Batch {
    const { sink, completed: commands, boundary } = this;
    const bytes = sink?.buffer.subarray(0, sink.length) ?? new Uint8Array();
    sink?.clear(Infinity);
    this.batchBytes = 0;
    this.completed = 0;
    this.boundary = 0;
    return { bytes, commands, boundary };
  }

  /** Writes the name and the key of a command that has `count` more arguments. */
  begin(name: string, count: number): void {
    const { key } = this;
    if (name !== this.head.name || count !== this.head.count) {
      if (count < (this.used.get(name) ?? Infinity)) this.used.set(name, count);
      const text = `*${count + 2}\r\n$${name.length}\r\n${name}\r\n$${key.length}\r\n${key}\r\n`;
      this.head = { name, count, bytes: latin1(text) };
    }
    this.wordsLeft = count;
    this.commandBytes = key.length;
    this.append(this.head.bytes);
  }

  /** As with `argument`, the caller passes the result on with `yield*`. */
  command(name: string, ...words: Word[]): Iterable<void> {
    this.begin(name, words.length);
    for (const word of words) this.word(word);
    return this.pauses();
  }

  /** Writes a short argument. */
  word(word: Word): void {
    const text = typeof word === "object" ? word : `${word}`;
    this.beginWord(text.length);
    this.append(text);
    this.endWord();
  }

  /** Writes an argument of any length. Most are short, and need no generator. */
  argument(value: Pieces | number | bigint): Iterable<void> {
    if (typeof value !== "object") this.word(value);
    else if (value.length > BATCH_BYTES) return this.longArgument(value);
    else {
      this.beginWord(value.length);
      for (const piece of value.pieces) this.append(piece);
      this.endWord();
    }
    return this.pauses();
  }

  private *longArgument({ length, pieces }: Pieces): Writing {
    this.beginWord(length);
    for (const piece of pieces) {
      this.append(piece);
      yield* this.pauses();
    }
    this.endWord();
  }

  private pauses(): Iterable<void> {
    return this.batchBytes < BATCH_BYTES ? noPause : onePause;
  }

  private append(text: string | Uint8Array): void {
    this.batchBytes += text.length;
    this.sink?.append(text);
  }

  private beginWord(length: number): void {
    this.commandBytes += length;
    if (length > this.longestArgument) this.longestArgument = length;
    this.append(headers[length] ?? `$${length}\r\n`);
  }

  private endWord(): void {
    this.sink?.byte(CR);
    this.sink?.byte(LF);
    if (--this.wordsLeft > 0) return;
    this.completed++;
    this.boundary = this.sink?.length ?? 0;
    this.longestCommand = Math.max(this.longestCommand, this.commandBytes);
  }
}
