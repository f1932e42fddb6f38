/** `next` and `ipairs`. A loop calls them for each element, so they read a table's array part without Lua's API. */
import { LuaName, LuaType } from "../lua-abi";
import { LuaState, lua_next, lua_pushvalue, lua_settop, luaL_checkinteger } from "./api";
import { tableAt, typeAt } from "./arguments";
import { pushCopy, pushName, pushNumber, Value } from "./values";

/** `next` */
export function nextPair(state: LuaState): i32 {
  const table = tableAt(state, 1);
  if (typeAt(state, 2) == LuaType.Number) {
    const key = Value.at(state, 2).number;
    const index = <i32>key;
    const hasNeighbour = <f64>index == key && index >= 1 && index < table.arrayLength;
    if (hasNeighbour && table.valueAt(index).type != LuaType.Nil) {
      pushNumber(state, key + 1);
      pushCopy(state, table.valueAt(index));
      return 2;
    }
  }
  lua_settop(state, 2);
  if (lua_next(state, 1) != 0) return 2;
  // Lua has removed the key, so this pushes nil.
  lua_settop(state, 2);
  return 1;
}

/** `ipairs` */
export function indexedPairs(state: LuaState): i32 {
  tableAt(state, 1);
  pushName(state, LuaName.NextElement);
  lua_pushvalue(state, 1);
  pushNumber(state, 0);
  return 3;
}

/** The function that `ipairs` returns. */
export function nextElement(state: LuaState): i32 {
  const isNumber = typeAt(state, 2) == LuaType.Number;
  const index = (isNumber ? <i32>Value.at(state, 2).number : luaL_checkinteger(state, 2)) + 1;
  const table = tableAt(state, 1);
  pushNumber(state, index);
  const element = table.element(state, index);
  if (element.type == LuaType.Nil) return 0;
  pushCopy(state, element);
  return 2;
}
