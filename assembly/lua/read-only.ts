/**
 * Read-only tables, and the functions of Lua that must not go around them. `src/lua/globals.ts` explains why they
 * exist.
 *
 * Scripts get an empty table with the mark `readOnlyMark`. Element 1 of its metatable is the real table, so that a
 * read can go there at once: see the patch of `luaV_gettable` in `build/lua-patches.ts`.
 */
import { globalsIndex, LuaName, LuaType, readOnlyMark } from "../lua-abi";
import {
  LuaState,
  lua_createtable,
  lua_error,
  lua_getmetatable,
  lua_insert,
  lua_next,
  lua_pushnil,
  lua_pushvalue,
  lua_rawequal,
  lua_rawget,
  lua_rawset,
  lua_replace,
  lua_setmetatable,
  lua_settop,
  luaL_checkany,
  luaL_checktype,
} from "./api";
import { typeAt } from "./arguments";
import { fail, failArgument } from "./errors";
import { pop, pushCopy, pushField, pushName, Table, Value } from "./values";

const MARKS_OFFSET: usize = 5;

/** Marks the table on top of the stack, whose metatable is complete. */
export function markReadOnly(state: LuaState): void {
  const table = Value.top(state).object;
  store<u8>(table, load<u8>(table, MARKS_OFFSET) | <u8>readOnlyMark, MARKS_OFFSET);
}

/** Returns true if argument 1 is a read-only table. */
export function isReadOnly(state: LuaState): bool {
  if (typeAt(state, 1) != LuaType.Table) return false;
  return (load<u8>(Value.at(state, 1).object, MARKS_OFFSET) & readOnlyMark) != 0;
}

/** Pushes the real table behind argument 1, which is read-only. */
function pushReal(state: LuaState): void {
  pushCopy(state, changetype<Table>(Value.at(state, 1).table.metatable).valueAt(0));
}

/** Raises an error if argument 1 is a read-only table. */
export function checkWritable(state: LuaState): void {
  if (!isReadOnly(state)) return;
  pushName(state, LuaName.ReadOnly);
  lua_error(state);
}

/** `rawget` */
export function rawGet(state: LuaState): i32 {
  luaL_checktype(state, 1, LuaType.Table);
  luaL_checkany(state, 2);
  lua_settop(state, 2);
  if (isReadOnly(state)) {
    pushReal(state);
    lua_replace(state, 1);
  }
  lua_rawget(state, 1);
  return 1;
}

/** `rawset` */
export function rawSet(state: LuaState): i32 {
  luaL_checktype(state, 1, LuaType.Table);
  luaL_checkany(state, 2);
  luaL_checkany(state, 3);
  lua_settop(state, 3);
  checkWritable(state);
  lua_rawset(state, 1);
  return 1;
}

/** `pairs`. That of a read-only table goes through a copy, so that scripts never get the real one. */
export function pairs(state: LuaState): i32 {
  luaL_checktype(state, 1, LuaType.Table);
  lua_settop(state, 1);
  if (isReadOnly(state)) {
    pushReal(state);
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

/** `getmetatable`. The metatables of strings and of `_G` are read-only, and the metatable of a library is hidden. */
export function getMetatable(state: LuaState): i32 {
  luaL_checkany(state, 1);
  if (typeAt(state, 1) == LuaType.String) pushName(state, LuaName.StringMetatable);
  else if (isReadOnly(state)) {
    if (lua_rawequal(state, 1, globalsIndex)) pushName(state, LuaName.GlobalsMetatable);
    else lua_pushnil(state);
  } else if (!lua_getmetatable(state, 1)) lua_pushnil(state);
  else if (pushField(state, -1, LuaName.MetatableField) == LuaType.Nil) pop(state);
  return 1;
}

/** `setmetatable` */
export function setMetatable(state: LuaState): i32 {
  luaL_checktype(state, 1, LuaType.Table);
  const type = typeAt(state, 2);
  if (type != LuaType.Nil && type != LuaType.Table) failArgument(state, 2, "nil or table expected");
  checkWritable(state);
  if (lua_getmetatable(state, 1) && pushField(state, -1, LuaName.MetatableField) != LuaType.Nil) {
    fail(state, "cannot change a protected metatable");
  }
  lua_settop(state, 2);
  lua_setmetatable(state, 1);
  return 1;
}
