/**
 * Reads Lua values directly from Lua's memory, which is several times faster than the C API. The layouts come from
 * lobject.h and lstate.h in Lua 5.1; `build/lua.ts` accepts only the one Lua build against which they were checked.
 */
import { LuaName, LuaType, LuaWord, registryIndex } from "../lua-abi";
import { LuaState, lua_rawget, lua_rawgeti } from "./api";

const TOP_OFFSET: usize = 8;
const BASE_OFFSET: usize = 12;
const VALUE_BYTES: usize = 16;
/** A `Node` of a table's hash part is a value and its key. */
const NODE_BYTES: usize = 32;
const NODE_BITS_OFFSET: usize = 7;
/** The most places of the stack that a C function may use. */
export const STACK_MAX: i32 = 8000;

/** Holds the key of an element of an array part. */
const indexKey: usize = memory.data(<i32>VALUE_BYTES, 8);

/** `TString`. Its bytes and a zero byte follow. */
@unmanaged
export class LuaString {
  next: usize;
  marks: u32;
  hash: u32;
  length: usize;

  @inline get text(): usize {
    return changetype<usize>(this) + offsetof<LuaString>();
  }
}

/** A place on a stack (`TValue`). Whatever makes the stack grow moves it. */
@unmanaged
export class Value {
  number: f64;
  type: LuaType;

  /** The value on top of the stack. */
  @inline static top(state: LuaState): Value {
    return changetype<Value>(load<usize>(state, TOP_OFFSET) - VALUE_BYTES);
  }
  /** The value at an index of the stack, from 1 on. */
  @inline static at(state: LuaState, index: i32): Value {
    return changetype<Value>(load<usize>(state, BASE_OFFSET) + (index - 1) * VALUE_BYTES);
  }
  @inline get isTrue(): bool {
    return load<u32>(changetype<usize>(this)) != 0;
  }
  @inline get object(): usize {
    return load<usize>(changetype<usize>(this));
  }
  @inline get string(): LuaString {
    return changetype<LuaString>(this.object);
  }
  /** The address of a string's bytes, which a zero byte follows. */
  @inline get text(): usize {
    return this.string.text;
  }
  @inline get length(): usize {
    return this.string.length;
  }
  @inline get table(): Table {
    return changetype<Table>(this.object);
  }
  @inline copy(source: Value): void {
    store<u64>(changetype<usize>(this), load<u64>(changetype<usize>(source)));
    this.type = source.type;
  }
}

@unmanaged
export class Table {
  next: usize;
  flags: u32;
  metatable: usize;
  array: usize;
  hashPart: usize;
  lastFree: usize;
  grayList: usize;
  arrayLength: i32;

  /** All tables without a hash part point to this one. */
  static emptyHashPart: usize = 0;

  @inline get isArray(): bool {
    return this.hashPart == Table.emptyHashPart;
  }

  /** The places of the array part, then those of the hash part: the order of `pairs`. Empty ones have the value nil. */
  @inline get placeCount(): i32 {
    return this.arrayLength + (1 << (<i32>load<u8>(changetype<usize>(this), NODE_BITS_OFFSET)));
  }

  valueAt(place: i32): Value {
    if (place < this.arrayLength) return changetype<Value>(this.array + place * VALUE_BYTES);
    return changetype<Value>(this.hashPart + (place - this.arrayLength) * NODE_BYTES);
  }

  /** The result is valid until the next call. */
  keyAt(place: i32): Value {
    if (place >= this.arrayLength) {
      return changetype<Value>(changetype<usize>(this.valueAt(place)) + VALUE_BYTES);
    }
    const key = changetype<Value>(indexKey);
    key.type = LuaType.Number;
    key.number = place + 1;
    return key;
  }

  /** Returns the value of an index from 1 on. It is valid until the next push. */
  element(state: LuaState, index: i32): Value {
    if (<u32>(index - 1) < <u32>this.arrayLength) return this.valueAt(index - 1);
    pushTable(state, this);
    lua_rawgeti(state, -1, index);
    const value = Value.top(state);
    pop(state, 2);
    return value;
  }

  count(): i32 {
    let count = 0;
    for (let place = 0; place < this.placeCount; place++) {
      if (this.valueAt(place).type != LuaType.Nil) count++;
    }
    return count;
  }

  /** Returns the largest key, or 0 for an empty table; -1 if a key is no index from 1 on that fits C's `int`. */
  lastIndex(): i32 {
    let last = 0;
    for (let place = 0; place < this.placeCount; place++) {
      if (this.valueAt(place).type == LuaType.Nil) continue;
      const key = this.keyAt(place);
      const index = key.type == LuaType.Number ? key.number : 0;
      if (index < 1 || index > i32.MAX_VALUE || index != trunc(index)) return -1;
      last = max(last, <i32>index);
    }
    return last;
  }

  clearArray(): void {
    for (let place = 0; place < this.arrayLength; place++) this.valueAt(place).type = LuaType.Nil;
  }
}

export function pushTable(state: LuaState, table: Table): void {
  pop(state, -1);
  store<Table>(changetype<usize>(Value.top(state)), table);
  Value.top(state).type = LuaType.Table;
}

/** The stack must have room for the value. */
export function pushCopy(state: LuaState, value: Value): void {
  pop(state, -1);
  Value.top(state).copy(value);
}

/** The stack must have room for the value. */
export function pushNumber(state: LuaState, number: f64): void {
  pop(state, -1);
  Value.top(state).number = number;
  Value.top(state).type = LuaType.Number;
}

export function stackSize(state: LuaState): i32 {
  return <i32>((load<usize>(state, TOP_OFFSET) - load<usize>(state, BASE_OFFSET)) / VALUE_BYTES);
}

export function pop(state: LuaState, count: i32 = 1): void {
  store<usize>(state, load<usize>(state, TOP_OFFSET) - count * VALUE_BYTES, TOP_OFFSET);
}

export function pushName(state: LuaState, name: LuaName): void {
  lua_rawgeti(state, registryIndex, name);
}

/** Pushes a field of the table at `index`, which is negative. Returns its type. */
export function pushField(state: LuaState, index: i32, name: LuaName): LuaType {
  pushName(state, name);
  lua_rawget(state, index - 1);
  return Value.top(state).type;
}

/** The words that the host reads and writes, too. */
export class Shared {
  @inline static get(word: LuaWord): u32 {
    return load<u32>(word << 2);
  }
  @inline static set(word: LuaWord, value: u32): void {
    store<u32>(word << 2, value);
  }
}
