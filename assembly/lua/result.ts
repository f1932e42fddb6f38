/**
 * Converts a script's return value to a RESP reply, following "Data type conversion" in Redis's Lua API reference. The
 * reply is built in Lua's memory, and only up to the client's reply limit, because a few tables that refer to each
 * other can expand to a huge reply.
 */
import { Region } from "../abi";
import { copyBytes } from "../base/bytes";
import { CallEnd, LuaName, LuaType, LuaWord, valueSteps } from "../lua-abi";
import { writeDouble } from "../protocol/double";
import { INT64_TEXT_MAX, writeInt64 } from "../protocol/number";
import { LuaState, lua_checkstack, lua_next, lua_pushnil, lua_pushvalue, lua_rawgeti } from "./api";
import { toLong } from "./arguments";
import { lengthUntilZero } from "./characters";
import { scriptReplyRoom } from "./engine";
import { Char, Mark } from "./marks";
import { outputLength, outputSpace, setOutputEnd, writeByte } from "./output";
import { pop, pushField, Shared, Value } from "./values";
import { spend } from "./watchdog";

/** Tables may be nested this deep in a reply. Clients accept less. */
const DEPTH_MAX: u32 = 1000;
/** The most places of the stack that one table takes. */
const STACK_PLACES: i32 = 8;
const FORMAT_BYTES: usize = 3;
const DOUBLE_TEXT: usize = memory.data(32);
const CRLF: u16 = 0x0a0d;
/** How many fields are looked for in each table. */
const FIELD_COUNT: i32 = LuaName.Set;

/** The client's RESP version. */
let protocol: u32 = 2;
let isTooDeep: bool = false;
/** The length that the reply is known to have room for. */
let roomBytes: usize = 0;
/** The reply is too long for the client, and the output has only its beginning. */
export let isCut: bool = false;

/** Writes the value on top of the stack to the output, and removes it. An error stays on the stack instead. */
export function writeResult(state: LuaState, clientProtocol: u32): CallEnd {
  const result = Value.top(state);
  if (result.type == LuaType.Table && !result.table.isArray) {
    const isError = pushField(state, -1, LuaName.Err) == LuaType.String;
    pop(state);
    if (isError) return CallEnd.ReturnedError;
  }
  protocol = clientProtocol;
  isTooDeep = false;
  isCut = false;
  roomBytes = Region.FlushAt;
  writeValue(state, 0);
  return isTooDeep ? CallEnd.TooDeep : CallEnd.Replied;
}

function hasRoom(bytes: usize): bool {
  const wanted = outputLength() + bytes;
  if (wanted > roomBytes && !isCut) {
    roomBytes = scriptReplyRoom();
    isCut = wanted > roomBytes;
  }
  return !isCut;
}

/** Writes the value on top of the stack, and removes it. */
function writeValue(state: LuaState, depth: u32): void {
  const value = Value.top(state);
  const type = value.type;
  if (!hasRoom(type == LuaType.String ? value.length : 0)) return pop(state);
  if (type == LuaType.String) {
    writeHeader(Mark.Bulk, value.length);
    writeBytes(value.text, value.length);
  } else if (type == LuaType.Number) {
    writeHeader(Mark.Integer, toLong(value.number));
  } else if (type == LuaType.Table) writeTable(state, depth + 1);
  else if (type == LuaType.Boolean) writeBoolean(value.isTrue);
  else writeNull();
  pop(state);
}

function endLine(at: usize): void {
  store<u16>(at, CRLF);
  setOutputEnd(at + 2);
}

/** Writes a line such as `:12` or `*3`. */
function writeHeader(mark: Mark, value: i64): void {
  const at = outputSpace(INT64_TEXT_MAX + 3);
  store<u8>(at, mark);
  endLine(at + 1 + writeInt64(at + 1, value));
}

/** Writes bytes and the end of the line. */
function writeBytes(from: usize, length: usize): void {
  const at = outputSpace(length + 2);
  copyBytes(at, from, <u32>length);
  endLine(at + length);
}

function writeNull(): void {
  if (protocol == 2) return writeHeader(Mark.Bulk, -1);
  writeByte(Mark.Null);
  endLine(outputSpace(2));
}

function writeBoolean(isTrue: bool): void {
  if (Shared.get(LuaWord.Protocol) == 2 && !isTrue) return writeNull();
  if (Shared.get(LuaWord.Protocol) == 2 || protocol == 2) {
    return writeHeader(Mark.Integer, isTrue ? 1 : 0);
  }
  writeByte(Mark.Boolean);
  writeByte(isTrue ? Char.True : Char.False);
  endLine(outputSpace(2));
}

/** Writes a string with spaces for line ends. */
function writeLine(mark: Mark, text: usize, length: usize): void {
  if (mark == Mark.Bulk) writeHeader(mark, length);
  else writeByte(mark);
  const at = outputSpace(length + 2);
  for (let index: usize = 0; index < length; index++) {
    const byte = <i32>load<u8>(text + index);
    store<u8>(at + index, byte == Char.Return || byte == Char.Newline ? Char.Space : byte);
  }
  endLine(at + length);
}

function writeTable(state: LuaState, depth: u32): void {
  if (depth > DEPTH_MAX || lua_checkstack(state, STACK_PLACES) == 0) isTooDeep = true;
  if (isTooDeep) return;
  if (!Value.top(state).table.isArray) {
    for (let name = LuaName.Err; name <= LuaName.Set; name++) {
      const isWritten = writeField(state, name, pushField(state, -1, name), depth);
      pop(state);
      if (isWritten) return;
    }
  }
  let count = 0;
  while (hasElement(state, count + 1)) count++;
  spend(state, (count + 1 + FIELD_COUNT) * valueSteps);
  writeHeader(Mark.Array, count);
  for (let index = 1; index <= count; index++) {
    lua_rawgeti(state, -1, index);
    writeValue(state, depth);
  }
}

function hasElement(state: LuaState, index: i32): bool {
  lua_rawgeti(state, -1, index);
  const type = Value.top(state).type;
  pop(state);
  return type != LuaType.Nil;
}

/** Writes what the field on top of the stack means. Returns false if its value has another type. */
function writeField(state: LuaState, name: LuaName, type: LuaType, depth: u32): bool {
  const value = Value.top(state);
  if (type == LuaType.Number && name == LuaName.Double) {
    const length = writeDouble(DOUBLE_TEXT, value.number, Shared.get(LuaWord.ShortestDoubles) != 0);
    writeLine(protocol == 3 ? Mark.Double : Mark.Bulk, DOUBLE_TEXT, <usize>length);
  } else if (type == LuaType.String && (name == LuaName.Err || name == LuaName.Ok)) {
    writeLine(
      name == LuaName.Ok ? Mark.Simple : Mark.Error,
      value.text,
      lengthUntilZero(value.text),
    );
  } else if (type == LuaType.String && name == LuaName.BigNumber) {
    writeLine(protocol == 3 ? Mark.BigNumber : Mark.Bulk, value.text, value.length);
  } else if (type == LuaType.Table && (name == LuaName.Map || name == LuaName.Set)) {
    writeEntries(state, name == LuaName.Map, depth);
  } else return type == LuaType.Table && name == LuaName.VerbatimString && writeVerbatim(state);
  return true;
}

function writeVerbatim(state: LuaState): bool {
  const hasFormat = pushField(state, -1, LuaName.Format) == LuaType.String;
  const format = Value.top(state);
  const isValid = pushField(state, -2, LuaName.String) == LuaType.String && hasFormat;
  if (isValid) {
    const value = Value.top(state);
    if (protocol == 3) {
      writeHeader(Mark.Verbatim, FORMAT_BYTES + 1 + value.length);
      writeFormat(format.text);
    } else writeHeader(Mark.Bulk, value.length);
    writeBytes(value.text, value.length);
  }
  pop(state, 2);
  return isValid;
}

/** Cuts the format, or fills it with spaces. */
function writeFormat(format: usize): void {
  for (let index: usize = 0; index < FORMAT_BYTES; index++) {
    const byte = <i32>load<u8>(format);
    writeByte(byte == 0 ? Char.Space : byte);
    if (byte != 0) format++;
  }
  writeByte(Char.Colon);
}

function writeEntries(state: LuaState, isMap: bool, depth: u32): void {
  let count = 0;
  for (lua_pushnil(state); lua_next(state, -2) != 0; count++) pop(state);
  spend(state, (count + 1 + FIELD_COUNT) * valueSteps);
  if (protocol == 3) writeHeader(isMap ? Mark.Map : Mark.Set, count);
  else writeHeader(Mark.Array, isMap ? 2 * count : count);
  lua_pushnil(state);
  while (lua_next(state, -2) != 0) {
    lua_pushvalue(state, -2);
    writeValue(state, depth);
    if (isMap) writeValue(state, depth);
    else pop(state);
  }
}
