/**
 * Runs Lua's protected calls and unwinds them on errors. Lua raises errors with `longjmp`, which is implemented as an
 * exception in WebAssembly. The field offsets are those of `lua_State` and `lua_longjmp` in Lua 5.1.
 */
import { LuaType, LuaWord } from "../lua-abi";
import {
  _emscripten_stack_restore,
  emscripten_stack_get_current,
  LuaState,
  lua_call,
  lua_error,
  lua_gethook,
  lua_gethookmask,
  lua_insert,
  lua_sethook,
} from "./api";
import { tryCall } from "./env";
import { pushCopy, Shared, Value } from "./values";

const ENTRIES_PER_CHECK: u32 = 64;
const STACK_OFFSET: usize = 32;
/** The number of nested calls from C to Lua. */
const DEPTH_OFFSET: usize = 52;
const JUMP_OFFSET: usize = 112;
/** The place of the error handler, in bytes from the start of the stack; 0 if there is none. */
const HANDLER_OFFSET: usize = 116;
const STATUS_OFFSET: usize = 160;
const RUNTIME_ERROR: i32 = 2;
/** The entry of the function table that `lua_pcall` runs: `f_call`. */
const PLAIN_CALL: usize = 1;
/** What a C function returns to leave the interpreter, as `lua_yield` does. */
const LEAVE: i32 = -1;

/** Lua writes an error's status here. One record serves all calls, because the innermost one reads it at once. */
const jump: usize = memory.data(<i32>STATUS_OFFSET + 4, 8);

/** The state whose code runs; 0 outside of Lua. */
let running: LuaState = 0;
let coroutineEntries: u32 = 0;
/** The depth of the code that the innermost protected call runs itself; -1 if that is no `lua_pcall`. */
let protectedDepth: i32 = -1;

/** Takes the place of `luaD_rawrunprotected`: calls a function of Lua's module, and returns the status of its error. */
export function runProtected(state: LuaState, fn: usize, data: usize): i32 {
  const outer = running;
  const outerDepth = protectedDepth;
  const outerJump = load<usize>(state, JUMP_OFFSET);
  const stack = emscripten_stack_get_current();
  const outputLength = Shared.get(LuaWord.OutputLength);
  running = state;
  protectedDepth = fn == PLAIN_CALL ? <i32>load<u16>(state, DEPTH_OFFSET) + 1 : -1;
  store<usize>(state, jump, JUMP_OFFSET);
  // Each coroutine counts its own instructions, and short ones never reach the count for a check.
  if (outer != 0 && outer != state && ++coroutineEntries % ENTRIES_PER_CHECK == 0) checkSoon();
  tryCall(fn, state, data);
  const status = load<i32>(jump, STATUS_OFFSET);
  if (status != 0) {
    store<i32>(jump, 0, STATUS_OFFSET);
    _emscripten_stack_restore(stack);
    Shared.set(LuaWord.OutputLength, outputLength);
  }
  store<usize>(state, outerJump, JUMP_OFFSET);
  protectedDepth = outerDepth;
  running = outer;
  return status;
}

/**
 * Raises the value on top of the stack. The function that Lua has called must return the result at once.
 *
 * An exception takes as long as ten commands. It is not needed if only functions in Lua lie between here and `pcall`
 * or `xpcall`: the interpreter then returns as for a yield, and `lua_pcall` finds the status.
 */
export function raise(state: LuaState): i32 {
  if (<i32>load<u16>(state, DEPTH_OFFSET) != protectedDepth) return lua_error(state);
  const handlerPlace = load<usize>(state, HANDLER_OFFSET);
  if (handlerPlace != 0) {
    const handler = changetype<Value>(load<usize>(state, STACK_OFFSET) + handlerPlace);
    if (handler.type != LuaType.Function) return lua_error(state);
    // As in `lua_error`, the handler runs before the calls are left, and its result takes the place of the error.
    pushCopy(state, handler);
    lua_insert(state, -2);
    lua_call(state, 1, 1);
  }
  store<i32>(jump, RUNTIME_ERROR, STATUS_OFFSET);
  return LEAVE;
}

/** Gives control to the host's watchdog after the next instruction of Lua. */
export function checkSoon(): void {
  if (running != 0) lua_sethook(running, lua_gethook(running), lua_gethookmask(running), 1);
}
