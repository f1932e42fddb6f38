/**
 * Replacements for frequently called Lua built-ins, such as `pcall`, `pairs` and `unpack`. `src/lua/globals.ts`
 * explains why built-ins are replaced.
 */
import { LuaName, LuaType, registryIndex, valueSteps } from "../lua-abi";
import {
  LuaState,
  lua_checkstack,
  lua_concat,
  lua_createtable,
  lua_error,
  lua_insert,
  lua_isstring,
  lua_next,
  lua_objlen,
  lua_pcall,
  lua_pushboolean,
  lua_pushnil,
  lua_pushstring,
  lua_pushvalue,
  lua_rawget,
  lua_rawgeti,
  lua_rawset,
  lua_rawseti,
  lua_remove,
  lua_replace,
  lua_settop,
  lua_toboolean,
  luaL_checkany,
  luaL_checkinteger,
  luaL_checktype,
  luaL_optinteger,
  luaL_where,
} from "./api";
import { stringAt, typeAt } from "./arguments";
import { fail, failArgument, pushMessage } from "./errors";
import { raise } from "./jumps";
import { pop, pushField, pushName, stackSize, Value } from "./values";
import { spend } from "./watchdog";

const ALL_RESULTS: i32 = -1;
/** More than Lua's stack takes. */
const RESULTS_MAX: i64 = 1_000_000;
/** `table.insert` moves all indexes from its position to the length, also those without a value. */
const MOVES_MAX: i64 = 1 << 25;

/** `pcall`. Errors are tables since Redis 7.0. Scripts that were written before get their text, as in Redis. */
export function protectedCall(state: LuaState): i32 {
  luaL_checkany(state, 1);
  lua_pushboolean(state, true);
  lua_insert(state, 1);
  if (lua_pcall(state, stackSize(state) - 2, ALL_RESULTS, 0) == 0) return stackSize(state);
  lua_pushboolean(state, false);
  lua_replace(state, 1);
  if (Value.top(state).type == LuaType.Table) {
    pushField(state, -1, LuaName.Err);
    if (lua_isstring(state, -1)) lua_remove(state, -2);
  }
  return stackSize(state);
}

/** `error` */
export function raiseError(state: LuaState): i32 {
  const level = luaL_optinteger(state, 2, 1);
  lua_settop(state, 1);
  if (level > 0 && lua_isstring(state, 1)) {
    luaL_where(state, level);
    lua_insert(state, 1);
    lua_concat(state, 2);
  }
  return raise(state);
}

/** `assert` */
export function assertTrue(state: LuaState): i32 {
  luaL_checkany(state, 1);
  if (lua_toboolean(state, 1)) return stackSize(state);
  if (typeAt(state, 2) > LuaType.Nil) {
    const text = stringAt(state, 2).text;
    luaL_where(state, 1);
    lua_pushstring(state, text);
    lua_concat(state, 2);
  } else pushMessage(state, "assertion failed!");
  return raise(state);
}

/** If the argument is a read-only table, pushes the real one behind it. The registry leads from one to the other. */
function pushReal(state: LuaState, index: i32): bool {
  if (typeAt(state, index) != LuaType.Table) return false;
  if (Value.at(state, index).table.metatable == 0) return false;
  lua_pushvalue(state, index);
  lua_rawget(state, registryIndex);
  if (Value.top(state).type != LuaType.Nil) return true;
  pop(state);
  return false;
}

export function isProtected(state: LuaState, index: i32): bool {
  if (!pushReal(state, index)) return false;
  pop(state);
  return true;
}

/** Raises an error if argument 1 is a read-only table. */
export function checkWritable(state: LuaState): void {
  if (!isProtected(state, 1)) return;
  pushName(state, LuaName.ReadOnly);
  lua_error(state);
}

/** `rawget` */
export function rawGet(state: LuaState): i32 {
  luaL_checktype(state, 1, LuaType.Table);
  luaL_checkany(state, 2);
  lua_settop(state, 2);
  if (pushReal(state, 1)) lua_replace(state, 1);
  lua_rawget(state, 1);
  return 1;
}

/** `pairs`. That of a read-only table goes through a copy, so that scripts never get the real one. */
export function pairs(state: LuaState): i32 {
  luaL_checktype(state, 1, LuaType.Table);
  lua_settop(state, 1);
  if (pushReal(state, 1)) {
    lua_createtable(state, 0, 0);
    lua_replace(state, 1);
    lua_pushnil(state);
    while (lua_next(state, 2) != 0) {
      lua_pushvalue(state, -2);
      lua_insert(state, -2);
      lua_rawset(state, 1);
    }
  }
  pushName(state, LuaName.Next);
  lua_pushvalue(state, 1);
  lua_pushnil(state);
  return 3;
}

/** `unpack`. Lua's own check of the range overflows (CVE-2025-46817). */
export function unpack(state: LuaState): i32 {
  luaL_checktype(state, 1, LuaType.Table);
  const first = luaL_optinteger(state, 2, 1);
  const count = <i64>luaL_optinteger(state, 3, lua_objlen(state, 1)) - first + 1;
  if (count <= 0) return 0;
  if (count > RESULTS_MAX || lua_checkstack(state, <i32>count) == 0) {
    fail(state, "too many results to unpack");
  }
  for (let index = 0; index < <i32>count; index++) lua_rawgeti(state, 1, first + index);
  return <i32>count;
}

/** `table.insert` */
export function insert(state: LuaState): i32 {
  checkWritable(state);
  luaL_checktype(state, 1, LuaType.Table);
  const length = lua_objlen(state, 1);
  let position = length + 1;
  if (stackSize(state) == 3) {
    position = luaL_checkinteger(state, 2);
    if (<i64>length - position > MOVES_MAX) failArgument(state, 2, "position out of bounds");
    for (let index = length; index >= position; index--) {
      spend(state, valueSteps);
      lua_rawgeti(state, 1, index);
      lua_rawseti(state, 1, index + 1);
    }
  } else if (stackSize(state) != 2) fail(state, "wrong number of arguments to 'insert'");
  lua_rawseti(state, 1, position);
  return 0;
}
