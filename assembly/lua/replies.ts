/** Converts RESP replies to Lua values, following "Data type conversion" in Redis's Lua API reference. */
import { LuaName } from "../lua-abi";
import {
  LuaState,
  lua_checkstack,
  lua_createtable,
  lua_pushboolean,
  lua_pushnil,
  lua_pushnumber,
  lua_rawset,
  lua_rawseti,
} from "./api";
import { engineByte } from "./env";
import { readDouble } from "./host";
import { Char, Mark } from "./marks";
import { pushFromEngine } from "./output";
import { pop, pushName } from "./values";

/** The most places of the stack that one level of a reply takes. */
const STACK_PLACES: i32 = 8;

/** The next byte to read, in the engine's memory. */
let at: usize = 0;

/** Pushes the reply at this address of the engine. */
export function pushReply(state: LuaState, from: usize): void {
  at = from;
  pushNext(state);
}

function pushNext(state: LuaState): void {
  const mark = engineByte(at++);
  if (mark == Mark.Bulk) pushBulk(state);
  else if (mark == Mark.Integer) lua_pushnumber(state, <f64>readInteger());
  else if (mark == Mark.Simple) pushWrappedLine(state, LuaName.Ok);
  else if (mark == Mark.Array) pushArray(state);
  else pushOther(state, mark);
}

function pushOther(state: LuaState, mark: u32): void {
  lua_checkstack(state, STACK_PLACES);
  switch (mark) {
    case Mark.Error:
      return pushError(state);
    case Mark.Map:
    case Mark.Set:
      return pushEntries(state, mark == Mark.Map);
    case Mark.Null:
      skipLine();
      return lua_pushnil(state);
    case Mark.Boolean:
      lua_pushboolean(state, engineByte(at) == Char.True);
      skipLine();
      return;
    case Mark.Double:
      return pushDouble(state);
    case Mark.BigNumber:
      return pushWrappedLine(state, LuaName.BigNumber);
    case Mark.Verbatim:
      return pushVerbatim(state);
    case Mark.Attribute:
      // Attributes are left out.
      for (let count = 2 * readInteger(); count > 0; count--) {
        pushNext(state);
        pop(state);
      }
      return pushNext(state);
    default:
      unreachable();
  }
}

/** Reads an integer and the end of its line. */
function readInteger(): i64 {
  let next = at;
  const isNegative = engineByte(next) == Char.Minus;
  if (isNegative) next++;
  let value: i64 = 0;
  for (let byte = engineByte(next); byte != Char.Return; byte = engineByte(++next)) {
    value = value * 10 + <i64>(byte - Char.Zero);
  }
  at = next + 2;
  return isNegative ? -value : value;
}

/** Goes to the next line. Returns where the text of this one ends. */
function skipLine(): usize {
  let end = at;
  while (engineByte(end) != Char.Return) end++;
  at = end + 2;
  return end;
}

function pushLine(state: LuaState): void {
  const from = at;
  pushFromEngine(state, from, skipLine() - from);
}

/** Pushes a new table and the name of its one field. The value and `lua_rawset(state, -3)` follow. */
function beginWrapper(state: LuaState, name: LuaName): void {
  lua_createtable(state, 0, 1);
  pushName(state, name);
}

function pushWrappedLine(state: LuaState, name: LuaName): void {
  beginWrapper(state, name);
  pushLine(state);
  lua_rawset(state, -3);
}

function pushBulk(state: LuaState): void {
  const length = readInteger();
  if (length < 0) return lua_pushboolean(state, false);
  pushFromEngine(state, at, <usize>length);
  at += <usize>length + 2;
}

function pushError(state: LuaState): void {
  lua_createtable(state, 0, 2);
  pushName(state, LuaName.Err);
  pushLine(state);
  lua_rawset(state, -3);
  // The command has counted the error.
  pushName(state, LuaName.Counted);
  lua_pushboolean(state, true);
  lua_rawset(state, -3);
}

function pushArray(state: LuaState): void {
  const count = <i32>readInteger();
  if (count < 0) return lua_pushboolean(state, false);
  lua_checkstack(state, STACK_PLACES);
  lua_createtable(state, count, 0);
  for (let index = 1; index <= count; index++) {
    pushNext(state);
    lua_rawseti(state, -2, index);
  }
}

function pushEntries(state: LuaState, isMap: bool): void {
  const count = <i32>readInteger();
  beginWrapper(state, isMap ? LuaName.Map : LuaName.Set);
  lua_createtable(state, 0, count);
  for (let index = 0; index < count; index++) {
    pushNext(state);
    if (isMap) pushNext(state);
    else lua_pushboolean(state, true);
    lua_rawset(state, -3);
  }
  lua_rawset(state, -3);
}

function pushDouble(state: LuaState): void {
  const from = at;
  beginWrapper(state, LuaName.Double);
  lua_pushnumber(state, readDouble(from, skipLine()));
  lua_rawset(state, -3);
}

/** The content is a format of three letters, a colon, and the text. */
function pushVerbatim(state: LuaState): void {
  const length = <usize>readInteger();
  beginWrapper(state, LuaName.VerbatimString);
  lua_createtable(state, 0, 2);
  pushName(state, LuaName.Format);
  pushFromEngine(state, at, 3);
  lua_rawset(state, -3);
  pushName(state, LuaName.String);
  pushFromEngine(state, at + 4, length - 4);
  lua_rawset(state, -3);
  lua_rawset(state, -3);
  at += length + 2;
}
