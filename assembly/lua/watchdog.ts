/**
 * Makes sure that the host gets control regularly, whatever a script does. Lua calls a hook after a number of
 * instructions, and functions that loop report their work to `spend`.
 */
import { LuaWord } from "../lua-abi";
import { LuaState, lua_sethook } from "./api";
import { check } from "./host";
import { Shared } from "./values";

/**
 * One instruction may go through all of Lua's memory, as `string.upper` does. So the larger the memory, the fewer
 * instructions lie between two hooks: from about 400 down to 4.
 */
const PAGES_PER_HOOK: i32 = 1 << 17;
const COUNT_MASK: i32 = 8;
/** A step is about the work for one byte. */
const STEPS_PER_CHECK: u64 = 100_000;

let spent: u64 = 0;

/** Begins to count the instructions of the main state or a coroutine. */
export function watch(state: LuaState): void {
  lua_sethook(state, Shared.get(LuaWord.Hook), COUNT_MASK, PAGES_PER_HOOK / memory.size());
}

/** The hook (`lua_Hook`). It calls the host every time, because any instruction may have run a slow command. */
export function onInstructions(state: LuaState, _record: usize): void {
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
