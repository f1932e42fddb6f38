/** `string.find`, `match`, `gmatch` and `gsub`: see `patterns.ts`. */
import { bytesEqual } from "../base/bytes";
import { globalsIndex, LuaType, LuaWord, valueSteps } from "../lua-abi";
import {
  LuaState,
  lua_call,
  lua_checkstack,
  lua_gettable,
  lua_isstring,
  lua_pushcclosure,
  lua_pushnil,
  lua_pushnumber,
  lua_pushvalue,
  lua_replace,
  lua_settop,
  lua_toboolean,
} from "./api";
import { optionalLongAt, stringAt, typeAt } from "./arguments";
import { isDigit, isOneOf } from "./characters";
import { fail, failArgument, failWithType } from "./errors";
import { Char } from "./marks";
import { outputLength, pushOutput, writeByte, writeBytes } from "./output";
import { captureCount, matchEnd, matchStart, pushCapture, Sign, search } from "./patterns";
import { LuaString, pop, Shared, stackSize, Value } from "./values";
import { spend } from "./watchdog";

/** The argument of `gsub` that says what takes the place of a match. */
const REPLACEMENT: i32 = 3;
const ONES: u64 = 0x0101010101010101;

/** Returns where argument 3 lets a search begin. */
function startIn(state: LuaState, text: LuaString): usize {
  const start = optionalLongAt(state, 3, 1);
  const length = <i64>text.length;
  return text.text + <usize>min(length, max(0, start < 0 ? length + start : start - 1));
}

function hasAnchor(pattern: LuaString): bool {
  return load<u8>(pattern.text) == Sign.Start;
}

function pushNothing(state: LuaState): i32 {
  lua_pushnil(state);
  return 1;
}

/** Pushes the first and last position of the bytes from `from` to `end`. */
function pushRange(state: LuaState, text: LuaString, from: usize, end: usize): i32 {
  lua_pushnumber(state, <f64>(from - text.text + 1));
  lua_pushnumber(state, <f64>(end - text.text));
  return 2;
}

/** Pushes all captures of the last match, or the whole match if the pattern has none. */
function pushCaptures(state: LuaState): i32 {
  const count = max(1, captureCount);
  if (lua_checkstack(state, count) == 0) fail(state, "too many captures");
  for (let index = 0; index < count; index++) pushCapture(index);
  return count;
}

export function find(state: LuaState): i32 {
  const text = stringAt(state, 1);
  const from = startIn(state, text);
  const pattern = stringAt(state, 2);
  if (lua_toboolean(state, 4) || isPlain(pattern)) return findPlain(state, text, pattern, from);
  if (!search(state, text, pattern, from, hasAnchor(pattern))) return pushNothing(state);
  return (
    pushRange(state, text, matchStart, matchEnd) + (captureCount == 0 ? 0 : pushCaptures(state))
  );
}

function isPlain(pattern: LuaString): bool {
  let at = pattern.text;
  while (load<u8>(at) != 0 && !isOneOf(load<u8>(at), "^$*+?.([%-")) at++;
  return load<u8>(at) == 0;
}

function findPlain(state: LuaState, text: LuaString, wanted: LuaString, from: usize): i32 {
  const length = wanted.length;
  if (length == 0) return pushRange(state, text, from, from);
  if (length > text.length) return pushNothing(state);
  const last = text.text + text.length - length;
  const firsts = ONES * load<u8>(wanted.text);
  const finals = ONES * load<u8>(wanted.text + length - 1);
  for (let at = from; at <= last; at++) {
    // Skips eight places at once while none has both the first and the final byte.
    for (; at + 8 <= last; at += 8) {
      const differences = (load<u64>(at) ^ firsts) | (load<u64>(at + length - 1) ^ finals);
      if (((differences - ONES) & ~differences & (ONES << 7)) != 0) break;
    }
    if (load<u8>(at) != <u8>firsts) continue;
    if (bytesEqual(at, wanted.text, <u32>length)) return pushRange(state, text, at, at + length);
    spend(state, <u32>length);
  }
  return pushNothing(state);
}

export function firstMatch(state: LuaState): i32 {
  const text = stringAt(state, 1);
  const from = startIn(state, text);
  const pattern = stringAt(state, 2);
  if (!search(state, text, pattern, from, hasAnchor(pattern))) return pushNothing(state);
  return pushCaptures(state);
}

export function gmatch(state: LuaState): i32 {
  stringAt(state, 1);
  stringAt(state, 2);
  lua_settop(state, 2);
  lua_pushnumber(state, 0);
  lua_pushcclosure(state, Shared.get(LuaWord.NextMatch), 3);
  return 1;
}

/** The function that `gmatch` returns. It keeps text, pattern and position as upvalues. */
export function nextMatch(state: LuaState): i32 {
  lua_settop(state, 0);
  for (let index = 1; index <= 3; index++) lua_pushvalue(state, globalsIndex - index);
  const text = Value.at(state, 1).string;
  const from = text.text + <usize>Value.at(state, 3).number;
  if (!search(state, text, Value.at(state, 2).string, from, false)) return 0;
  lua_pushnumber(state, <f64>(matchEnd - text.text + <usize>(matchEnd == matchStart)));
  lua_replace(state, globalsIndex - 3);
  return pushCaptures(state);
}

export function gsub(state: LuaState): i32 {
  const text = stringAt(state, 1);
  const pattern = stringAt(state, 2);
  const type = typeAt(state, REPLACEMENT);
  const limit = <i32>optionalLongAt(state, 4, text.length + 1);
  const isTemplate = type == LuaType.String || type == LuaType.Number;
  if (!isTemplate && type != LuaType.Function && type != LuaType.Table) {
    failArgument(state, REPLACEMENT, "string/function/table expected");
  }
  const start = outputLength();
  const end = text.text + text.length;
  let at = text.text;
  let count = 0;
  while (count < limit && search(state, text, pattern, at, hasAnchor(pattern))) {
    writeBytes(at, matchStart - at);
    spend(state, valueSteps);
    count++;
    // A replacement function may look for other matches.
    const isEmpty = matchEnd == matchStart;
    at = matchEnd;
    if (isTemplate) writeTemplate(state, stringAt(state, REPLACEMENT));
    else writeLookedUp(state, type == LuaType.Function);
    if (isEmpty) {
      if (at >= end) break;
      writeByte(load<u8>(at++));
    }
    if (hasAnchor(pattern)) break;
  }
  writeBytes(at, end - at);
  pushOutput(state, start);
  lua_pushnumber(state, count);
  return 2;
}

function writeTop(state: LuaState): void {
  const given = stringAt(state, stackSize(state));
  writeBytes(given.text, given.length);
}

/** Appends what a function or table gives for the last match. */
function writeLookedUp(state: LuaState, isFunction: bool): void {
  const from = matchStart;
  const length = matchEnd - from;
  if (isFunction) {
    lua_pushvalue(state, REPLACEMENT);
    lua_call(state, pushCaptures(state), 1);
  } else {
    pushCapture(0);
    lua_gettable(state, REPLACEMENT);
  }
  if (!lua_toboolean(state, -1)) writeBytes(from, length);
  else if (lua_isstring(state, -1)) writeTop(state);
  else failWithType(state, "invalid replacement value (a $)", Value.top(state).type);
  pop(state);
}

/** Appends a text in which `%1` means a capture and `%0` the whole match. */
function writeTemplate(state: LuaState, template: LuaString): void {
  spend(state, <u32>template.length);
  for (let at = template.text; at < template.text + template.length; at++) {
    const isEscaped = load<u8>(at) == Char.Percent;
    if (isEscaped) at++;
    const byte = <i32>load<u8>(at);
    if (!isEscaped || !isDigit(byte)) writeByte(byte);
    else if (byte == Char.Zero) writeBytes(matchStart, matchEnd - matchStart);
    else {
      pushCapture(byte - Char.Zero - 1);
      writeTop(state);
      pop(state);
    }
  }
}
