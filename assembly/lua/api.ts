/**
 * Declares the functions that the bridge imports from Lua's WebAssembly module: the Lua C API
 * (https://www.lua.org/manual/5.1/manual.html#3) and parts of the C library.
 */

/** Address of a `lua_State`: the main one, or a coroutine. */
export type LuaState = usize;

export declare function realloc(pointer: usize, size: usize): usize;
export declare function free(pointer: usize): void;
export declare function emscripten_stack_get_current(): usize;
export declare function _emscripten_stack_restore(pointer: usize): void;
export declare function sprintf(out: usize, form: usize, values: usize): void;

export declare function lua_checkstack(state: LuaState, extra: i32): i32;
export declare function lua_pushvalue(state: LuaState, index: i32): void;
export declare function lua_replace(state: LuaState, index: i32): void;
export declare function lua_pushnil(state: LuaState): void;
export declare function lua_pushnumber(state: LuaState, value: f64): void;
export declare function lua_pushboolean(state: LuaState, value: bool): void;
export declare function lua_pushlstring(state: LuaState, pointer: usize, length: usize): void;
export declare function lua_createtable(state: LuaState, elements: i32, fields: i32): void;
export declare function lua_rawget(state: LuaState, index: i32): void;
export declare function lua_rawset(state: LuaState, index: i32): void;
export declare function lua_rawgeti(state: LuaState, index: i32, element: i32): void;
export declare function lua_rawseti(state: LuaState, index: i32, element: i32): void;
export declare function lua_next(state: LuaState, index: i32): i32;
export declare function lua_pcall(state: LuaState, count: i32, results: i32, handler: i32): i32;
export declare function lua_error(state: LuaState): i32;
export declare function lua_gethook(state: LuaState): usize;
export declare function lua_gethookmask(state: LuaState): i32;
export declare function lua_sethook(state: LuaState, hook: usize, mask: i32, count: i32): i32;
export declare function lua_settop(state: LuaState, index: i32): void;
export declare function lua_insert(state: LuaState, index: i32): void;
export declare function lua_remove(state: LuaState, index: i32): void;
export declare function lua_isstring(state: LuaState, index: i32): bool;
export declare function lua_toboolean(state: LuaState, index: i32): bool;
export declare function lua_touserdata(state: LuaState, index: i32): usize;
export declare function lua_objlen(state: LuaState, index: i32): i32;
export declare function lua_pushstring(state: LuaState, pointer: usize): void;
export declare function lua_pushlightuserdata(state: LuaState, pointer: usize): void;
export declare function lua_setmetatable(state: LuaState, index: i32): i32;
export declare function lua_getmetatable(state: LuaState, index: i32): bool;
export declare function lua_rawequal(state: LuaState, one: i32, other: i32): bool;
export declare function lua_lessthan(state: LuaState, one: i32, other: i32): bool;
export declare function lua_iscfunction(state: LuaState, index: i32): bool;
export declare function lua_pushcclosure(state: LuaState, fn: usize, upvalues: i32): void;
export declare function lua_gettable(state: LuaState, index: i32): void;
export declare function lua_call(state: LuaState, count: i32, results: i32): void;
export declare function lua_concat(state: LuaState, count: i32): void;

export declare function luaL_checkany(state: LuaState, index: i32): void;
export declare function luaL_checktype(state: LuaState, index: i32, type: i32): void;
export declare function luaL_checknumber(state: LuaState, index: i32): f64;
export declare function luaL_checkinteger(state: LuaState, index: i32): i32;
export declare function luaL_optinteger(state: LuaState, index: i32, standard: i32): i32;
export declare function luaL_checklstring(state: LuaState, index: i32, lengthAt: usize): usize;
export declare function luaL_argerror(state: LuaState, index: i32, text: usize): i32;
export declare function luaL_where(state: LuaState, level: i32): void;
export declare function luaL_buffinit(state: LuaState, buffer: usize): void;
export declare function luaL_addlstring(buffer: usize, pointer: usize, length: usize): void;
export declare function luaL_addvalue(buffer: usize): void;
export declare function luaL_pushresult(buffer: usize): void;
