/** The functions of `math` that scripts call most. Lua's own ones spend most of their time in its API. */
import { LuaState } from "./api";
import { numberAt } from "./arguments";
import { pushNumber, stackSize } from "./values";

export function absolute(state: LuaState): i32 {
  pushNumber(state, abs(numberAt(state, 1)));
  return 1;
}

export function roundDown(state: LuaState): i32 {
  pushNumber(state, floor(numberAt(state, 1)));
  return 1;
}

export function roundUp(state: LuaState): i32 {
  pushNumber(state, ceil(numberAt(state, 1)));
  return 1;
}

/** As in Lua, NaN is the result only if it is the first argument. */
export function largest(state: LuaState): i32 {
  let result = numberAt(state, 1);
  for (let index = 2; index <= stackSize(state); index++) {
    const value = numberAt(state, index);
    if (value > result) result = value;
  }
  pushNumber(state, result);
  return 1;
}

export function smallest(state: LuaState): i32 {
  let result = numberAt(state, 1);
  for (let index = 2; index <= stackSize(state); index++) {
    const value = numberAt(state, index);
    if (value < result) result = value;
  }
  pushNumber(state, result);
  return 1;
}
