/**
 * `string.format` with 64-bit integers. In WebAssembly, Lua's own implementation uses 32-bit integers, which cannot
 * hold a timestamp in milliseconds.
 */
import { writeDouble } from "../protocol/double";
import { writeInt64 } from "../protocol/number";
import {
  LuaState,
  lua_pushvalue,
  luaL_addlstring,
  luaL_addvalue,
  luaL_buffinit,
  luaL_checknumber,
  luaL_pushresult,
  sprintf,
} from "./api";
import { longAt, stringAt, toUnsignedLong } from "./arguments";
import { isDigit, isOneOf, lengthUntilZero } from "./characters";
import { fail, failArgument } from "./errors";
import { Char } from "./marks";
import { LuaString, stackSize } from "./values";

const FLAGS_MAX: usize = 5;
/** A string of this length is longer than any width. */
const LONG_STRING: usize = 100;

/** A `luaL_Buffer`: three words and 1 024 bytes. Nothing that is called here formats again. */
const buffer: usize = memory.data(12 + 1024, 8);
/** One conversion for `sprintf`, its argument, and its result. The longest is that of `%99.99f`. */
const form: usize = memory.data(24, 8);
const argument: usize = memory.data(8, 8);
export const printed: usize = memory.data(512, 8);

export function format(state: LuaState): i32 {
  const count = stackSize(state);
  const pattern = stringAt(state, 1);
  const end = pattern.text + pattern.length;
  luaL_buffinit(state, buffer);
  for (let at = pattern.text, index = 1; at < end; at++) {
    const from = at;
    while (at < end && load<u8>(at) != Char.Percent) at++;
    luaL_addlstring(buffer, from, at - from);
    if (at == end) break;
    if (load<u8>(at, 1) == Char.Percent) luaL_addlstring(buffer, ++at, 1);
    else {
      if (++index > count) failArgument(state, index, "no value");
      const letter = afterModifiers(state, at + 1);
      convert(state, index, at, letter);
      at = letter;
    }
  }
  luaL_pushresult(buffer);
  return 1;
}

function afterTwoDigits(at: usize): usize {
  if (!isDigit(load<u8>(at))) return at;
  return at + (isDigit(load<u8>(at, 1)) ? 2 : 1);
}

/** Skips flags, width and precision. */
function afterModifiers(state: LuaState, from: usize): usize {
  let at = from;
  while (isOneOf(load<u8>(at), "-+ #0")) at++;
  if (at - from > FLAGS_MAX) fail(state, "invalid format (repeated flags)");
  at = afterTwoDigits(at);
  if (load<u8>(at) == Char.Point) at = afterTwoDigits(at + 1);
  if (isDigit(load<u8>(at))) fail(state, "invalid format (width or precision too long)");
  return at;
}

/** Adds an argument. Its conversion begins with the percent sign at `from`, and has its letter at `last`. */
function convert(state: LuaState, index: i32, from: usize, last: usize): void {
  const letter = <u32>load<u8>(last);
  const isPlain = last == from + 1;
  let isLong = false;
  if (isOneOf(letter, "s")) {
    const given = stringAt(state, index);
    if (given.length >= LONG_STRING && !hasPrecision(from, last)) {
      lua_pushvalue(state, index);
      return luaL_addvalue(buffer);
    }
    if (isPlain) return luaL_addlstring(buffer, given.text, lengthUntilZero(given.text));
    store<usize>(argument, given.text);
  } else if (isOneOf(letter, "di")) {
    const value = longAt(state, index);
    if (isPlain) return luaL_addlstring(buffer, printed, writeInt64(printed, value));
    store<i64>(argument, value);
    isLong = true;
  } else if (isOneOf(letter, "ouxX")) {
    store<u64>(argument, toUnsignedLong(luaL_checknumber(state, index)));
    isLong = true;
  } else if (isOneOf(letter, "eEfgG")) store<f64>(argument, luaL_checknumber(state, index));
  else if (isOneOf(letter, "c")) {
    const code = longAt(state, index);
    store<i32>(argument, code == <i32>code ? <i32>code : 0);
  } else if (isOneOf(letter, "q")) return addQuoted(stringAt(state, index));
  else if (letter == 0) fail(state, "invalid option '%' to 'format'");
  else fail(state, "invalid option '%@' to 'format'", letter);
  let end = form;
  for (let at = from; at < last; at++) store<u8>(end++, load<u8>(at));
  // The last two bytes are the letter and a zero. "ll" may precede them.
  store<u32>(end, isLong ? 0x6c6c | (letter << 16) : letter);
  luaL_addlstring(buffer, printed, print());
}

function hasPrecision(from: usize, last: usize): bool {
  while (from < last && load<u8>(from) != Char.Point) from++;
  return from < last;
}

function print(): usize {
  sprintf(printed, form, argument);
  return lengthUntilZero(printed);
}

function addText(text: string): void {
  for (let index = 0; index < text.length; index++) {
    store<u8>(printed + index, text.charCodeAt(index));
  }
  luaL_addlstring(buffer, printed, text.length);
}

function addQuoted(given: LuaString): void {
  addText('"');
  for (let at = given.text; at < given.text + given.length; at++) {
    const byte = <i32>load<u8>(at);
    if (byte == Char.Quote || byte == Char.Backslash || byte == Char.Newline) addText("\\");
    if (byte == Char.Return) addText("\\r");
    else if (byte == 0) addText("\\000");
    else luaL_addlstring(buffer, at, 1);
  }
  addText('"');
}

/** Writes a number to `printed` as `%.<precision>g` does, for up to 15 digits. Returns the length. */
export function printNumber(value: f64, precision: i32): usize {
  // If the shortest text that means this double has few digits, the digits after them round to zero.
  const length = writeDouble(printed, value, false);
  if (value == 0 || !F64.isFinite(value)) return length;
  if (length <= precision && abs(value) >= 1e-3 && abs(value) < 1e15 && !hasExponent(length)) {
    return length;
  }
  // "%.", two digits, "g"
  const digits = <u64>((precision / 10) | ((precision % 10) << 8));
  store<u64>(form, 0x67_3030_2e25 + (digits << 16));
  store<f64>(argument, value);
  return print();
}

function hasExponent(length: i32): bool {
  while (length > 0 && load<u8>(printed + length - 1) <= 0x39) length--;
  return length > 0;
}
