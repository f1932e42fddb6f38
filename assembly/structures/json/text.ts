/**
 * Serializes values as JSON text without allocating. A first pass measures the length, and keeps the text if it is
 * short. A long text is generated a second time, directly at its destination. A snapshot may call this in the middle of
 * a command, so it must not use `Scratch`.
 */
import { copyBytes, writeText } from "../../base/bytes";
import { Arg } from "../../base/frame";
import { byteOf, Char, ESCAPE_LETTERS, ESCAPED, placeIn, skipPlain } from "./input";
import { NUMBER_TEXT_MAX, writeJsonNumber } from "./number";
import { Json, Kind, Tag } from "./value";

export const KEPT_BYTES: u32 = 64 << 10;
const kept: usize = memory.data(KEPT_BYTES, 16);
const piece: usize = memory.data(NUMBER_TEXT_MAX, 16);

let target: usize = 0;
let room: u64 = 0;
let lengthMax: u64 = 0;
let level: u32 = 0;
let subject: usize = 0;
let writer: () => void = (): void => unreachable();

function writeSubject(): void {
  Text.value(subject);
}

/** The arguments of the current command that hold these strings; 0: none. */
export class Layout {
  static indent: u32 = 0;
  static newline: u32 = 0;
  static space: u32 = 0;
}

export class Text {
  static length: u64 = 0;

  /** Runs the first pass, which `write` makes with the functions below. Returns false if the text exceeds the limit. */
  static measure(write: () => void, bytesMax: u64): bool {
    writer = write;
    lengthMax = bytesMax;
    runPass(kept, KEPT_BYTES);
    return !Text.isTooLong;
  }

  static measureValue(value: usize): u32 {
    subject = value;
    Text.measure(writeSubject, u64.MAX_VALUE);
    return <u32>Text.length;
  }

  /** The address of the measured text; 0 if it was too long to be kept. */
  static get ptr(): usize {
    return Text.length <= KEPT_BYTES ? kept : 0;
  }

  static copyTo(ptr: usize): void {
    if (Text.ptr != 0) copyBytes(ptr, kept, <u32>Text.length);
    else runPass(ptr, Text.length);
  }

  @inline static get isTooLong(): bool {
    return Text.length > lengthMax;
  }

  static open(bracket: Char): void {
    putByte(bracket);
    level++;
  }

  /** Begins an element or member. */
  static item(isFirst: bool): void {
    if (!isFirst) putByte(Char.Comma);
    breakLine();
  }

  static name(ptr: usize, length: u32): void {
    putString(ptr, length);
    putByte(Char.Colon);
    putArgument(Layout.space);
  }

  static close(bracket: Char, isEmpty: bool): void {
    level--;
    if (!isEmpty) breakLine();
    putByte(bracket);
  }

  static value(value: usize): void {
    const kind = Json.kind(value);
    if (kind == Kind.String) putString(Json.body(value), Json.length(value));
    else if (kind >= Kind.Array) putContainer(value, kind == Kind.Object);
    else if (kind >= Kind.Integer) putBytes(piece, writeJsonNumber(piece, value));
    else putBytes(piece, writeText(piece, wordOf(value)));
  }
}

/** Returns the text of null or a boolean. */
export function wordOf(value: usize): string {
  return Json.tag(value) == Tag.Null ? "null" : Json.tag(value) == Tag.True ? "true" : "false";
}

function runPass(ptr: usize, bytes: u64): void {
  target = ptr;
  room = bytes;
  Text.length = 0;
  writer();
}

export function putByte(byte: i32): void {
  if (Text.length < room) store<u8>(target + <usize>Text.length, byte);
  Text.length++;
}

function putBytes(ptr: usize, length: u32): void {
  if (Text.length + length <= room) copyBytes(target + <usize>Text.length, ptr, length);
  Text.length += length;
}

function putArgument(index: u32): void {
  if (index != 0) putBytes(Arg.ptr(index), Arg.length(index));
}

function breakLine(): void {
  putArgument(Layout.newline);
  if (Layout.indent == 0 || Arg.length(Layout.indent) == 0) return;
  for (let i: u32 = 0; i < level; i++) putArgument(Layout.indent);
}

function putContainer(container: usize, isObject: bool): void {
  const first = Json.body(container);
  const end = Json.end(container);
  Text.open(isObject ? Char.OpenBrace : Char.OpenBracket);
  for (let at = first; at < end && !Text.isTooLong; at = Json.end(at)) {
    Text.item(at == first);
    if (isObject) {
      Text.name(Json.body(at), Json.length(at));
      at = Json.end(at);
    }
    Text.value(at);
  }
  Text.close(isObject ? Char.CloseBrace : Char.CloseBracket, first == end);
}

function putString(ptr: usize, length: u32): void {
  putByte(Char.Quote);
  putEscaped(ptr, ptr + length);
  putByte(Char.Quote);
}

export function putEscaped(plain: usize, end: usize): void {
  for (let at = skipPlain(plain, end, Char.Quote); at < end; at++) {
    const byte = <i32>load<u8>(at);
    if (byte >= Char.Space && byte != Char.Quote && byte != Char.Backslash) continue;
    putBytes(plain, <u32>(at - plain));
    putEscape(byte);
    plain = at + 1;
    at = skipPlain(plain, end, Char.Quote) - 1;
  }
  putBytes(plain, <u32>(end - plain));
}

function putEscape(byte: i32): void {
  const index = placeIn(ESCAPED, byte);
  putByte(Char.Backslash);
  if (index < 0) putBytes(piece, writeText(piece, byte < 16 ? "u000" : "u001"));
  putByte(index < 0 ? byteOf("0123456789abcdef", byte & 15) : byteOf(ESCAPE_LETTERS, index));
}
