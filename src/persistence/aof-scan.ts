/**
 * Finds where the valid part of an append-only file ends, without executing it. When a machine has stopped while it
 * wrote the file, it may end in the middle of a command or of a transaction. `atoll check-aof` and the start of the
 * server use this.
 *
 * A file consists of commands and annotations:
 *
 *   *2 CRLF $4 CRLF INCR CRLF $1 CRLF a CRLF    the number of arguments, then each argument after its length
 *   #TS:1700000000 CRLF                         the time of the following commands, in seconds
 */
import { latin1Text } from "../base/bytes/bytes.ts";

/** What is wrong with a file, in Redis's words, and the offset of the line or argument. */
export interface AofFault {
  readonly offset: number;
  readonly reason: string;
}

/** An annotation line, including its line terminator, with its start and end offsets in the file. */
export interface Annotation {
  readonly text: string;
  readonly start: number;
  readonly end: number;
}

/** The scanner's state: which syntactic element the next byte belongs to. */
enum Part {
  /** The `*` of a command, or the `#` of an annotation. */
  Item = 0,
  /** The `$` before the length of an argument. */
  Argument = 1,
  /** The number after `*` or `$`. */
  Number = 2,
  /** The LF of the CRLF that follows the number. */
  NumberEnd = 3,
  Payload = 4,
  /** The CR and the LF that follow an argument. */
  PayloadEnd = 5,
  PayloadEnd2 = 6,
  Annotation = 7,
}

const star = 0x2a;
const hash = 0x23;
const dollar = 0x24;
const carriageReturn = 0x0d;
const lineFeed = 0x0a;
/** Only the beginning of an annotation is kept. */
const annotationBytesMax = 2048;

/** The length of MULTI, the longest command name that the scanner has to recognize. */
const nameBytesMax = 5;
const nameTextBytesMax = 64;
const multi = nameNumber("multi");
const exec = nameNumber("exec");

/** Packs a command name into a number, which is faster to build and compare than a string. */
function nameNumber(name: string): number {
  return [...name].reduce((number, letter) => number * 256 + letter.charCodeAt(0), 0);
}

export class AofScanner {
  /** Offset after the last whole command or annotation. */
  wholeEnd: number;
  /** The file offset of the MULTI whose EXEC has not been seen yet, if any. */
  multiStart: number | undefined;
  /** The time of the last annotation; 0 if there was none. */
  timestampSeconds = 0;
  /** The number of the current line. An argument counts as one line, an annotation as none, as in redis-check-aof. */
  line = 1;
  /** The first syntax error found, with its offset. */
  fault: AofFault | undefined;
  /**
   * True if the scan stopped at a timestamp annotation later than `secondsMax`. That annotation starts at `wholeEnd`.
   */
  isPastMax = false;
  /** Bytes of the current argument that have not been scanned yet. */
  payloadBytesLeft = 0;
  onAnnotation: ((annotation: Annotation) => void) | undefined;
  /** If this is set, a command whose name it refuses is a fault. */
  isKnownCommand: ((name: string) => boolean) | undefined;

  private offset: number;
  private part = Part.Item;
  /** Offset of the current line or argument. */
  private partStart: number;
  /**
   * The number parsed from the current `*` or `$` line, and whether it is an argument count (`*`) or a length (`$`).
   */
  private number = 0;
  private isCount = false;
  private argumentsLeft = 0;
  /** The name of the command in lower case if it has at most `nameBytesMax` bytes, see `nameNumber`. */
  private name = 0;
  private isName = false;
  /** The beginning of the command's name. It is collected only for `isKnownCommand`. */
  private nameText = "";
  /** The first byte of the expected CRLF, kept until the second byte arrives. */
  private endByte = 0;
  private annotation = "";

  /** Scanning starts at offset `start` of the file, and stops at an annotation that is later than `secondsMax`. */
  constructor(
    start = 0,
    private readonly secondsMax = Number.POSITIVE_INFINITY,
  ) {
    this.wholeEnd = start;
    this.offset = start;
    this.partStart = start;
  }

  /**
   * The length to truncate the file to if it ends at the current scan position. Equals the file's length if its last
   * command or transaction is complete.
   */
  get validEnd(): number {
    return this.multiStart ?? this.wholeEnd;
  }

  /** The offset of an annotation whose end has not been scanned yet. */
  get annotationStart(): number | undefined {
    return this.part === Part.Annotation ? this.partStart : undefined;
  }

  /**
   * Scans the next bytes of the file. Returns false once the scan has stopped, because of an error (`fault`) or the
   * time limit (`isPastMax`).
   */
  push(chunk: Uint8Array): boolean {
    const chunkStart = this.offset;
    let at = 0;
    while (at < chunk.length && this.fault === undefined && !this.isPastMax) {
      at = this.scan(chunk, at, chunkStart + at);
    }
    this.offset = chunkStart + at;
    return this.fault === undefined && !this.isPastMax;
  }

  /**
   * Called at the end of the file. Returns the error found earlier, or a fault that describes the incomplete tail, or
   * undefined if the file is valid.
   */
  faultAtEnd(): AofFault | undefined {
    if (this.fault !== undefined || this.isPastMax) return this.fault;
    if (this.offset === this.validEnd) return undefined;
    const offset = this.partStart;
    switch (this.part) {
      case Part.Item:
        return { offset, reason: "Reached EOF before reading EXEC for MULTI" };
      case Part.Payload:
      case Part.PayloadEnd:
      case Part.PayloadEnd2: {
        const got = this.offset - offset;
        return { offset, reason: `Expected to read ${this.number + 2} bytes, got ${got} bytes` };
      }
      default:
        return { offset, reason: "Reached EOF in the middle of a line" };
    }
  }

  /**
   * Scans one or more bytes starting with `chunk[at]`, whose file offset is `offset`. Returns the index of the next
   * unscanned byte in the chunk.
   */
  private scan(chunk: Uint8Array, at: number, offset: number): number {
    const byte = chunk[at] as number;
    switch (this.part) {
      case Part.Item:
        this.partStart = offset;
        if (byte === hash) {
          this.annotation = "#";
          this.part = Part.Annotation;
        } else this.beginNumber(byte, star);
        return at + 1;
      case Part.Argument:
        this.partStart = offset;
        this.beginNumber(byte, dollar);
        return at + 1;
      case Part.Number:
        return this.scanNumber(chunk, at);
      case Part.NumberEnd:
        if (this.endsLine(byte)) this.endNumber(offset + 1);
        return at + 1;
      case Part.Payload:
        return this.skipPayload(chunk, at);
      case Part.PayloadEnd:
        this.endByte = byte;
        this.part = Part.PayloadEnd2;
        return at + 1;
      case Part.PayloadEnd2:
        if (this.endsLine(byte)) this.endArgument(offset + 1);
        return at + 1;
      case Part.Annotation:
        return this.scanAnnotation(chunk, at, offset);
    }
  }

  private fail(reason: string): void {
    this.fault = { offset: this.partStart, reason };
  }

  private beginNumber(byte: number, prefix: number): void {
    if (byte !== prefix) {
      const [expected, found] = [prefix, byte].map((code) => String.fromCharCode(code));
      this.fail(`Expected prefix '${expected}', got: '${found}'`);
      return;
    }
    this.isCount = prefix === star;
    this.number = 0;
    this.part = Part.Number;
  }

  private scanNumber(chunk: Uint8Array, start: number): number {
    let { number } = this;
    let at = start;
    for (; at < chunk.length; at++) {
      const byte = chunk[at] as number;
      const digit = byte - 0x30;
      if (digit >= 0 && digit <= 9) number = number * 10 + digit;
      else {
        this.endByte = byte;
        this.part = Part.NumberEnd;
        at++;
        break;
      }
    }
    this.number = number;
    return at;
  }

  /** Returns whether the last two bytes are the end of a line. */
  private endsLine(byte: number): boolean {
    if (byte === lineFeed && this.endByte === carriageReturn) {
      this.line++;
      return true;
    }
    const found = [this.endByte, byte].map((code) => code.toString(16).padStart(2, "0")).join("");
    this.fail(`Expected \\r\\n, got: ${found}`);
    return false;
  }

  private endNumber(end: number): void {
    const { number } = this;
    if (this.isCount) {
      this.argumentsLeft = number;
      this.isName = true;
      this.name = 0;
      this.nameText = "";
      if (number > 0) this.part = Part.Argument;
      else this.endItem(end);
      return;
    }
    if (number > Number.MAX_SAFE_INTEGER) {
      const size = `string of ${number} bytes`;
      this.fail(`Expected to read ${size}, which is not in the suitable range`);
      return;
    }
    this.partStart = end;
    this.payloadBytesLeft = number;
    this.part = number > 0 ? Part.Payload : Part.PayloadEnd;
  }

  private skipPayload(chunk: Uint8Array, at: number): number {
    const end = Math.min(chunk.length, at + this.payloadBytesLeft);
    if (this.isName && this.number <= nameBytesMax) {
      for (let i = at; i < end; i++) this.name = this.name * 256 + ((chunk[i] as number) | 0x20);
    }
    if (this.isName && this.isKnownCommand !== undefined) {
      const missing = nameTextBytesMax - this.nameText.length;
      this.nameText += latin1Text(chunk.subarray(at, Math.min(end, at + missing)));
    }
    this.payloadBytesLeft -= end - at;
    if (this.payloadBytesLeft === 0) this.part = Part.PayloadEnd;
    return end;
  }

  private endArgument(end: number): void {
    if (this.isName && this.isKnownCommand?.(this.nameText) === false) {
      this.fail(
        `Unknown command '${this.nameText}'. Unless the server renames or adds it, the file is damaged`,
      );
      return;
    }
    this.isName = false;
    this.argumentsLeft--;
    if (this.argumentsLeft > 0) {
      this.part = Part.Argument;
      return;
    }
    if (this.name === multi) {
      if (this.multiStart !== undefined) {
        this.fail("Unexpected MULTI in AOF");
        return;
      }
      this.multiStart = this.wholeEnd;
    } else if (this.name === exec) {
      if (this.multiStart === undefined) {
        this.fail("Unexpected EXEC in AOF");
        return;
      }
      this.multiStart = undefined;
    }
    this.endItem(end);
  }

  private endItem(end: number): void {
    this.wholeEnd = end;
    this.part = Part.Item;
  }

  private scanAnnotation(chunk: Uint8Array, at: number, offset: number): number {
    const found = chunk.indexOf(lineFeed, at);
    const end = found < 0 ? chunk.length : found + 1;
    const missing = annotationBytesMax - this.annotation.length;
    this.annotation += latin1Text(chunk.subarray(at, Math.min(end, at + missing)));
    if (found >= 0) this.endAnnotation(offset + end - at);
    return end;
  }

  private endAnnotation(end: number): void {
    const [, seconds] = /^#TS:(\d+)\r\n$/.exec(this.annotation) ?? [];
    if (seconds !== undefined) {
      if (Number(seconds) > this.secondsMax) {
        this.isPastMax = true;
        return;
      }
      this.timestampSeconds = Number(seconds);
    }
    this.onAnnotation?.({ text: this.annotation, start: this.partStart, end });
    this.endItem(end);
  }
}

/** Returns true if a file with these first bytes begins with RDB data of Redis or Valkey, not with commands. */
export function beginsWithRdb(head: Uint8Array): boolean {
  return /^(?:REDIS|VALKEY)/.test(latin1Text(head.subarray(0, 6)));
}
