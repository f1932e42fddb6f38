/**
 * `cjson.encode`, with the same results and errors as Lua CJSON 2.1.0, which Redis bundles. Tables are read directly
 * from Lua's memory. No Lua code runs during encoding, so they cannot change.
 */
import { InvalidNumbers, JsonOption, LuaName, LuaType, valueSteps } from "../lua-abi";
import { LuaState, lua_objlen } from "./api";
import { hexDigit } from "./characters";
import { fail, failWithType } from "./errors";
import { printed, printNumber } from "./format";
import { beginJsonCall, jsonOption } from "./json-options";
import { Char } from "./marks";
import { Level } from "./nesting";
import { outputLength, pushOutput, writeByte, writeBytes, writeText } from "./output";
import { LuaString, pop, pushField, pushTable, STACK_MAX, Table, Value } from "./values";
import { spend } from "./watchdog";

const DELETE: u32 = 0x7f;

/** The number of open tables. */
let depth: i32 = 0;
/** What the original has on Lua's stack for them. That limits the nesting, whatever the options allow. */
let places: i32 = 0;

export function jsonEncode(state: LuaState): i32 {
  beginJsonCall(state);
  const start = outputLength();
  depth = 0;
  places = 1;
  writeValue(state, Value.at(state, 1));
  while (depth > 0) {
    const level = Level.at(depth);
    if (level.isArray ? writeElement(state, level) : writeField(state, level)) continue;
    writeByte(level.isArray ? Char.CloseBracket : Char.CloseBrace);
    places -= level.isArray ? 1 : 2;
    depth--;
  }
  pushOutput(state, start);
  return 1;
}

/** Of a table, only the beginning is written. */
function writeValue(state: LuaState, value: Value): void {
  const type = value.type;
  spend(state, valueSteps);
  if (type == LuaType.String) writeString(state, value.string);
  else if (type == LuaType.Number) writeNumber(state, value.number);
  else if (type == LuaType.Boolean) writeText(value.isTrue ? "true" : "false");
  else if (type == LuaType.Table) openTable(state, value.table);
  else if (type == LuaType.Nil || (type == LuaType.LightUserData && value.object == 0)) {
    writeText("null");
  } else refuse(state, type, "type not supported");
}

function writeString(state: LuaState, given: LuaString): void {
  spend(state, <u32>given.length);
  const end = given.text + given.length;
  let copied = given.text;
  writeByte(Char.Quote);
  for (let at = copied; at < end; at++) {
    const byte = <u32>load<u8>(at);
    const isMark = byte == Char.Quote || byte == Char.Slash || byte == Char.Backslash;
    if (!isMark && byte >= <u32>Char.Space && byte != DELETE) continue;
    writeBytes(copied, at - copied);
    copied = at + 1;
    writeByte(Char.Backslash);
    if (isMark) writeByte(byte);
    else writeControl(byte);
  }
  writeBytes(copied, end - copied);
  writeByte(Char.Quote);
}

function writeControl(byte: u32): void {
  // The bytes from 8 to 13 have letters, but for the vertical tab.
  if (byte - 8 <= 5 && byte != 11) return writeByte("btn fr".charCodeAt(byte - 8));
  writeText("u00");
  writeByte(hexDigit(byte >> 4));
  writeByte(hexDigit(byte));
}

function writeNumber(state: LuaState, value: f64): void {
  const invalid = jsonOption(JsonOption.EncodeInvalidNumbers);
  if (F64.isFinite(value) || invalid == InvalidNumbers.On) {
    writeBytes(printed, printNumber(value, jsonOption(JsonOption.Precision)));
  } else if (invalid == InvalidNumbers.Null) writeText("null");
  else refuse(state, LuaType.Number, "must not be NaN or Inf");
}

function openTable(state: LuaState, table: Table): void {
  if (++depth > jsonOption(JsonOption.EncodeDepthMax) || places + 3 > STACK_MAX) {
    fail(state, "Cannot serialise, excessive nesting (#)", depth);
  }
  spend(state, table.placeCount);
  const length = isMarkedAsArray(state, table) ? borderOf(state, table) : arrayLength(state, table);
  const isArray = length >= 0;
  Level.begin(depth, isArray, isArray ? length : table.placeCount).table = table;
  places += isArray ? 1 : 2;
  writeByte(isArray ? Char.OpenBracket : Char.OpenBrace);
}

/** See `cjson.decode_array_with_array_mt`. */
function isMarkedAsArray(state: LuaState, table: Table): bool {
  if (table.metatable == 0) return false;
  pushTable(state, changetype<Table>(table.metatable));
  const type = pushField(state, -1, LuaName.JsonArray);
  const isMarked = type == LuaType.Boolean ? Value.top(state).isTrue : type != LuaType.Nil;
  pop(state, 2);
  return isMarked;
}

function borderOf(state: LuaState, table: Table): i32 {
  pushTable(state, table);
  const length = lua_objlen(state, -1);
  pop(state);
  return max(0, length);
}

/** Returns the last index if the table has indexes from 1 on, and nothing else; -1 if it becomes an object. */
function arrayLength(state: LuaState, table: Table): i32 {
  const last = table.lastIndex();
  if (last <= 0) return -1;
  const ratio = <i64>jsonOption(JsonOption.SparseRatio);
  if (ratio == 0 || last <= jsonOption(JsonOption.SparseSafe)) return last;
  if (last <= ratio * table.count()) return last;
  if (!jsonOption(JsonOption.SparseConvert)) {
    refuse(state, LuaType.Table, "excessively sparse array");
  }
  return -1;
}

/** Returns false after the last one. */
function writeElement(state: LuaState, level: Level): bool {
  if (level.done == level.count) return false;
  if (level.done > 0) writeByte(Char.Comma);
  writeValue(state, level.table.element(state, ++level.done));
  return true;
}

/** Returns false after the last one. */
function writeField(state: LuaState, level: Level): bool {
  const table = level.table;
  let place = level.done;
  while (place < level.count && table.valueAt(place).type == LuaType.Nil) place++;
  if (place == level.count) return false;
  if (level.done > 0) writeByte(Char.Comma);
  level.done = place + 1;
  const key = table.keyAt(place);
  if (key.type == LuaType.String) writeString(state, key.string);
  else if (key.type == LuaType.Number) {
    writeByte(Char.Quote);
    writeNumber(state, key.number);
    writeByte(Char.Quote);
  } else refuse(state, key.type, "table key must be a number or string");
  writeByte(Char.Colon);
  writeValue(state, table.valueAt(place));
  return true;
}

function refuse(state: LuaState, type: LuaType, reason: string): void {
  failWithType(state, "Cannot serialise $: $", type, reason);
}
