/** `cmsgpack.unpack` and its variants: see `message-pack.ts`. */
import { LuaType } from "../lua-abi";
import {
  LuaState,
  lua_checkstack,
  lua_createtable,
  lua_insert,
  lua_pushboolean,
  lua_pushnil,
  lua_pushnumber,
  lua_rawset,
  lua_rawseti,
  lua_settop,
} from "./api";
import { longAt, optionalLongAt, stringAt, withPlainNaN } from "./arguments";
import { fail } from "./errors";
import { Pack } from "./message-pack";
import { Level } from "./nesting";
import { stackSize, Value } from "./values";
import { pushString } from "./young-strings";

/** The bytes that are left. */
let at: usize = 0;
let end: usize = 0;
/** The number of open tables. */
let depth: i32 = 0;

export function messageUnpack(state: LuaState): i32 {
  return unpack(state, 0, 0);
}

export function messageUnpackOne(state: LuaState): i32 {
  return unpack(state, 1, optionalLongAt(state, 2, 0));
}

export function messageUnpackLimit(state: LuaState): i32 {
  return unpack(state, longAt(state, 2), optionalLongAt(state, 3, 0));
}

/** Decodes up to `limit` values from `offset` on. If both are 0: all values, and no new offset is returned. */
function unpack(state: LuaState, limit: i64, offset: i64): i32 {
  const data = stringAt(state, 1);
  const length = <i64>data.length;
  lua_settop(state, 1);
  if (offset < 0 || limit < 0) {
    fail(state, "Invalid request to unpack with offset of # and limit of #.", <i32>offset, length);
  }
  if (offset > length) {
    fail(state, "Start offset # greater than input length #.", <i32>offset, length);
  }
  const isAll = limit == 0 && offset == 0;
  at = data.text + <usize>offset;
  end = data.text + data.length;
  let count = 0;
  for (; at < end && (isAll || count < limit); count++) pushValue(state);
  if (isAll) return count;
  lua_pushnumber(state, at == end ? -1 : <f64>(at - data.text));
  lua_insert(state, 2);
  return count + 1;
}

/** Moves on by `size` bytes and returns where they begin. */
function take(state: LuaState, size: usize): usize {
  if (end - at < size) fail(state, "Missing bytes in input.");
  at += size;
  return at - size;
}

function readUnsigned(state: LuaState, size: i32): u64 {
  let bits: u64 = 0;
  for (let from = take(state, size); from < at; from++) bits = (bits << 8) | load<u8>(from);
  return bits;
}

function pushValue(state: LuaState): void {
  depth = 0;
  let isComplete = pushNext(state);
  while (depth > 0) {
    const level = Level.at(depth);
    if (isComplete) addTo(state, level);
    // A map's `done` counts its keys, too.
    if (level.done == (<u64>level.count) << (<u64>!level.isArray)) {
      depth--;
      isComplete = true;
    } else isComplete = pushNext(state);
  }
}

/** Takes the value on top of the stack. A key waits there for its value. */
function addTo(state: LuaState, level: Level): void {
  level.done++;
  if (level.isArray) return lua_rawseti(state, -2, level.done);
  if (level.done % 2 == 1) return;
  const key = Value.at(state, stackSize(state) - 1);
  if (key.type == LuaType.Nil) fail(state, "table index is nil");
  if (key.type == LuaType.Number && F64.isNaN(key.number)) fail(state, "table index is NaN");
  lua_rawset(state, -3);
}

/** Returns false if it has opened a table. */
function pushNext(state: LuaState): bool {
  const outer = depth;
  if (lua_checkstack(state, 4) == 0) {
    fail(
      state,
      "stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)",
    );
  }
  const mark = <i32>load<u8>(take(state, 1));
  if (mark < Pack.ShortMap || mark >= Pack.ShortNegative) lua_pushnumber(state, <i8>mark);
  else if (mark < Pack.ShortArray) openTable(state, false, mark & 15);
  else if (mark < Pack.ShortString) openTable(state, true, mark & 15);
  else if (mark < Pack.Nil) pushBytes(state, mark & 31);
  else if (mark == Pack.Nil) lua_pushnil(state);
  else if (mark == Pack.False || mark == Pack.True) lua_pushboolean(state, mark == Pack.True);
  else if (mark >= Pack.Float && mark <= Pack.Signed64) {
    lua_pushnumber(state, withPlainNaN(readNumber(state, mark)));
  } else if (mark >= Pack.Map16)
    openTable(state, false, readUnsigned(state, 2 << (mark - Pack.Map16)));
  else if (mark >= Pack.Array16)
    openTable(state, true, readUnsigned(state, 2 << (mark - Pack.Array16)));
  else if (mark >= Pack.String8) pushBytes(state, readUnsigned(state, 1 << (mark - Pack.String8)));
  else fail(state, "Bad data format in input.");
  return depth == outer;
}

function readNumber(state: LuaState, mark: i32): f64 {
  if (mark == Pack.Float) return reinterpret<f32>(<u32>readUnsigned(state, 4));
  if (mark == Pack.Double) return reinterpret<f64>(readUnsigned(state, 8));
  const size = 1 << (mark & 3);
  // Redis reads unsigned integers of 64 bits as signed ones.
  const unused = <i64>(mark < Pack.Signed8 ? 0 : 64 - 8 * size);
  return <f64>(((<i64>readUnsigned(state, size)) << unused) >> unused);
}

function pushBytes(state: LuaState, length: u64): void {
  pushString(state, take(state, <usize>length), <usize>length);
}

function openTable(state: LuaState, isArray: bool, count: u64): void {
  lua_createtable(state, 0, 0);
  Level.begin(++depth, isArray, <u32>count);
}
