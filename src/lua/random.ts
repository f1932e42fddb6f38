/**
 * `math.random` and `math.randomseed` for scripts. They use POSIX `lrand48` with the same initial state as Redis, so a
 * script that sets the seed gets the same numbers on every server.
 */
import type { LuaLibrary } from "./library.ts";
import type { LuaVm } from "./vm.ts";

const multiplier = 0x5deece66dn;
const mask = 2n ** 48n - 1n;
const integerMax = 2 ** 31 - 1;

export function randomFunctions(vm: LuaVm): LuaLibrary["functions"] {
  const { api } = vm;
  let value = 0x1234abcd330en;
  /** Returns a number from 0 to less than 1. */
  const next = (): number => {
    value = (value * multiplier + 0xbn) & mask;
    return (Number(value >> 17n) % integerMax) / integerMax;
  };
  return {
    random: (state) => {
      const random = next();
      const count = api.lua_gettop(state);
      if (count > 2) vm.fail(state, "wrong number of arguments");
      if (count === 0) {
        api.lua_pushnumber(state, random);
        return 1;
      }
      const first = vm.long(state, 1) | 0;
      const least = count === 1 ? 1 : first;
      const most = count === 1 ? first : vm.long(state, 2) | 0;
      if (least > most) vm.failArgument(state, count, "interval is empty");
      api.lua_pushnumber(state, Math.floor(random * (most - least + 1)) + least);
      return 1;
    },
    randomseed: (state) => {
      const seed = vm.long(state, 1);
      value = (BigInt.asUintN(32, BigInt(seed)) << 16n) | 0x330en;
      return 0;
    },
  };
}
