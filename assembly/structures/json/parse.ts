/** Parses JSON text (RFC 8259) into `Scratch.values`. On an error, the functions set `Fault` and return false. */
import { parseBound, parsedDouble } from "../../protocol/double";
import { hexDigit } from "../../protocol/inline";
import { parsedInt64, parseInt64 } from "../../protocol/number";
import { Build } from "./build";
import { byteOf, Char, ESCAPE_LETTERS, ESCAPED, Input, placeIn, skipPlain } from "./input";
import { Fault, Scratch } from "./scratch";
import { DOCUMENT_BYTES_MAX, Kind, Tag } from "./value";

export function parseJson(ptr: usize, length: u32): bool {
  Input.begin(ptr, length);
  if (Input.takeWord("\xef\xbb\xbf"))
    return Fault.set("ERR invalid JSON: it begins with a byte order mark");
  // The stored form is seldom longer than the text, so the buffer need not double.
  if (!Scratch.values.reserve(min(length, DOCUMENT_BYTES_MAX) + 64) || !parseValue(0)) return false;
  return Input.peek() == Char.End || Input.fail("ERR invalid JSON: trailing characters");
}

function parseValue(depth: u32): bool {
  Input.peek();
  if (Input.take(Char.OpenBrace)) return parseContainer(Kind.Object, depth);
  if (Input.take(Char.OpenBracket)) return parseContainer(Kind.Array, depth);
  return parseScalar("ERR invalid JSON: expected a value");
}

export function parseScalar(error: string): bool {
  if (Input.next == Char.Quote) return parseString();
  if (Input.isAtDigit || Input.next == Char.Minus) return parseNumber();
  if (Input.takeWord("true")) return Build.byte(Tag.True);
  if (Input.takeWord("false")) return Build.byte(Tag.False);
  return Input.takeWord("null") ? Build.byte(Tag.Null) : Input.fail(error);
}

function parseContainer(kind: Kind, depth: u32): bool {
  if (!Build.nest(depth)) return false;
  const start = Build.open(kind);
  const last = kind == Kind.Object ? Char.CloseBrace : Char.CloseBracket;
  let count: u32 = 0;
  for (; !Input.takeMark(last); count++) {
    if (count > 0 && !Input.take(Char.Comma))
      return Input.fail("ERR invalid JSON: expected a comma or a closing bracket");
    if ((kind == Kind.Object && !parseName()) || !parseValue(depth + 1)) return false;
  }
  return Build.closeRead(start, count);
}

function parseName(): bool {
  if (Input.peek() != Char.Quote) return Input.fail("ERR invalid JSON: expected a name in quotes");
  if (!parseString()) return false;
  return Input.takeMark(Char.Colon) || Input.fail("ERR invalid JSON: expected a colon");
}

/** Reads a string between the current byte and its like. Paths also have single quotes, and raw control characters. */
export function parseString(isInPath: bool = false): bool {
  const quote = Input.next;
  const start = Build.open(Kind.String);
  let plain = ++Input.at;
  while (true) {
    Input.at = skipPlain(Input.at, Input.end, quote);
    const byte = Input.next;
    if (byte == Char.End) return Input.fail("ERR a string has no closing quote");
    if (byte < Char.Space && !isInPath)
      return Input.fail("ERR a control character in a string is not escaped");
    if (byte == quote || byte == Char.Backslash) {
      if (!Build.bytes(plain, <u32>(Input.at++ - plain))) return false;
      if (byte == quote) return Build.close(start, 0);
      if (!parseEscape(quote)) return false;
      plain = Input.at;
    } else if (!Input.takeCharacter(Input.end)) return false;
  }
}

function parseEscape(quote: i32): bool {
  if (Input.take(quote)) return Build.byte(quote);
  const index = placeIn(ESCAPE_LETTERS, Input.next);
  if (index >= 0) {
    Input.at++;
    return Build.byte(byteOf(ESCAPED, index));
  }
  let code = parseUnit();
  if (code < 0) return Input.fail("ERR invalid escape in a string");
  if (code >= 0xd800 && code < 0xe000) {
    const low = code < 0xdc00 && Input.take(Char.Backslash) ? parseUnit() : -1;
    if (low < 0xdc00 || low >= 0xe000) return Input.fail("ERR lone surrogate in a string");
    code = 0x10000 + ((code & 0x3ff) << 10) + (low & 0x3ff);
  }
  if (code < 0x80) return Build.byte(code);
  let more = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  Build.byte((0xff80 >> more) | (code >> (6 * more)));
  while (more-- > 0) Build.byte(0x80 | ((code >> (6 * more)) & 63));
  return !Fault.any;
}

/** Reads `u` and four hexadecimal digits. Returns -1 for anything else. */
function parseUnit(): i32 {
  if (!Input.takeWord("u")) return -1;
  let unit = 0;
  for (let i = 0; i < 4; i++, Input.at++) {
    const digit = hexDigit(Input.next);
    if (digit < 0) return -1;
    unit = (unit << 4) | digit;
  }
  return unit;
}

function takeDigits(): bool {
  if (!Input.isAtDigit) return Input.fail("ERR invalid number");
  while (Input.isAtDigit) Input.at++;
  return true;
}

function parseNumber(): bool {
  const start = Input.at;
  const isNegative = Input.take(Char.Minus);
  if (!Input.take(Char.Zero) && !takeDigits()) return false;
  const wholeEnd = Input.at;
  if (Input.take(Char.Dot) && !takeDigits()) return false;
  if (Input.takeWord("e") || Input.takeWord("E")) {
    if (!Input.take(Char.Minus)) Input.take(Char.Plus);
    if (!takeDigits()) return false;
  }
  const length = <i32>(Input.at - start);
  if (Input.at == wholeEnd) {
    if (parseInt64(start, length)) return Build.integer(parsedInt64());
    if (!isNegative && parseInt64(start, length - 1)) {
      const tens = <u64>parsedInt64();
      const last = <u64>(load<u8>(wholeEnd - 1) & 15);
      if (tens <= (u64.MAX_VALUE - last) / 10) return Build.unsigned(tens * 10 + last);
    }
  }
  // An integer beyond 64 bits becomes a float, and so does -0.
  if (parseBound(start, length) && F64.isFinite(parsedDouble())) return Build.float(parsedDouble());
  return Input.fail("ERR number out of range");
}
