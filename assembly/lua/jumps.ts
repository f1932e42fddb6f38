/** Lua raises errors, and leaves coroutines, with `longjmp`. In WebAssembly that is an exception. */
import { LuaWord } from "../lua-abi";
import {
  LuaState,
  lua_gethook,
  lua_gethookmask,
  lua_sethook,
  setThrew,
  stackRestore,
  stackSave,
} from "./api";
import { tryCall } from "./env";
import { Shared } from "./values";

const ENTRIES_PER_CHECK: u32 = 64;

/** The state whose code runs; 0 outside of Lua. */
let running: LuaState = 0;
let coroutineEntries: u32 = 0;

/** Calls a function of Lua's module, and catches a jump out of it: this is C's `setjmp`. */
export function invoke(fn: usize, state: LuaState, data: usize): void {
  const outer = running;
  const stack = stackSave();
  const outputLength = Shared.get(LuaWord.OutputLength);
  running = state;
  // Each coroutine counts its own instructions, and short ones never reach the count for a check.
  if (outer != 0 && outer != state && ++coroutineEntries % ENTRIES_PER_CHECK == 0) checkSoon();
  if (!tryCall(fn, state, data)) {
    stackRestore(stack);
    setThrew(1, 0);
    Shared.set(LuaWord.OutputLength, outputLength);
  }
  running = outer;
}

/** Gives control to the host's watchdog after the next instruction of Lua. */
export function checkSoon(): void {
  if (running != 0) lua_sethook(running, lua_gethook(running), lua_gethookmask(running), 1);
}
