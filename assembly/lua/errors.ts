/**
 * Formats and raises the errors of the Lua libraries. In a message template, each `#` is replaced by the next number
 * argument, each `$` by the next string argument, and `@` by the character whose code is the first number.
 */
import { LuaType } from "../lua-abi";
import { LuaState, lua_concat, lua_error, luaL_argerror, luaL_where } from "./api";
import { outputLength, pushOutput, writeByte, writeInteger, writeText } from "./output";
import { Value } from "./values";

function pushText(
  state: LuaState,
  text: string,
  number: i64,
  nextNumber: i64 = 0,
  word: string = "",
  nextWord: string = "",
): void {
  const start = outputLength();
  for (let index = 0; index < text.length; index++) {
    const code = text.charCodeAt(index);
    if (code == 0x23) {
      writeInteger(number);
      number = nextNumber;
    } else if (code == 0x24) {
      writeText(word);
      word = nextWord;
    } else writeByte(code == 0x40 ? <u32>number : code);
  }
  pushOutput(state, start);
}

/** Pushes a message, after the place in the script that has called the current function. */
export function pushMessage(
  state: LuaState,
  text: string,
  number: i64 = 0,
  word: string = "",
  nextWord: string = "",
): void {
  luaL_where(state, 1);
  pushText(state, text, number, 0, word, nextWord);
  lua_concat(state, 2);
}

/** Raises such a message. It does not return. */
export function fail(state: LuaState, text: string, number: i64 = 0, nextNumber: i64 = 0): void {
  luaL_where(state, 1);
  pushText(state, text, number, nextNumber);
  lua_concat(state, 2);
  lua_error(state);
}

/** Raises "bad argument #index to 'name' (text)". It does not return. */
export function failArgument(state: LuaState, index: i32, text: string, number: i64 = 0): void {
  pushText(state, text, number);
  luaL_argerror(state, index, Value.top(state).text);
}

/** Raises a message whose first word is the name of a type; not of nil or strings. It does not return. */
export function failWithType(
  state: LuaState,
  text: string,
  type: LuaType,
  word: string = "",
): void {
  pushMessage(state, text, 0, typeName(type), word);
  lua_error(state);
}

function typeName(type: LuaType): string {
  if (type == LuaType.Boolean) return "boolean";
  if (type == LuaType.Number) return "number";
  if (type == LuaType.Table) return "table";
  if (type == LuaType.Function) return "function";
  return type == LuaType.Thread ? "thread" : "userdata";
}
