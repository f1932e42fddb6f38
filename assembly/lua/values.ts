/**
 * Reads Lua's values where they lie, which takes a fraction of the time that the C API needs. The layouts are those of
 * lobject.h and lstate.h in Lua 5.1; `build/lua.ts` accepts only the one build that they were checked with.
 */
import { LuaName, LuaType, LuaWord, registryIndex } from "../lua-abi";
import { LuaState, lua_rawget, lua_rawgeti } from "./api";

const TOP_OFFSET: usize = 8;
const BASE_OFFSET: usize = 12;
const VALUE_BYTES: usize = 16;

/** `TString`. Its bytes and a zero byte follow. */
@unmanaged
export class LuaString {
  next: usize;
  marks: u32;
  hash: u32;
  length: usize;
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
  /** The address of a string's bytes, which a zero byte follows. */
  @inline get text(): usize {
    return this.object + offsetof<LuaString>();
  }
  @inline get length(): usize {
    return changetype<LuaString>(this.object).length;
  }
  @inline get table(): Table {
    return changetype<Table>(this.object);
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

  clearArray(): void {
    for (let index = 0; index < this.arrayLength; index++) {
      changetype<Value>(this.array + index * VALUE_BYTES).type = LuaType.Nil;
    }
  }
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
