/**
 * Lua pattern matching (manual, section 5.4.1), for the functions in `pattern-functions.ts`. It replaces Lua's own
 * matcher, which cannot be interrupted: with a pathological pattern and text, one call would block the server for
 * years.
 *
 * A pattern ends at a zero byte. As in Lua, a malformed part of a pattern is reported only when matching reaches it.
 */
import { bytesEqual } from "../base/bytes";
import { LuaState, lua_pushnumber } from "./api";
import { digitValue, isDigit, isLetter, isSpace } from "./characters";
import { fail } from "./errors";
import { Char } from "./marks";
import { LuaString } from "./values";
import { spend } from "./watchdog";
import { pushString } from "./young-strings";

const CAPTURES_MAX: i32 = 32;
/** Limits of a pattern: its bytes, and its repetitions, each of which needs a nested call. */
const LENGTH_MAX: usize = 32_768;
const REPEATS_MAX: i32 = 1000;
/** Lengths of captures that have no text. */
const UNFINISHED: i32 = -1;
const POSITION: i32 = -2;
/** No text has this address. */
const NO_MATCH: usize = 0;

export enum Sign {
  Open = 0x28, // (
  Close = 0x29, // )
  Start = 0x5e, // ^
  End = 0x24, // $
  Optional = 0x3f, // ?
  Any = 0x2a, // *
  Balanced = 0x62, // b
  Frontier = 0x66, // f
}

@unmanaged
class Capture {
  start: usize;
  length: i32;

  @inline static at(index: i32): Capture {
    return changetype<Capture>(captures + index * offsetof<Capture>());
  }
}

const captures: usize = memory.data(CAPTURES_MAX * 8, 8);
let state: LuaState = 0;
let textStart: usize = 0;
let textEnd: usize = 0;
// The last match.
export let captureCount: i32 = 0;
export let matchStart: usize = 0;
export let matchEnd: usize = 0;

/**
 * Looks for the first match from `from` on. With `isAnchored` it must begin there, and the pattern's `^` is skipped.
 */
export function search(
  caller: LuaState,
  text: LuaString,
  pattern: LuaString,
  from: usize,
  isAnchored: bool,
): bool {
  state = caller;
  textStart = text.text;
  textEnd = text.text + text.length;
  if (pattern.length > LENGTH_MAX) fail(state, "pattern too complex");
  for (matchStart = from; matchStart <= textEnd; matchStart++) {
    captureCount = 0;
    matchEnd = match(matchStart, pattern.text + <usize>isAnchored, 0);
    if (matchEnd != NO_MATCH) return true;
    if (isAnchored) break;
    // The attempt has shown that the start of the pattern is well formed.
    const set = requiredSet(pattern.text);
    if (set == 0) continue;
    const failed = matchStart;
    while (matchStart + 1 < textEnd && !hasAt(matchStart + 1, set)) matchStart++;
    spend(state, <u32>(matchStart - failed));
  }
  return false;
}

/** Returns the set that the first byte of every match must be in; 0 if the pattern does not begin with one. */
function requiredSet(item: usize): usize {
  while (load<u8>(item) == Sign.Open) item++;
  const sign = <i32>load<u8>(item);
  if (sign == 0 || sign == Sign.Close || sign == Sign.End) return 0;
  const next = <i32>load<u8>(item, 1);
  if (sign == Char.Percent && (next == Sign.Balanced || next == Sign.Frontier || isDigit(next)))
    return 0;
  const repetition = <i32>load<u8>(afterSet(item));
  return repetition == Char.Plus || !isRepeat(repetition) ? item : 0;
}

/** Pushes a capture of the last match. Without captures, the whole match counts as the first. */
export function pushCapture(index: i32): void {
  if (index >= captureCount) {
    if (index > 0) fail(state, "invalid capture index");
    return pushString(state, matchStart, matchEnd - matchStart);
  }
  const capture = Capture.at(index);
  if (capture.length == UNFINISHED) fail(state, "unfinished capture");
  if (capture.length == POSITION) lua_pushnumber(state, <f64>(capture.start - textStart + 1));
  else pushString(state, capture.start, capture.length);
}

/** Returns where the text that matches the pattern from `item` on ends. `repeats` counts the repetitions before it. */
function match(at: usize, item: usize, repeats: i32): usize {
  while (at != NO_MATCH) {
    const sign = <i32>load<u8>(item);
    if (sign == 0) return at;
    const next = <i32>load<u8>(item, 1);
    spend(state, 1);
    if (sign == Sign.Open) return open(at, item + 1, repeats);
    if (sign == Sign.Close) return close(at, item + 1, repeats);
    if (sign == Sign.End && next == 0) return at == textEnd ? at : NO_MATCH;
    if (sign == Char.Percent && next == Sign.Balanced) {
      at = afterBalanced(at, item + 2);
      item += 4;
    } else if (sign == Char.Percent && next == Sign.Frontier) {
      if (!isFrontier(at, item + 2)) break;
      item = afterSet(item + 2);
    } else if (sign == Char.Percent && isDigit(next)) {
      at = afterCopy(at, next - Char.Zero - 1);
      item += 2;
    } else {
      const end = afterSet(item);
      if (isRepeat(load<u8>(end))) return repeat(at, item, end, repeats + 1);
      if (!hasAt(at++, item)) break;
      item = end;
    }
  }
  return NO_MATCH;
}

function isRepeat(sign: i32): bool {
  return sign == Sign.Any || sign == Char.Plus || sign == Char.Minus || sign == Sign.Optional;
}

/** Matches a set with its repetition, which is at `sign`, and the rest of the pattern. */
function repeat(at: usize, set: usize, sign: usize, repeats: i32): usize {
  if (repeats > REPEATS_MAX) fail(state, "pattern too complex");
  const kind = <i32>load<u8>(sign);
  while (kind == Char.Minus) {
    spend(state, 1);
    const end = match(at, sign + 1, repeats);
    if (end != NO_MATCH || !hasAt(at++, set)) return end;
  }
  const most = kind == Sign.Optional ? at + 1 : textEnd;
  let last = at;
  while (last < most && hasAt(last, set)) last++;
  spend(state, <u32>(last - at));
  for (const least = kind == Char.Plus ? at + 1 : at; last >= least; last--) {
    const end = match(last, sign + 1, repeats);
    if (end != NO_MATCH) return end;
  }
  return NO_MATCH;
}

function open(at: usize, rest: usize, repeats: i32): usize {
  if (captureCount == CAPTURES_MAX) fail(state, "too many captures");
  const isPosition = load<u8>(rest) == Sign.Close;
  const capture = Capture.at(captureCount++);
  capture.start = at;
  capture.length = isPosition ? POSITION : UNFINISHED;
  const end = match(at, rest + <usize>isPosition, repeats);
  if (end == NO_MATCH) captureCount--;
  return end;
}

function close(at: usize, rest: usize, repeats: i32): usize {
  let index = captureCount - 1;
  while (index >= 0 && Capture.at(index).length != UNFINISHED) index--;
  if (index < 0) fail(state, "invalid pattern capture");
  const capture = Capture.at(index);
  capture.length = <i32>(at - capture.start);
  const end = match(at, rest, repeats);
  if (end == NO_MATCH) capture.length = UNFINISHED;
  return end;
}

/** Matches the same text as an earlier capture. A position is no text, and never the same. */
function afterCopy(at: usize, index: i32): usize {
  if (index < 0 || index >= captureCount || Capture.at(index).length == UNFINISHED) {
    fail(state, "invalid capture index");
  }
  const length = Capture.at(index).length;
  if (length == POSITION || textEnd - at < <usize>length) return NO_MATCH;
  spend(state, length);
  return bytesEqual(Capture.at(index).start, at, length) ? at + length : NO_MATCH;
}

function afterBalanced(at: usize, pair: usize): usize {
  if (load<u8>(pair) == 0 || load<u8>(pair, 1) == 0) fail(state, "unbalanced pattern");
  if (at >= textEnd || load<u8>(at) != load<u8>(pair)) return NO_MATCH;
  let depth = 1;
  let end = at + 1;
  for (; depth > 0 && end < textEnd; end++) {
    if (load<u8>(end) == load<u8>(pair, 1)) depth--;
    else if (load<u8>(end) == load<u8>(pair)) depth++;
  }
  spend(state, <u32>(end - at));
  return depth == 0 ? end : NO_MATCH;
}

/** Returns whether bytes of the set begin here. Zero bytes count as before and after the text. */
function isFrontier(at: usize, set: usize): bool {
  if (load<u8>(set) != Char.OpenBracket) fail(state, "missing '[' after '%f' in pattern");
  afterSet(set);
  return (
    !isInBrackets(at == textStart ? 0 : load<u8>(at - 1), set) && isInBrackets(load<u8>(at), set)
  );
}

// Sets: a single character, `.`, a class such as `%a`, or several of these and ranges in brackets.

function afterSet(set: usize): usize {
  if (load<u8>(set) == Char.Percent) {
    if (load<u8>(set, 1) == 0) fail(state, "malformed pattern (ends with '%')");
    return set + 2;
  }
  if (load<u8>(set) != Char.OpenBracket) return set + 1;
  let member = firstMember(set);
  // A bracket right at the beginning belongs to the set.
  do {
    if (load<u8>(member) == 0) fail(state, "malformed pattern (missing ']')");
    member += memberLength(member);
  } while (load<u8>(member) != Char.CloseBracket);
  spend(state, <u32>(member - set));
  return member + 1;
}

function firstMember(set: usize): usize {
  return set + (load<u8>(set, 1) == Sign.Start ? 2 : 1);
}

/** Returns 1 for a character, 2 for a class, 3 for a range. */
function memberLength(member: usize): usize {
  if (load<u8>(member) == Char.Percent && load<u8>(member, 1) != 0) return 2;
  if (load<u8>(member, 1) != Char.Minus) return 1;
  return load<u8>(member, 2) == 0 || load<u8>(member, 2) == Char.CloseBracket ? 1 : 3;
}

function hasAt(at: usize, set: usize): bool {
  if (at >= textEnd) return false;
  const sign = load<u8>(set);
  if (sign == Char.Percent) return isInClass(load<u8>(at), load<u8>(set, 1));
  if (sign == Char.OpenBracket) return isInBrackets(load<u8>(at), set);
  return sign == Char.Point || sign == load<u8>(at);
}

function isInBrackets(byte: u32, set: usize): bool {
  let member = firstMember(set);
  const isComplement = member == set + 2;
  let isFound = false;
  do {
    const length = memberLength(member);
    const last = <u32>load<u8>(member + length - 1);
    isFound = length == 2 ? isInClass(byte, last) : byte >= load<u8>(member) && byte <= last;
    member += length;
  } while (!isFound && load<u8>(member) != Char.CloseBracket);
  spend(state, <u32>(member - set));
  return isFound != isComplement;
}

/** `%` and a capital letter is the complement of a class. Other characters stand for themselves. */
function isInClass(byte: u32, letter: u32): bool {
  const small = letter | 0x20;
  const isWord = isLetter(byte) || isDigit(byte);
  let isIn: bool;
  if (small == 0x61)
    isIn = isLetter(byte); // a
  else if (small == 0x64)
    isIn = isDigit(byte); // d
  else if (small == 0x73)
    isIn = isSpace(byte); // s
  else if (small == 0x77)
    isIn = isWord; // w
  else if (small == 0x78)
    isIn = digitValue(byte) < 16; // x
  else if (small == 0x6c)
    isIn = isLetter(byte) && byte >= 0x61; // l
  else if (small == 0x75)
    isIn = isLetter(byte) && byte < 0x61; // u
  else if (small == 0x70)
    isIn = byte > 0x20 && byte < 0x7f && !isWord; // p
  else if (small == 0x63)
    isIn = byte < 0x20 || byte == 0x7f; // c
  else if (small == 0x7a)
    isIn = byte == 0; // z
  else return byte == letter;
  return isIn == (small == letter);
}
