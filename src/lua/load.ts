/**
 * Safe replacements for `load` and `loadstring`. Lua's own versions accept precompiled bytecode, and run script code
 * while the parser is active.
 */
import { type LuaState, LuaStatus, LuaType } from "./api.ts";
import type { LuaLibrary } from "./library.ts";
import type { LuaVm } from "./vm.ts";

export function loadFunctions(vm: LuaVm): LuaLibrary["functions"] {
  const { api } = vm;
  const nameOr = (state: LuaState, standard: number): number =>
    api.lua_type(state, 2) > LuaType.Nil ? vm.checkString(state, 2) : standard;
  /** Returns nil and the error on top of the stack. */
  const failure = (state: LuaState): number => {
    api.lua_pushnil(state);
    api.lua_insert(state, -2);
    return 2;
  };
  const compile = (state: LuaState, name: number): number =>
    vm.load(state, name) === LuaStatus.Ok ? 1 : failure(state);
  const [readPieces = 0] = vm.addFunctions([(state) => pushPieces(vm, state)]);
  return {
    loadstring: (state) => {
      const name = nameOr(state, vm.checkString(state, 1));
      api.lua_pushvalue(state, 1);
      return compile(state, name);
    },
    load: (state) => {
      const name = nameOr(state, vm.text("=(load)"));
      api.luaL_checktype(state, 1, LuaType.Function);
      vm.pushFunction(state, readPieces);
      api.lua_pushvalue(state, 1);
      return api.lua_pcall(state, 1, 1, 0) === LuaStatus.Ok ? compile(state, name) : failure(state);
    },
  };
}

/** Calls the function at 1 until it returns nil or an empty string, and pushes all its results as one string. */
function pushPieces(vm: LuaVm, state: LuaState): number {
  const { api, output } = vm;
  const start = output.length;
  for (;;) {
    vm.check(state);
    api.lua_pushvalue(state, 1);
    api.lua_call(state, 0, 1);
    if (api.lua_type(state, -1) === LuaType.Nil) break;
    const from = vm.stringAt(state, -1);
    if (from === 0) vm.fail(state, "reader function must return a string");
    if (vm.length === 0) break;
    output.copy(from, vm.length);
    api.lua_settop(state, -2);
  }
  output.push(state, start);
  return 1;
}
