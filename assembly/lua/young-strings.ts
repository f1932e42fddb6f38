/**
 * Frees the strings that the bridge has created for a call as soon as the call ends. The garbage collector would come
 * thousands of calls later, when neither the strings nor their grown hash table are in the processor's cache any more.
 * That was a fifth of the time of a short script.
 *
 * This is safe only for code that cannot keep anything for later calls: see `src/lua/globals.ts`. The layouts are those
 * of lstate.h and lobject.h in Lua 5.1.
 */
import { release } from "./allocator";
import { LuaState, lua_pushlstring } from "./api";
import { LuaString, Value } from "./values";

/** The beginning of `global_State`. */
@unmanaged
class Heap {
  buckets: usize;
  stringCount: u32;
  bucketCount: u32;
}
const HEAP_OFFSET: usize = 16;
const PHASE_OFFSET: usize = 21;
const USED_BYTES_OFFSET: usize = 68;
const PHASE_PAUSE: u8 = 0;

/** Further strings of a call are left to the garbage collector. */
const YOUNG_MAX: u32 = 32;
/** Pairs of address and hash. */
const young: usize = memory.data(YOUNG_MAX * 8, 8);
let youngCount: u32 = 0;

export function forgetYoungStrings(): void {
  youngCount = 0;
}

/** Pushes a string. If Lua has none with these bytes yet, it is a young one. */
export function pushString(state: LuaState, from: usize, length: usize): void {
  const heap = load<Heap>(state, HEAP_OFFSET);
  // The collector may run first. It only lowers the count, so an old string is never taken for a young one.
  const countBefore = heap.stringCount;
  lua_pushlstring(state, from, length);
  if (heap.stringCount <= countBefore || youngCount == YOUNG_MAX) return;
  const address = Value.top(state).object;
  const entry = young + (youngCount++ << 3);
  store<usize>(entry, address);
  store<u32>(entry, changetype<LuaString>(address).hash, 4);
}

/** Nothing that can be reached may refer to a string of this call any more. */
export function freeYoungStrings(state: LuaState): void {
  const heap = load<usize>(state, HEAP_OFFSET);
  // In other phases the collector may still look into tables that have become garbage.
  if (load<u8>(heap, PHASE_OFFSET) != PHASE_PAUSE) return;
  while (youngCount > 0) {
    const entry = young + (--youngCount << 3);
    const address = load<usize>(entry);
    // The collector may have freed it during the call.
    if (!unlink(changetype<Heap>(heap), address, load<u32>(entry, 4))) continue;
    const bytes = offsetof<LuaString>() + changetype<LuaString>(address).length + 1;
    store<usize>(heap, load<usize>(heap, USED_BYTES_OFFSET) - bytes, USED_BYTES_OFFSET);
    release(address, bytes);
  }
}

/** Removes a string from the hash table. Returns false if it is not there. */
function unlink(heap: Heap, address: usize, hash: u32): bool {
  let link = heap.buckets + ((hash & (heap.bucketCount - 1)) << 2);
  while (load<usize>(link) != address) {
    link = load<usize>(link);
    if (link == 0) return false;
  }
  store<usize>(link, changetype<LuaString>(address).next);
  heap.stringCount--;
  return true;
}
