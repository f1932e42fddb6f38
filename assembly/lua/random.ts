/**
 * `math.random` and `math.randomseed` for scripts. They use POSIX `lrand48` with the same initial state as Redis, so a
 * script that sets the seed gets the same numbers on every server.
 */
import { LuaState, lua_pushnumber } from "./api";
import { longAt } from "./arguments";
import { fail, failArgument } from "./errors";
import { stackSize } from "./values";

const MULTIPLIER: u64 = 0x5deece66d;
const INCREMENT: u64 = 0xb;
const MASK: u64 = (1 << 48) - 1;
const SEED_END: u64 = 0x330e;

let value: u64 = 0x1234abcd330e;

/** Returns a number from 0 to less than 1. */
function nextFraction(): f64 {
  value = (value * MULTIPLIER + INCREMENT) & MASK;
  return <f64>(<i32>(value >> 17) % i32.MAX_VALUE) / <f64>i32.MAX_VALUE;
}

export function random(state: LuaState): i32 {
  const fraction = nextFraction();
  const count = stackSize(state);
  if (count > 2) fail(state, "wrong number of arguments");
  if (count == 0) {
    lua_pushnumber(state, fraction);
    return 1;
  }
  const least = count == 1 ? 1 : <f64>(<i32>longAt(state, 1));
  const most = <f64>(<i32>longAt(state, count));
  if (least > most) failArgument(state, count, "interval is empty");
  lua_pushnumber(state, floor(fraction * (most - least + 1)) + least);
  return 1;
}

export function randomSeed(state: LuaState): i32 {
  value = ((<u64>(<u32>longAt(state, 1))) << 16) | SEED_END;
  return 0;
}
