/**
 * Reads the options of `cjson`. They are stored in an upvalue of the library's functions, where `src/lua/json.ts` sets
 * them.
 */
import { globalsIndex, JsonOption } from "../lua-abi";
import { LuaState, lua_touserdata } from "./api";
import { failArgument } from "./errors";
import { stackSize } from "./values";

let options: usize = 0;

/** Begins a call of `encode` or `decode`. */
export function beginJsonCall(state: LuaState): void {
  if (stackSize(state) != 1) failArgument(state, 1, "expected 1 argument");
  options = lua_touserdata(state, globalsIndex - 1);
}

export function jsonOption(option: JsonOption): i32 {
  return load<i32>(options + (option << 2));
}
