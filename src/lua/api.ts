/** The C API of Lua 5.1 (https://www.lua.org/manual/5.1/manual.html#3), as its WebAssembly module exports it. */
export { globalsIndex, LuaType, registryIndex } from "../../assembly/lua-abi.ts";

import type { LuaType } from "../../assembly/lua-abi.ts";

/** Address of a `lua_State`: the main one, or a coroutine. */
export type LuaState = number;
export type LuaFunction = (state: LuaState) => number;

/** Results of `lua_pcall`. */
export enum LuaStatus {
  Ok = 0,
  Runtime = 2,
  Syntax = 3,
  Memory = 4,
  InHandler = 5,
}

/** The functions for scripts that `assembly/lua/index.ts` exports. */
type LibraryFunctions = Readonly<
  Record<
    | ("assertTrue" | "pairs" | "protectedCall" | "raiseError" | "rawGet" | "toNumber" | "unpack")
    | ("getMetatable" | "setMetatable" | "rawSet" | "random" | "randomSeed" | "repeat" | "sort")
    | ("indexedPairs" | "nextElement" | "nextPair")
    | ("absolute" | "largest" | "smallest" | "roundDown" | "roundUp")
    | ("insert" | "format" | "jsonDecode" | "jsonEncode")
    | ("find" | "firstMatch" | "gmatch" | "nextMatch" | "gsub")
    | ("tobit" | "tohex" | "bnot" | "band" | "bor" | "bxor" | "byteSwap")
    | ("lshift" | "rshift" | "arshift" | "rol" | "ror")
    | ("messagePack" | "messageUnpack" | "messageUnpackOne" | "messageUnpackLimit")
    | ("structPack" | "structUnpack" | "structSize"),
    LuaFunction
  >
>;

/** The functions that are used here, by their names in the manual. */
export interface LuaApi extends LibraryFunctions {
  readonly __indirect_function_table: WebAssembly.Table;
  // From `assembly/lua/index.ts`.
  readonly allocate: CallableFunction;
  checkSoon(): void;
  growOutput(bytes: number): void;
  readonly onInstructions: CallableFunction;
  watch(state: LuaState): void;
  /** Returns 1 if argument 1 is a read-only table. */
  isReadOnly(state: LuaState): number;
  markReadOnly(state: LuaState): void;
  // From Lua.
  __wasm_call_ctors(): void;
  malloc(size: number): number;
  lua_newstate(allocator: number, data: number): LuaState;
  lua_gettop(state: LuaState): number;
  lua_settop(state: LuaState, index: number): void;
  lua_pushvalue(state: LuaState, index: number): void;
  lua_remove(state: LuaState, index: number): void;
  lua_insert(state: LuaState, index: number): void;
  lua_replace(state: LuaState, index: number): void;
  lua_type(state: LuaState, index: number): LuaType;
  lua_isnumber(state: LuaState, index: number): number;
  lua_isstring(state: LuaState, index: number): number;
  lua_tonumber(state: LuaState, index: number): number;
  lua_toboolean(state: LuaState, index: number): number;
  lua_tolstring(state: LuaState, index: number, lengthAt: number): number;
  lua_topointer(state: LuaState, index: number): number;
  lua_tocfunction(state: LuaState, index: number): number;
  lua_objlen(state: LuaState, index: number): number;
  lua_newuserdata(state: LuaState, size: number): number;
  lua_pushnil(state: LuaState): void;
  lua_pushnumber(state: LuaState, value: number): void;
  lua_pushboolean(state: LuaState, value: number): void;
  lua_pushlstring(state: LuaState, pointer: number, length: number): void;
  lua_pushlightuserdata(state: LuaState, pointer: number): void;
  lua_pushcclosure(state: LuaState, fn: number, upvalues: number): void;
  lua_createtable(state: LuaState, elements: number, fields: number): void;
  lua_rawget(state: LuaState, index: number): void;
  lua_rawset(state: LuaState, index: number): void;
  lua_rawgeti(state: LuaState, index: number, element: number): void;
  lua_rawseti(state: LuaState, index: number, element: number): void;
  lua_getmetatable(state: LuaState, index: number): number;
  lua_setmetatable(state: LuaState, index: number): number;
  lua_next(state: LuaState, index: number): number;
  lua_call(state: LuaState, count: number, results: number): void;
  lua_pcall(state: LuaState, count: number, results: number, handler: number): LuaStatus;
  lua_error(state: LuaState): never;
  lua_gc(state: LuaState, what: number, data: number): number;
  lua_getstack(state: LuaState, level: number, record: number): number;
  lua_getupvalue(state: LuaState, index: number, number: number): number;
  lua_getinfo(state: LuaState, what: number, record: number): number;
  luaL_ref(state: LuaState, index: number): number;
  luaL_unref(state: LuaState, index: number, reference: number): void;
  luaL_loadbuffer(state: LuaState, pointer: number, length: number, name: number): LuaStatus;
  luaL_where(state: LuaState, level: number): void;
  luaL_checktype(state: LuaState, index: number, type: LuaType): void;
  luaL_checknumber(state: LuaState, index: number): number;
  luaL_argerror(state: LuaState, index: number, text: number): never;
  luaopen_base(state: LuaState): number;
  luaopen_table(state: LuaState): number;
  luaopen_string(state: LuaState): number;
  luaopen_math(state: LuaState): number;
}

/** Memory is short where Lua cannot raise an error. The instance must not be used again. */
export class LuaOutOfMemory extends Error {
  constructor() {
    super("not enough memory");
  }
}
