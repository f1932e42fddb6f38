/**
 * `table.sort`. The sort is not stable, and a script's order function may be inconsistent or have effects. To give the
 * same results as Redis, this quicksort therefore makes the same comparisons, in the same order, as that of Lua 5.1.
 */
import { compareBytes } from "../base/bytes";
import { LuaType, valueSteps } from "../lua-abi";
import {
  LuaState,
  lua_call,
  lua_iscfunction,
  lua_lessthan,
  lua_objlen,
  lua_rawgeti,
  lua_rawseti,
  lua_settop,
  luaL_checktype,
} from "./api";
import { typeAt } from "./arguments";
import { fail } from "./errors";
import { check } from "./host";
import { pop, pushCopy, Value } from "./values";
import { spend } from "./watchdog";

/** The places of the stack. The elements that are being compared lie there, because the table may change meanwhile. */
const LIST: i32 = 1;
const ORDER: i32 = 2;
const PIVOT: i32 = 3;
const LEFT: i32 = 4;
const RIGHT: i32 = 5;

export function sort(state: LuaState): i32 {
  luaL_checktype(state, LIST, LuaType.Table);
  if (typeAt(state, ORDER) > LuaType.Nil) luaL_checktype(state, ORDER, LuaType.Function);
  lua_settop(state, RIGHT);
  sortRange(state, 1, lua_objlen(state, LIST));
  return 0;
}

/** Only the smaller part is sorted by recursion, so the depth is at most 31. */
function sortRange(state: LuaState, first: i32, last: i32): void {
  while (first < last) {
    const middle = first + (last - first) / 2;
    orderEndsAndMiddle(state, first, middle, last);
    if (last - first <= 2) return;
    const pivot = partition(state, first, middle, last);
    if (pivot - first < last - pivot) {
      sortRange(state, first, pivot - 1);
      first = pivot + 1;
    } else {
      sortRange(state, pivot + 1, last);
      last = pivot - 1;
    }
  }
}

function orderEndsAndMiddle(state: LuaState, first: i32, middle: i32, last: i32): void {
  swapIfLess(state, last, first);
  if (middle != first && !swapIfLess(state, middle, first)) swapIfLess(state, last, middle);
}

/** Swaps the elements if the one at `later` belongs before the one at `earlier`, and then returns true. */
function swapIfLess(state: LuaState, later: i32, earlier: i32): bool {
  fetch(state, earlier, LEFT);
  fetch(state, later, RIGHT);
  if (!isLess(state, RIGHT, LEFT)) return false;
  put(state, earlier, RIGHT);
  put(state, later, LEFT);
  return true;
}

function swap(state: LuaState, one: i32, other: i32): void {
  fetch(state, one, LEFT);
  fetch(state, other, RIGHT);
  put(state, one, RIGHT);
  put(state, other, LEFT);
}

/** Divides the range by the element at `middle`, and returns the index that this element has afterwards. */
function partition(state: LuaState, first: i32, middle: i32, last: i32): i32 {
  fetch(state, middle, PIVOT);
  swap(state, middle, last - 1);
  let left = first;
  let right = last - 1;
  while (true) {
    while (true) {
      fetch(state, ++left, LEFT);
      if (!isLess(state, LEFT, PIVOT)) break;
      if (left > last) fail(state, "invalid order function for sorting");
    }
    while (true) {
      fetch(state, --right, RIGHT);
      if (!isLess(state, PIVOT, RIGHT)) break;
      if (right < first) fail(state, "invalid order function for sorting");
    }
    if (right < left) break;
    put(state, left, RIGHT);
    put(state, right, LEFT);
  }
  swap(state, last - 1, left);
  return left;
}

/** Copies an element of the list to a place of the stack. */
function fetch(state: LuaState, index: i32, place: i32): void {
  const list = Value.at(state, LIST).table;
  if (<u32>(index - 1) < <u32>list.arrayLength) {
    Value.at(state, place).copy(list.valueAt(index - 1));
    return;
  }
  lua_rawgeti(state, LIST, index);
  Value.at(state, place).copy(Value.top(state));
  pop(state);
}

/** Lua writes the element itself, because its garbage collector must learn of the change. */
function put(state: LuaState, index: i32, place: i32): void {
  pushCopy(state, Value.at(state, place));
  lua_rawseti(state, LIST, index);
}

/** Compares the values at two places of the stack. */
function isLess(state: LuaState, one: i32, other: i32): bool {
  if (Value.at(state, ORDER).type != LuaType.Nil) return callOrder(state, one, other);
  spend(state, valueSteps);
  const left = Value.at(state, one);
  const right = Value.at(state, other);
  if (left.type == LuaType.Number && right.type == LuaType.Number)
    return left.number < right.number;
  if (left.type != LuaType.String || right.type != LuaType.String)
    return lua_lessthan(state, one, other);
  const isBefore = compareBytes(left.text, <u32>left.length, right.text, <u32>right.length) < 0;
  spend(state, <u32>left.length);
  return isBefore;
}

function callOrder(state: LuaState, one: i32, other: i32): bool {
  // The watchdog counts only the instructions of functions that are written in Lua.
  if (lua_iscfunction(state, ORDER)) check(state);
  pushCopy(state, Value.at(state, ORDER));
  pushCopy(state, Value.at(state, one));
  pushCopy(state, Value.at(state, other));
  lua_call(state, 2, 1);
  const result = Value.top(state);
  pop(state);
  return result.type == LuaType.Boolean ? result.isTrue : result.type != LuaType.Nil;
}
