/** Wraps those functions of Lua's library that could run for hours without any chance to interrupt them. */
import { globalsIndex, type LuaFunction } from "./api.ts";
import type { LuaVm } from "./vm.ts";

/** For a function that calls its argument 2 in a loop. If that is not written in Lua, no instructions are counted. */
export function guardedLoop(vm: LuaVm, original: LuaFunction): LuaFunction {
  const { api } = vm;
  const [checkedCall = 0] = vm.addFunctions([
    (state) => {
      vm.check(state);
      api.lua_pushvalue(state, globalsIndex - 1);
      api.lua_insert(state, 1);
      api.lua_call(state, api.lua_gettop(state) - 1, 1);
      return 1;
    },
  ]);
  return (state) => {
    if (api.lua_tocfunction(state, 2) !== 0) {
      api.lua_settop(state, 2);
      api.lua_pushcclosure(state, checkedCall, 1);
    }
    return original(state);
  };
}
