/**
 * `cmsgpack.pack` (https://github.com/antirez/lua-cmsgpack). The formats are those of the MessagePack specification.
 */
import { LuaType, valueSteps } from "../lua-abi";
import { LuaState, lua_checkstack } from "./api";
import { toLong, withPlainNaN } from "./arguments";
import { fail, failArgument } from "./errors";
import { outputLength, pushOutput, writeByte, writeBytes } from "./output";
import { LuaString, stackSize, Table, Value } from "./values";
import { spend } from "./watchdog";

/** Tables that are nested more deeply become nil. */
const NESTING_MAX: i32 = 16;

/** First bytes. Those of the larger sizes of a type follow its first one. */
export enum Pack {
  ShortMap = 0x80,
  ShortArray = 0x90,
  ShortString = 0xa0,
  Nil = 0xc0,
  False = 0xc2,
  True = 0xc3,
  Float = 0xca,
  Double = 0xcb,
  Unsigned8 = 0xcc,
  Signed8 = 0xd0,
  Signed64 = 0xd3,
  String8 = 0xd9,
  Array16 = 0xdc,
  Map16 = 0xde,
  ShortNegative = 0xe0,
}

export function messagePack(state: LuaState): i32 {
  const count = stackSize(state);
  if (count == 0) failArgument(state, 0, "MessagePack pack needs input.");
  if (lua_checkstack(state, 4) == 0) fail(state, "stack overflow");
  const start = outputLength();
  for (let index = 1; index <= count; index++) writeValue(state, Value.at(state, index), 0);
  pushOutput(state, start);
  return 1;
}

function writeValue(state: LuaState, value: Value, level: i32): void {
  const type = value.type;
  spend(state, valueSteps);
  if (type == LuaType.String) writeString(value.string);
  else if (type == LuaType.Boolean) writeByte(value.isTrue ? Pack.True : Pack.False);
  else if (type == LuaType.Number) writeNumber(withPlainNaN(value.number));
  else if (type == LuaType.Table && level < NESTING_MAX) writeTable(state, value.table, level + 1);
  else writeByte(Pack.Nil);
}

/** Writes a mark and the low `size` bytes of a number. */
function writeMarked(mark: i32, size: i32, bits: u64): void {
  writeByte(mark);
  while (size-- > 0) writeByte(<u32>(bits >> (8 * size)));
}

/** Writes a number in the smallest of four sizes that has as many bits as `magnitude`. */
function writeSized(firstMark: i32, magnitude: u64, bits: u64): void {
  const step = <i32>(magnitude > 0xff) + <i32>(magnitude > 0xffff) + <i32>(magnitude > 0xffffffff);
  writeMarked(firstMark + step, 1 << step, bits);
}

function writeString(given: LuaString): void {
  if (given.length < 32) writeByte(Pack.ShortString | <u32>given.length);
  else writeSized(Pack.String8, given.length, given.length);
  writeBytes(given.text, given.length);
}

function writeNumber(value: f64): void {
  const whole = toLong(value);
  if (<f64>whole != value) {
    if (<f64>(<f32>value) == value) writeMarked(Pack.Float, 4, reinterpret<u32>(<f32>value));
    else writeMarked(Pack.Double, 8, reinterpret<u64>(value));
  } else if (whole >= -32 && whole < 0x80) writeByte(<u32>whole);
  else if (whole > 0) writeSized(Pack.Unsigned8, whole, whole);
  else writeSized(Pack.Signed8, ~whole << 1, whole);
}

/** An array has exactly the indexes from 1 to their number; an empty table is one, too. */
function writeTable(state: LuaState, table: Table, level: i32): void {
  spend(state, table.placeCount);
  const count = table.count();
  if (table.lastIndex() == count) {
    writeCount(Pack.ShortArray, Pack.Array16, count);
    for (let index = 1; index <= count; index++) {
      writeValue(state, table.element(state, index), level);
    }
    return;
  }
  writeCount(Pack.ShortMap, Pack.Map16, count);
  for (let place = 0; place < table.placeCount; place++) {
    if (table.valueAt(place).type == LuaType.Nil) continue;
    writeValue(state, table.keyAt(place), level);
    writeValue(state, table.valueAt(place), level);
  }
}

function writeCount(shortMark: i32, mark: i32, count: i32): void {
  if (count < 16) writeByte(shortMark | count);
  else if (count <= 0xffff) writeMarked(mark, 2, count);
  else writeMarked(mark + 1, 4, count);
}
