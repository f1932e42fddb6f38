/**
 * Reads and checks the arguments of Lua library functions. Integers are 64 bits wide, as in Redis, although C's `long`
 * is only 32 bits in WebAssembly.
 */
import { LuaType } from "../lua-abi";
import { LuaState, luaL_checklstring, luaL_checknumber, luaL_checktype } from "./api";
import { LuaString, stackSize, Table, Value } from "./values";

const TWO_TO_63: f64 = 9.223372036854776e18;

export function typeAt(state: LuaState, index: i32): LuaType {
  return index > stackSize(state) ? LuaType.None : Value.at(state, index).type;
}

/** Returns an argument that must be a string. A number becomes one. */
export function stringAt(state: LuaState, index: i32): LuaString {
  if (typeAt(state, index) != LuaType.String) luaL_checklstring(state, index, 0);
  return Value.at(state, index).string;
}

/** Returns an argument that must be a number, or a string that means one. */
export function numberAt(state: LuaState, index: i32): f64 {
  if (typeAt(state, index) == LuaType.Number) return Value.at(state, index).number;
  return luaL_checknumber(state, index);
}

export function tableAt(state: LuaState, index: i32): Table {
  if (typeAt(state, index) != LuaType.Table) luaL_checktype(state, index, LuaType.Table);
  return Value.at(state, index).table;
}

/** Cuts off the fraction. What does not fit becomes the smallest integer, as on x86-64. */
export function toLong(value: f64): i64 {
  return abs(value) < TWO_TO_63 ? <i64>value : i64.MIN_VALUE;
}

/** Converts as x86-64 does. */
export function toUnsignedLong(value: f64): u64 {
  if (value >= 2 * TWO_TO_63) return 0;
  return value >= TWO_TO_63 ? <u64>value : <u64>toLong(value);
}

/** Processors disagree on the sign of NaN. Scripts get the same bytes on all. */
export function withPlainNaN(value: f64): f64 {
  return F64.isNaN(value) ? NaN : value;
}

export function longAt(state: LuaState, index: i32): i64 {
  return toLong(numberAt(state, index));
}

export function optionalLongAt(state: LuaState, index: i32, standard: i64): i64 {
  return typeAt(state, index) > LuaType.Nil ? longAt(state, index) : standard;
}
