/** What the bridge uses of Lua's module: its C API (https://www.lua.org/manual/5.1/manual.html#3), and the C library. */

/** Address of a `lua_State`: the main one, or a coroutine. */
export type LuaState = usize;

export declare function realloc(pointer: usize, size: usize): usize;
export declare function free(pointer: usize): void;
export declare function stackSave(): usize;
export declare function stackRestore(pointer: usize): void;
export declare function setThrew(threw: i32, value: i32): void;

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
