/**
 * Wraps those Lua standard library functions that, given certain arguments, would fail badly or run for hours without
 * any chance to interrupt them.
 */
import { valueSteps } from "../../assembly/lua-abi.ts";
import { globalsIndex, type LuaFunction, LuaType } from "./api.ts";
import type { LuaVm } from "./vm.ts";

/** Tables up to this length are sorted without checks. */
const quickSortMax = 32;

/** `string.rep`. Lua's own one appends byte by byte, and notices late that memory is short. */
export function repeatString(vm: LuaVm): LuaFunction {
  return (state) => {
    const from = vm.checkString(state, 1);
    const { length, output } = vm;
    const total = length * Math.max(0, vm.long(state, 2) | 0);
    const start = output.length;
    const to = output.extend(total);
    if (total > 0) vm.bytes.copyWithin(to, from, from + length);
    for (let done = length; done < total; done *= 2) {
      vm.bytes.copyWithin(to + done, to, to + Math.min(done, total - done));
    }
    output.push(state, start);
    return 1;
  };
}

/** For a function that calls its argument 2 in a loop. If that is not written in Lua, no instructions are counted. */
export function guardedLoop(vm: LuaVm, original: LuaFunction): LuaFunction {
  const { api } = vm;
  const [checkedCall = 0] = vm.addFunctions([
    (state) => {
      vm.watchdog.check(state);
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

export function guardedSort(vm: LuaVm, original: LuaFunction): LuaFunction {
  const { api } = vm;
  const withComparison = guardedLoop(vm, original);
  const [isLess = 0] = vm.addFunctions([
    (state) => {
      const length = api.lua_type(state, 1) === LuaType.String ? api.lua_objlen(state, 1) : 0;
      api.spend(state, valueSteps + length);
      api.lua_pushboolean(state, api.lua_lessthan(state, 1, 2));
      return 1;
    },
  ]);
  return (state) => {
    api.luaL_checktype(state, 1, LuaType.Table);
    if (api.lua_type(state, 2) > LuaType.Nil) return withComparison(state);
    if (api.lua_objlen(state, 1) > quickSortMax) {
      api.lua_settop(state, 1);
      vm.pushFunction(state, isLess);
    }
    return original(state);
  };
}
