/** Reads JSON token by token, for `json-decode.ts`. The text ends with a zero byte. */
import { JsonOption, LuaWord } from "../lua-abi";
import { parseBound, parseDouble, parsedDouble } from "../protocol/double";
import { LuaState, lua_pushboolean, lua_pushlightuserdata, lua_pushnumber } from "./api";
import { digitValue, isDigit, isSign, startsWith } from "./characters";
import { jsonOption } from "./json-options";
import { Char } from "./marks";
import { outputLength, writeByte, writeBytes } from "./output";
import { Shared } from "./values";
import { pushString } from "./young-strings";

/** A mark such as `{` is its own token. */
export enum Token {
  End = 0,
  String = 1,
  Number = 2,
  Boolean = 3,
  Null = 4,
  Invalid = 5,
}

/** The next byte to read. */
export let at: usize = 0;
export let token: i32 = Token.End;
/** Where the token begins, or what is wrong with it. */
export let tokenStart: usize = 0;
let problem: string = "";
let number: f64 = 0;
/** The content of a string: in the source, or after the end of the output if it has escapes. */
let content: usize = 0;
let contentLength: usize = 0;

export function beginTokens(text: usize): void {
  at = text;
}

/** Pushes the token's value. Returns false if it is none. */
export function pushToken(state: LuaState): bool {
  if (token == Token.String) pushString(state, content, contentLength);
  else if (token == Token.Number) lua_pushnumber(state, number);
  else if (token == Token.Boolean) lua_pushboolean(state, load<u8>(tokenStart) == Char.True);
  else if (token == Token.Null) lua_pushlightuserdata(state, 0);
  else return false;
  return true;
}

/** Returns what error messages call the token. */
export function tokenName(): string {
  if (token == Token.End) return "T_END";
  if (token == Token.String) return "T_STRING";
  if (token == Token.Number) return "T_NUMBER";
  if (token == Token.Boolean) return "T_BOOLEAN";
  if (token == Token.Null) return "T_NULL";
  if (token == Token.Invalid) return problem;
  if (token == Char.OpenBrace) return "T_OBJ_BEGIN";
  if (token == Char.CloseBrace) return "T_OBJ_END";
  if (token == Char.OpenBracket) return "T_ARR_BEGIN";
  if (token == Char.CloseBracket) return "T_ARR_END";
  return token == Char.Colon ? "T_COLON" : "T_COMMA";
}

export function nextToken(): void {
  let byte = <i32>load<u8>(at);
  while (byte == Char.Space || byte == Char.Newline || byte == Char.Return || byte == Char.Tab) {
    byte = load<u8>(++at);
  }
  tokenStart = at;
  if (byte == Char.Quote) readString();
  else if (isMark(byte)) {
    token = byte;
    at++;
  } else if (byte == 0) token = Token.End;
  else readWord(byte);
}

function isMark(byte: i32): bool {
  if (byte == Char.Colon || byte == Char.Comma) return true;
  return (byte | 0x20) == Char.OpenBrace || (byte | 0x20) == Char.CloseBrace;
}

function readWord(byte: i32): void {
  const isLenient = jsonOption(JsonOption.DecodeInvalidNumbers) != 0;
  if (byte == Char.Minus || isDigit(byte)) {
    if (isLenient || !isForeignNumber()) readNumber();
    else refuse("invalid number");
  } else if (reads("true") || reads("false")) token = Token.Boolean;
  else if (reads("null")) token = Token.Null;
  else if (isLenient && isForeignNumber()) readNumber();
  else refuse("invalid token");
}

function refuse(reason: string): void {
  token = Token.Invalid;
  tokenStart = at;
  problem = reason;
}

function reads(word: string): bool {
  if (!startsWith(at, word)) return false;
  at += word.length;
  return true;
}

/** Returns true before a number that JSON does not allow, but C does. */
function isForeignNumber(): bool {
  if (load<u8>(at) == Char.Plus) return true;
  const from = load<u8>(at) == Char.Minus ? at + 1 : at;
  if (load<u8>(from) == Char.Zero && isDigit(load<u8>(from, 1))) return true;
  return (
    startsWith(from, "0x", true) || startsWith(from, "inf", true) || startsWith(from, "nan", true)
  );
}

function afterDigits(from: usize, base: u32 = 10): usize {
  while (digitValue(load<u8>(from)) < base) from++;
  return from;
}

/** Returns the end of the number without a sign that begins at `from`; `from` if there is none. */
function afterNumber(from: usize): usize {
  if (startsWith(from, "inf", true)) return from + (startsWith(from, "infinity", true) ? 8 : 3);
  if (startsWith(from, "nan", true)) return from + 3;
  if (startsWith(from, "0x", true)) {
    const end = afterDigitsAndExponent(from + 2, 16);
    if (end != from + 2) return end;
  }
  return afterDigitsAndExponent(from, 10);
}

/** Returns `from` if there is no digit before or after a point. */
function afterDigitsAndExponent(from: usize, base: u32): usize {
  let end = afterDigits(from, base);
  const hasPoint = load<u8>(end) == Char.Point;
  if (end == from && !(hasPoint && digitValue(load<u8>(from, 1)) < base)) return from;
  if (hasPoint) end = afterDigits(end + 1, base);
  if (!startsWith(end, base == 16 ? "p" : "e", true)) return end;
  const exponent = end + (isSign(load<u8>(end, 1)) ? 2 : 1);
  return isDigit(load<u8>(exponent)) ? afterDigits(exponent) : end;
}

function readNumber(): void {
  const from = isSign(load<u8>(at)) ? at + 1 : at;
  const end = afterNumber(from);
  if (end == from) return refuse("invalid number");
  const length = <i32>(end - at);
  number = parseDouble(at, length) || parseBound(at, length) ? parsedDouble() : NaN;
  token = Token.Number;
  at = end;
}

/** Moves on to the next quote, backslash or zero byte. */
function skipPlain(): void {
  let end = at;
  for (let byte = <i32>load<u8>(end); byte != Char.Quote; byte = load<u8>(++end)) {
    if (byte == Char.Backslash || byte == 0) break;
  }
  at = end;
}

function readString(): void {
  token = Token.String;
  content = ++at;
  skipPlain();
  contentLength = at - content;
  if (load<u8>(at) != Char.Quote) readEscaped();
  if (token == Token.String) at++;
}

/** Reads the rest of a string that has escapes. */
function readEscaped(): void {
  const start = outputLength();
  writeBytes(content, contentLength);
  while (token == Token.String && load<u8>(at) != Char.Quote) {
    if (load<u8>(at) == 0) refuse("unexpected end of string");
    else if (load<u8>(at) == Char.Backslash) readEscape();
    else {
      const from = at;
      skipPlain();
      writeBytes(from, at - from);
    }
  }
  content = Shared.get(LuaWord.OutputAddress) + start;
  contentLength = outputLength() - start;
  Shared.set(LuaWord.OutputLength, start);
}

function readEscape(): void {
  if (startsWith(at, "\\u")) return readCodePoint();
  const letters = '"\\/btnfr';
  for (let index = 0; index < letters.length; index++) {
    if (letters.charCodeAt(index) != load<u8>(at, 1)) continue;
    writeByte('"\\/\b\t\n\f\r'.charCodeAt(index));
    at += 2;
    return;
  }
  refuse("invalid escape code");
}

/** Reads `\uXXXX`, or two of them that form one character, and writes it in UTF-8. */
function readCodePoint(): void {
  let point = unitAt(at);
  if ((point & 0xfc00) == 0xd800) {
    const second = unitAt(at + 6);
    point =
      (second & 0xfc00) == 0xdc00 ? (((point & 0x3ff) << 10) | (second & 0x3ff)) + 0x10000 : -1;
  } else if ((point & 0xfc00) == 0xdc00) point = -1;
  if (point < 0) return refuse("invalid unicode escape code");
  at += point > 0xffff ? 12 : 6;
  if (point < 0x80) return writeByte(point);
  let following = 1 + <i32>(point > 0x7ff) + <i32>(point > 0xffff);
  writeByte((0xff80 >> following) | (point >> (6 * following)));
  while (following-- > 0) writeByte(0x80 | ((point >> (6 * following)) & 0x3f));
}

/** Returns -1 if there is no `\uXXXX`. */
function unitAt(from: usize): i32 {
  if (!startsWith(from, "\\u")) return -1;
  let unit = 0;
  for (let index: usize = 2; index < 6; index++) {
    const digit = <i32>digitValue(load<u8>(from + index));
    if (digit > 15) return -1;
    unit = unit * 16 + digit;
  }
  return unit;
}
