/** The input cursor shared by the parsers of JSON text, JSONPath and CBOR. */
import { Fault } from "./scratch";

export enum Char {
  End = -1,
  Space = 0x20,
  Bang = 0x21,
  Quote = 0x22,
  Dollar = 0x24,
  Apostrophe = 0x27,
  OpenParenthesis = 0x28,
  CloseParenthesis = 0x29,
  Star = 0x2a,
  Plus = 0x2b,
  Comma = 0x2c,
  Minus = 0x2d,
  Dot = 0x2e,
  Zero = 0x30,
  Colon = 0x3a,
  Question = 0x3f,
  At = 0x40,
  OpenBracket = 0x5b,
  Backslash = 0x5c,
  CloseBracket = 0x5d,
  OpenBrace = 0x7b,
  CloseBrace = 0x7d,
}

/** The letters after a backslash, and what each stands for. */
export const ESCAPE_LETTERS = '"\\bfnrt/';
export const ESCAPED = '"\\\b\f\n\r\t/';

/** Returns the index of a byte in a literal, or -1. */
export function placeIn(text: string, byte: i32): i32 {
  for (let i = 0; i < text.length; i++) if (byteOf(text, i) == byte) return i;
  return -1;
}

export function byteOf(text: string, index: i32): i32 {
  return load<u16>(changetype<usize>(text) + (index << 1));
}

export class Input {
  static start: usize = 0;
  static at: usize = 0;
  static end: usize = 0;

  static begin(ptr: usize, length: u32): void {
    Input.start = ptr;
    Input.at = ptr;
    Input.end = ptr + length;
  }

  @inline static get next(): i32 {
    return Input.at < Input.end ? <i32>load<u8>(Input.at) : Char.End;
  }

  @inline static get isAtDigit(): bool {
    return <u32>(Input.next - Char.Zero) <= 9;
  }

  static take(byte: i32): bool {
    if (Input.next != byte) return false;
    Input.at++;
    return true;
  }

  /** Skips blanks, and returns the byte after them. */
  static peek(): i32 {
    let byte = Input.next;
    while (byte <= Char.Space && (byte == Char.Space || byte == 10 || byte == 13 || byte == 9)) {
      Input.at++;
      byte = Input.next;
    }
    return byte;
  }

  /** As `take`, after blanks. */
  static takeMark(byte: i32): bool {
    Input.peek();
    return Input.take(byte);
  }

  static takeWord(word: string): bool {
    if (Input.end - Input.at < <usize>word.length) return false;
    for (let i = 0; i < word.length; i++) {
      if (<i32>load<u8>(Input.at + i) != byteOf(word, i)) return false;
    }
    Input.at += word.length;
    return true;
  }

  /** Skips a character of UTF-8 (RFC 3629, section 4) that ends before `end`. */
  static takeCharacter(end: usize): bool {
    const first = <u32>load<u8>(Input.at);
    const bytes: u32 = first < 0x80 ? 1 : clz(~(first << 24));
    let isValid = first < 0x80 || (first >= 0xc2 && first <= 0xf4 && end - Input.at >= bytes);
    let code = first & (0x7f >> bytes);
    for (let i: u32 = 1; i < bytes && isValid; i++) {
      const byte = <u32>load<u8>(Input.at + i);
      isValid = byte >> 6 == 2;
      code = (code << 6) | (byte & 63);
    }
    if (bytes == 3 && (code < 0x800 || code - 0xd800 < 0x800)) isValid = false;
    if (bytes == 4 && (code < 0x10000 || code > 0x10ffff)) isValid = false;
    if (!isValid) return Input.fail("ERR invalid UTF-8");
    Input.at += bytes;
    return true;
  }

  /** Sets a fault at the current place. Returns false. */
  static fail(text: string): bool {
    return Fault.set(text, <i32>(Input.at - Input.start));
  }
}

const EACH_BYTE: u64 = 0x0101010101010101;

/** Skips words of eight bytes that need no closer look in a string: ASCII without controls, backslashes and `quote`. */
export function skipPlain(at: usize, end: usize, quote: i32): usize {
  for (; end - at >= 8; at += 8) {
    const word = load<u64>(at);
    const quotes = (word ^ (EACH_BYTE * quote)) - EACH_BYTE;
    const backslashes = (word ^ (EACH_BYTE * Char.Backslash)) - EACH_BYTE;
    const controls = word - EACH_BYTE * Char.Space;
    const special = (word | quotes | backslashes | controls) & (EACH_BYTE << 7);
    if (special != 0) return at + <usize>(ctz(special) >> 3);
  }
  return at;
}
