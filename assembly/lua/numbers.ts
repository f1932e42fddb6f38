/**
 * Parses numbers from strings for Lua. The C library in Lua's module is slow at this, because it emulates 128-bit
 * floats.
 */
import { LuaType } from "../lua-abi";
import { NUMBER_NAN, scanNumber } from "../protocol/decimal";
import { parseBound, parsedDouble } from "../protocol/double";
import { LuaState, lua_pushnil, lua_pushnumber, luaL_checkany } from "./api";
import { optionalLongAt, stringAt } from "./arguments";
import { digitValue, isSign, isSpace, startsWith } from "./characters";
import { failArgument } from "./errors";
import { Char } from "./marks";
import { Value } from "./values";

const BASE_MAX: u32 = 36;

const converted: usize = memory.data(8, 8);

function afterSpaces(at: usize): usize {
  while (isSpace(load<u8>(at))) at++;
  return at;
}

/** Takes the place of `luaO_str2d`: reads a text that ends with a zero byte into the double at `result`. */
export function readNumber(text: usize, result: usize): bool {
  const from = afterSpaces(text);
  let end = from;
  // No number has a byte before "(", so most other texts end early.
  while (load<u8>(end) >= 0x28) end++;
  if (end == from || load<u8>(afterSpaces(end)) != 0) return false;
  const length = <i32>(end - from);
  if (parseBound(from, length)) store<f64>(result, parsedDouble());
  else if (scanNumber(from, length, false) == NUMBER_NAN) store<f64>(result, NaN);
  else return false;
  return true;
}

/** `tonumber` */
export function toNumber(state: LuaState): i32 {
  const base = <u32>optionalLongAt(state, 2, 10);
  if (base != 10) {
    const text = stringAt(state, 1).text;
    if (base < 2 || base > BASE_MAX) failArgument(state, 2, "base out of range");
    pushUnsigned(state, text, base);
    return 1;
  }
  luaL_checkany(state, 1);
  const value = Value.at(state, 1);
  if (value.type == LuaType.Number) lua_pushnumber(state, value.number);
  else if (value.type == LuaType.String && readNumber(value.text, converted)) {
    lua_pushnumber(state, load<f64>(converted));
  } else lua_pushnil(state);
  return 1;
}

/** Pushes what `strtoul` reads with 64 bits, or nil if that is not the whole text. */
function pushUnsigned(state: LuaState, text: usize, base: u32): void {
  let from = afterSpaces(text);
  const isNegative = load<u8>(from) == Char.Minus;
  if (isSign(load<u8>(from))) from++;
  if (base == 16 && startsWith(from, "0x", true)) from += 2;
  let value: u64 = 0;
  let isTooLarge = false;
  let end = from;
  for (; digitValue(load<u8>(end)) < base; end++) {
    const digit = <u64>digitValue(load<u8>(end));
    if (value > (u64.MAX_VALUE - digit) / base) isTooLarge = true;
    value = value * base + digit;
  }
  if (end == from || load<u8>(afterSpaces(end)) != 0) return lua_pushnil(state);
  if (isNegative) value = 0 - value;
  lua_pushnumber(state, <f64>(isTooLarge ? u64.MAX_VALUE : value));
}
