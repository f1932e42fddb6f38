/**
 * Writes commands in RESP to the stream of `RdbWriter`, which stops when memory is short. The number of a command's
 * arguments is known only at its end, so space for it is reserved, and the command is moved if it needs less.
 *
 * A snapshot may write in the middle of a command (`beforeWrite`), so this uses no state that commands use.
 */
import { copyBytes, writeText } from "../base/bytes";
import { ByteStream } from "../base/frame";
import { Entry } from "../keyspace/entry";
import { writeDouble17 } from "../protocol/double";
import { writeInt64, writeUint64 } from "../protocol/number";
import { StepLimits } from "../rdb/save-cursor";
import { RdbWriter } from "../rdb/writer";
import { LpElement, lpRead } from "../structures/listpack-element";
import { ID_TEXT_MAX, writeId } from "../structures/stream/id";

const CRLF: u16 = 0x0a0d;
/** `*` or `$`, up to ten digits, and the end of the line. */
const LINE_BYTES: u32 = 13;
/** A command with this many elements (AOF_REWRITE_ITEMS_PER_CMD in Redis) or bytes gets no more. */
const ELEMENTS_MAX: u32 = 64;
const BYTES_MAX: usize = 32 << 10;

const text: usize = memory.data(64, 16);
if (ID_TEXT_MAX > 64) ERROR("text must hold an identifier");

/** Start of the open command in the stream, and how many arguments it has; 0: no command is open. */
let start: usize = 0;
let count: u32 = 0;
let elements: u32 = 0;

export class CommandWriter {
  /** The entry whose key `keyed` writes. */
  static entry: usize = 0;

  /** Begins a command. */
  static begin(name: string): void {
    if (RdbWriter.spaceFor(LINE_BYTES) == 0) return;
    start = changetype<ByteStream>(RdbWriter.stream).length;
    RdbWriter.advance(LINE_BYTES);
    count = 0;
    CommandWriter.word(name);
  }

  /** Begins a command for the key of the current entry. */
  static keyed(name: string): void {
    CommandWriter.begin(name);
    CommandWriter.key();
  }

  /** Writes the key of the current entry. */
  static key(): void {
    CommandWriter.bytes(Entry.keyPtr(CommandWriter.entry), Entry.keyLength(CommandWriter.entry));
  }

  static listpackElement(p: usize): void {
    lpRead(p);
    CommandWriter.bytes(LpElement.ptr, LpElement.length);
  }

  /** Continues the open command, or begins another one for the key, with this name. */
  static element(name: string): void {
    if (count != 0) return;
    CommandWriter.keyed(name);
    elements = 0;
  }

  /** Must be called after each element. Ends commands that are long. Returns true when the step must end. */
  static endElement(): bool {
    const ends = StepLimits.countElement();
    const length = changetype<ByteStream>(RdbWriter.stream).length;
    elements++;
    if (ends || elements == ELEMENTS_MAX || length - start > BYTES_MAX) CommandWriter.end();
    return ends;
  }

  /** Ends the open command, if there is one. */
  static end(): void {
    const parts = count;
    count = 0;
    if (parts == 0 || RdbWriter.failed) return;
    const stream = changetype<ByteStream>(RdbWriter.stream);
    const at = stream.base + start;
    const length = writeLine(at, 42, parts);
    const spare = LINE_BYTES - length;
    if (spare == 0) return;
    const body = stream.length - start - LINE_BYTES;
    memory.copy(at + length, at + LINE_BYTES, body);
    stream.length -= spare;
  }

  static word(value: string): void {
    CommandWriter.bytes(text, writeText(text, value));
  }

  static bytes(ptr: usize, length: u32): void {
    const at = CommandWriter.argument(length, length);
    if (at == 0) return;
    copyBytes(at, ptr, length);
    store<u16>(at + length, CRLF);
    RdbWriter.advance(<usize>length + 2);
  }

  static int(value: i64): void {
    CommandWriter.bytes(text, <u32>writeInt64(text, value));
  }

  static score(value: f64): void {
    CommandWriter.bytes(text, <u32>writeDouble17(text, value));
  }

  static id(ms: u64, seq: u64): void {
    CommandWriter.bytes(text, writeId(text, ms, seq));
  }

  /** Writes the length of an argument. Returns the address for `reserved` bytes and the end of the line, or 0. */
  private static argument(length: u32, reserved: u32): usize {
    count++;
    const at = RdbWriter.spaceFor(<usize>reserved + LINE_BYTES + 2);
    if (at == 0) return 0;
    const header = writeLine(at, 36, length);
    RdbWriter.advance(header);
    return at + header;
  }

  // An argument that is written in pieces: `beginLong`, the bytes with `RdbWriter.bytes`, `endLong`.

  static beginLong(length: u32): void {
    CommandWriter.argument(length, 0);
  }

  static endLong(): void {
    RdbWriter.u16(CRLF);
  }

  // SET needs no space for its number of arguments, which is known: most data sets consist of strings.

  static beginSet(): void {
    const at = RdbWriter.spaceFor(LINE_BYTES);
    if (at == 0) return;
    RdbWriter.advance(writeLine(at, 42, 3));
    CommandWriter.word("SET");
    CommandWriter.key();
  }

  static endSet(): void {
    count = 0;
  }
}

function writeLine(at: usize, kind: u8, value: u32): u32 {
  store<u8>(at, kind);
  const digits = <u32>writeUint64(at + 1, value);
  store<u16>(at + 1 + digits, CRLF);
  return digits + 3;
}
