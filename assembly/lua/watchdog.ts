/**
 * Makes sure that the host gets control regularly, whatever a script does. Lua calls a hook after a number of
 * instructions, and functions that loop report their work to `spend`.
 */
import { LuaWord } from "../lua-abi";
import { LuaState, lua_gethookcount, lua_sethook } from "./api";
import { check } from "./host";
import { Shared } from "./values";
import { usedBytes } from "./young-strings";

/**
 * One instruction may go through all of Lua's memory, as `string.upper` does. So the larger the memory, the fewer
 * instructions lie between two hooks: from about 400 down to 4.
 */
const PAGES_PER_HOOK: i32 = 1 << 17;
const COUNT_MASK: i32 = 8;
/** While Lua's values take little memory, all instructions are quick, and only some hooks call the host. */
const SMALL_HEAP_BYTES: usize = 1 << 20;
const HOOKS_PER_CHECK: u32 = 16;
/** A step is about the work for one byte. */
const STEPS_PER_CHECK: u64 = 100_000;

let spent: u64 = 0;
let hookCount: u32 = 0;

/** Begins to count the instructions of the main state or a coroutine. */
export function watch(state: LuaState): void {
  lua_sethook(state, Shared.get(LuaWord.Hook), COUNT_MASK, PAGES_PER_HOOK / memory.size());
}

/** The hook (`lua_Hook`). */
export function onInstructions(state: LuaState, _record: usize): void {
  // `checkSoon` sets this count.
  const isUrgent = lua_gethookcount(state) == 1;
  if (!isUrgent && usedBytes(state) < SMALL_HEAP_BYTES && ++hookCount % HOOKS_PER_CHECK != 0)
    return;
  watch(state);
  check(state);
}

/** Other clients may be served meanwhile, but no other script runs. */
export function spend(state: LuaState, steps: u32): void {
  spent += steps;
  if (spent < STEPS_PER_CHECK) return;
  spent = 0;
  check(state);
}
