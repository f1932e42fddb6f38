/**
 * Replacements for frequently called Lua built-ins, such as `pcall`, `error` and `unpack`. `src/lua/globals.ts`
 * explains why built-ins are replaced.
 */
import { LuaName, LuaType, valueSteps } from "../lua-abi";
import {
  LuaState,
  lua_checkstack,
  lua_concat,
  lua_insert,
  lua_isstring,
  lua_objlen,
  lua_pcall,
  lua_pushboolean,
  lua_pushstring,
  lua_rawgeti,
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
import { checkWritable } from "./read-only";
import { pushField, stackSize, Value } from "./values";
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
