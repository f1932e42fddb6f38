/**
 * The library `struct`: numbers and strings as the bytes of a C structure
 * (https://www.inf.puc-rio.br/~roberto/struct/). Sizes are those of a 64-bit machine.
 */
import { valueSteps } from "../lua-abi";
import {
  LuaState,
  lua_checkstack,
  lua_pushlstring,
  lua_pushnil,
  lua_pushnumber,
  luaL_checknumber,
} from "./api";
import { optionalLongAt, stringAt, toLong, toUnsignedLong, withPlainNaN } from "./arguments";
import { isDigit, lengthUntilZero } from "./characters";
import { fail, failArgument } from "./errors";
import { Char } from "./marks";
import { extend, outputLength, pushOutput, writeByte, writeBytes } from "./output";
import { LuaString, pop } from "./values";
import { spend } from "./watchdog";

const INTEGER_SIZE_MAX: i32 = 32;
const ALIGNMENT_MAX: i32 = 8;

/** The characters of a format. Integers without a sign have the capital letter. */
enum Option {
  Byte = 0x62, // b
  Short = 0x68, // h
  Integer = 0x69, // i
  Long = 0x6c, // l
  Size = 0x54, // T
  Float = 0x66, // f
  Double = 0x64, // d
  Gap = 0x78, // x
  Characters = 0x63, // c
  String = 0x73, // s
  Big = 0x3e, // >
  Little = 0x3c, // <
  Align = 0x21, // !
  Blank = 0x20,
}
const SMALL_LETTER: i32 = 0x20;

// The format that is read.
let at: usize = 0;
let alignment: i32 = 1;
let isLittle: bool = true;
// Its current item, with the bytes that precede it for its alignment.
let option: i32 = 0;
let size: i32 = 0;
let padding: i32 = 0;

function beginFormat(state: LuaState): void {
  at = stringAt(state, 1).text;
  alignment = 1;
  isLittle = true;
}

/** Reads the next item, for data that begin at `position`. Returns false at the end. */
function nextItem(state: LuaState, position: i64): bool {
  while (load<u8>(at) != 0) {
    spend(state, valueSteps);
    option = load<u8>(at++);
    size = readSize(state);
    if (size >= 0) {
      const unit = size == 0 || option == Option.Characters ? 1 : min(size, alignment);
      padding = (unit - (<i32>position & (unit - 1))) & (unit - 1);
      return true;
    }
    control(state);
  }
  return false;
}

/** Returns -1 if the option stands for no data. */
function readSize(state: LuaState): i32 {
  const letter = option | SMALL_LETTER;
  if (letter == Option.Byte || option == Option.Gap) return 1;
  if (letter == Option.Short) return 2;
  if (option == Option.Float) return 4;
  if (letter == Option.Long || option == Option.Size || option == Option.Double) return 8;
  if (option == Option.String) return 0;
  if (option == Option.Characters) return readCount(state, 1);
  if (letter != Option.Integer) return -1;
  const count = readCount(state, 4);
  if (count > INTEGER_SIZE_MAX) fail(state, "integral size # is larger than limit of 32", count);
  return count;
}

function control(state: LuaState): void {
  if (option == Option.Big || option == Option.Little) isLittle = option == Option.Little;
  else if (option == Option.Align) {
    alignment = readCount(state, ALIGNMENT_MAX);
    if (popcnt(alignment) != 1) fail(state, "alignment # is not a power of 2", alignment);
  } else if (option != Option.Blank) failArgument(state, 1, "invalid format option '@'", option);
}

function readCount(state: LuaState, standard: i32): i32 {
  if (!isDigit(load<u8>(at))) return standard;
  let count: i64 = 0;
  while (isDigit(load<u8>(at))) {
    count = count * 10 + load<u8>(at++) - Char.Zero;
    if (count > i32.MAX_VALUE) fail(state, "integral size overflow");
  }
  return <i32>count;
}

export function structPack(state: LuaState): i32 {
  beginFormat(state);
  // As in the original, a missing argument is nil.
  lua_pushnil(state);
  const start = outputLength();
  let argument = 2;
  while (nextItem(state, outputLength() - start)) {
    for (let index = 0; index < padding; index++) writeByte(0);
    if (option == Option.Gap) writeByte(0);
    else if (option == Option.String || option == Option.Characters) writeString(state, argument++);
    else writeNumber(withPlainNaN(luaL_checknumber(state, argument++)));
  }
  pushOutput(state, start);
  return 1;
}

function writeString(state: LuaState, argument: i32): void {
  const given = stringAt(state, argument);
  if (given.length < <usize>size) failArgument(state, argument + 1, "string too short");
  writeBytes(given.text, size == 0 ? given.length : size);
  if (option == Option.String) writeByte(0);
}

function writeNumber(value: f64): void {
  let bits = reinterpret<u64>(value);
  if (option == Option.Float) bits = reinterpret<u32>(<f32>value);
  else if (option != Option.Double) bits = toUnsignedLong(value);
  const to = extend(size);
  for (let index = 0; index < size; index++, bits >>= 8) {
    store<u8>(to + (isLittle ? index : size - 1 - index), <u8>bits);
  }
}

function numberIn(from: usize): f64 {
  let bits: u64 = 0;
  for (let index = 0; index < size; index++) {
    bits = (bits << 8) | load<u8>(from + (isLittle ? size - 1 - index : index));
  }
  if (option == Option.Float) return reinterpret<f32>(<u32>bits);
  if (option == Option.Double) return reinterpret<f64>(bits);
  if ((option & SMALL_LETTER) == 0) return <f64>bits;
  const unused = <i64>max(0, 64 - 8 * size);
  return <f64>(((<i64>bits) << unused) >> unused);
}

function checkRange(state: LuaState, data: LuaString, position: i64, length: i64): void {
  if (length < 0 || position < 0 || position > <i64>data.length - length) {
    failArgument(state, 2, "data string too short");
  }
}

export function structUnpack(state: LuaState): i32 {
  beginFormat(state);
  const data = stringAt(state, 2);
  let position = optionalLongAt(state, 3, 1) - 1;
  if (position == -1) failArgument(state, 3, "offset must be 1 or greater");
  let results = 0;
  // The last number, which is the length for `c0`.
  let last: f64 = NaN;
  while (nextItem(state, position)) {
    position += padding;
    let length = <i64>size;
    checkRange(state, data, position, length);
    if (lua_checkstack(state, 2) == 0) fail(state, "stack overflow (too many results)");
    const from = data.text + <usize>position;
    if (option == Option.String) {
      length = lengthUntilZero(from) + 1;
      if (position + length > <i64>data.length) fail(state, "unfinished string in data");
      lua_pushlstring(state, from, <usize>length - 1);
    } else if (option == Option.Characters) {
      if (size == 0) {
        if (F64.isNaN(last)) fail(state, "format 'c0' needs a previous size");
        length = toLong(last);
        pop(state);
        results--;
        checkRange(state, data, position, length);
      }
      lua_pushlstring(state, from, <usize>length);
      last = NaN;
    } else if (option != Option.Gap) {
      last = withPlainNaN(numberIn(from));
      lua_pushnumber(state, last);
    }
    if (option != Option.Gap) results++;
    position += length;
  }
  lua_pushnumber(state, <f64>(position + 1));
  return results + 1;
}

export function structSize(state: LuaState): i32 {
  beginFormat(state);
  let position: i64 = 0;
  while (nextItem(state, position)) {
    if (option == Option.String) failArgument(state, 1, "option 's' has no fixed size");
    if (option == Option.Characters && size == 0) {
      failArgument(state, 1, "option 'c0' has no fixed size");
    }
    position += <i64>padding + size;
  }
  lua_pushnumber(state, <f64>position);
  return 1;
}
