/**
 * The global variables of scripts. All scripts share them, so they are read-only. Lua 5.1 cannot freeze a table: scripts
 * get an empty table instead, whose metatable leads to the real one. Functions that would go around the metatable are
 * replaced. The memory safety of `assembly/lua/young-strings.ts` depends on this: no script may keep a value.
 */

import {
  globalsIndex,
  type LuaFunction,
  type LuaState,
  LuaStatus,
  LuaType,
  registryIndex,
} from "./api.ts";
import { bitLibrary } from "./bit.ts";
import {
  checkInsertPosition,
  guardedLoop,
  guardedSort,
  guardedUnpack,
  repeatString,
} from "./guards.ts";
import { pushJson } from "./json.ts";
import { type LuaLibrary, pushLibrary, setConstants } from "./library.ts";
import { loadFunctions } from "./load.ts";
import { longFormat, longToNumber } from "./long-integers.ts";
import { messagePackLibrary } from "./message-pack.ts";
import { patternFunctions } from "./pattern-functions.ts";
import { randomFunctions } from "./random.ts";
import { structLibrary } from "./struct.ts";
import type { LuaVm } from "./vm.ts";

const readOnlyText = "Attempt to modify a readonly table";

/** Functions of Lua that scripts do not get, because they read files, write to the terminal or change other functions. */
const removed = ["dofile", "loadfile", "print", "newproxy", "getfenv", "setfenv"];

export class LuaGlobals {
  /** The reference to the real table, by the address of the empty one. */
  private readonly realTables = new Map<number, number>();
  private readonly onWrite: number;
  private readonly onMissing: number;
  /** References to what `getmetatable` returns for strings and for `_G`. */
  private readonly metatables = { string: 0, globals: 0 };
  private readonly globalsAddress: number;

  /** Prepares the main state, and leaves the table of the real global variables on its stack. */
  constructor(
    private readonly vm: LuaVm,
    libraries: Readonly<Record<string, LuaLibrary>>,
  ) {
    const { api, main } = vm;
    for (const open of ["base", "table", "string", "math"] as const) {
      api[`luaopen_${open}`](main);
      api.lua_settop(main, 0);
    }
    api.lua_pushvalue(main, globalsIndex);
    for (const name of removed) {
      api.lua_pushnil(main);
      vm.setField(main, name);
    }
    this.replaceFunctions();
    const [onWrite = 0, onMissing = 0] = vm.addFunctions([
      (state) => vm.fail(state, readOnlyText),
      (state) =>
        vm.fail(
          state,
          `Script attempted to access nonexistent global variable '${vm.textAt(state, 2)}'`,
        ),
    ]);
    this.onWrite = onWrite;
    this.onMissing = onMissing;
    pushJson(vm, main);
    vm.setField(main, "cjson");
    const all = {
      bit: bitLibrary(vm),
      struct: structLibrary(vm),
      cmsgpack: messagePackLibrary(vm),
      ...libraries,
    };
    for (const [name, library] of Object.entries(all)) {
      pushLibrary(vm, main, library);
      vm.setField(main, name);
    }
    for (const name of ["string", "table", "math", "coroutine", "cjson", ...Object.keys(all)]) {
      vm.getField(main, -1, name);
      this.protect(main);
      vm.setField(main, name);
    }
    this.protectStrings();
    // A missing variable is an error.
    api.lua_createtable(main, 0, 1);
    vm.pushFunction(main, onMissing);
    vm.setField(main, "__index");
    api.lua_pushvalue(main, -1);
    this.protect(main);
    this.metatables.globals = api.luaL_ref(main, registryIndex);
    api.lua_setmetatable(main, -2);
    api.lua_pushvalue(main, -1);
    this.protect(main);
    this.globalsAddress = api.lua_topointer(main, -1);
    api.lua_pushvalue(main, -1);
    vm.setFieldOf(main, -3, "_G");
    api.lua_replace(main, globalsIndex);
  }

  /** Replaces functions of Lua's libraries. The global variables are on top of the main stack. */
  private replaceFunctions(): void {
    const { vm } = this;
    const { api, main } = vm;
    /** Returns a function of the table on top of the stack. */
    const original = (name: string): LuaFunction => {
      vm.getField(main, -1, name);
      const pointer = api.lua_tocfunction(main, -1);
      api.lua_settop(main, -2);
      return vm.functionAt(pointer);
    };
    this.addFunctions({
      ...this.replacements(),
      ...loadFunctions(vm),
      unpack: guardedUnpack(vm, original("unpack")),
      tonumber: longToNumber(vm, original("tonumber")),
    });
    vm.getField(main, 1, "math");
    this.addFunctions(randomFunctions(vm));
    vm.getField(main, 1, "string");
    this.addFunctions({
      ...patternFunctions(vm),
      format: longFormat(vm, original("format")),
      rep: repeatString(vm),
    });
    vm.getField(main, 1, "table");
    const insert = original("insert");
    this.addFunctions({
      foreach: guardedLoop(vm, original("foreach")),
      foreachi: guardedLoop(vm, original("foreachi")),
      sort: guardedSort(vm, original("sort")),
      insert: (state) => {
        if (this.isProtected(state, 1)) this.refuseWrite(state);
        checkInsertPosition(vm, state);
        return insert(state);
      },
    });
    api.lua_settop(main, 1);
  }

  /** Adds functions to the table on top of the main stack. */
  private addFunctions(functions: Readonly<Record<string, LuaFunction>>): void {
    const { vm } = this;
    const numbers = vm.addFunctions(Object.values(functions));
    for (const [at, name] of Object.keys(functions).entries()) {
      vm.pushFunction(vm.main, numbers[at] as number);
      vm.setField(vm.main, name);
    }
  }

  /** Replaces the table on top of the stack by an empty one that shows its content and refuses changes. */
  private protect(state: LuaState): void {
    const { api } = this.vm;
    const real = api.luaL_ref(state, registryIndex);
    api.lua_createtable(state, 0, 0);
    api.lua_createtable(state, 0, 2);
    api.lua_rawgeti(state, registryIndex, real);
    this.vm.setField(state, "__index");
    this.vm.pushFunction(state, this.onWrite);
    this.vm.setField(state, "__newindex");
    api.lua_setmetatable(state, -2);
    this.realTables.set(api.lua_topointer(state, -1), real);
  }

  /** `("x"):rep(3)` finds its functions in the metatable of strings, which must lead to the protected library, too. */
  private protectStrings(): void {
    const { api, main } = this.vm;
    this.vm.pushText(main, "");
    api.lua_getmetatable(main, -1);
    this.vm.getField(main, 1, "string");
    this.vm.setField(main, "__index");
    this.protect(main);
    this.metatables.string = api.luaL_ref(main, registryIndex);
    api.lua_settop(main, -2);
  }

  /**
   * Creates a smaller set of global variables, with these libraries only. Returns a reference for `use`.
   */
  createSet(libraries: Readonly<Record<string, LuaLibrary>>): number {
    const { vm } = this;
    const { api, main } = vm;
    const pushMissing = (): void => {
      api.lua_createtable(main, 0, 1);
      vm.pushFunction(main, this.onMissing);
      vm.setField(main, "__index");
      api.lua_setmetatable(main, -2);
    };
    api.lua_createtable(main, 0, 1);
    for (const [name, library] of Object.entries(libraries)) {
      pushLibrary(vm, main, library);
      pushMissing();
      this.protect(main);
      vm.setField(main, name);
    }
    pushMissing();
    return api.luaL_ref(main, registryIndex);
  }

  /** Gives scripts another set of global variables; without a reference, the usual one. */
  use(reference?: number): void {
    const { vm } = this;
    const { api, main } = vm;
    api.lua_getmetatable(main, globalsIndex);
    if (reference === undefined) api.lua_pushvalue(main, 1);
    else api.lua_rawgeti(main, registryIndex, reference);
    vm.setField(main, "__index");
    api.lua_settop(main, -2);
  }

  /** Sets constants of a library, in a set of `createSet` or in the usual one. */
  changeConstants(library: string, constants: LuaLibrary["constants"], set?: number): void {
    const { vm } = this;
    const { api, main } = vm;
    if (set === undefined) api.lua_pushvalue(main, 1);
    else api.lua_rawgeti(main, registryIndex, set);
    vm.getField(main, -1, library);
    this.unwrap(main, api.lua_gettop(main));
    setConstants(vm, main, constants);
    api.lua_settop(main, -3);
  }

  isProtected(state: LuaState, index: number): boolean {
    return this.realTables.has(this.vm.api.lua_topointer(state, index));
  }

  /** Replaces a protected table on the stack by the real one. */
  private unwrap(state: LuaState, index: number): boolean {
    const { api } = this.vm;
    const real = this.realTables.get(api.lua_topointer(state, index));
    if (real === undefined) return false;
    api.lua_rawgeti(state, registryIndex, real);
    api.lua_replace(state, index);
    return true;
  }

  private refuseWrite(state: LuaState): never {
    this.vm.pushText(state, readOnlyText);
    this.vm.raise(state);
  }

  /** Lua's functions that would go around the metatables. */
  private replacements(): Readonly<Record<string, LuaFunction>> {
    const { vm } = this;
    const { api } = vm;
    return {
      getmetatable: (state) => {
        api.luaL_checkany(state, 1);
        const isGlobals = api.lua_topointer(state, 1) === this.globalsAddress;
        if (api.lua_type(state, 1) === LuaType.String) {
          api.lua_rawgeti(state, registryIndex, this.metatables.string);
        } else if (isGlobals) api.lua_rawgeti(state, registryIndex, this.metatables.globals);
        else if (this.isProtected(state, 1) || api.lua_getmetatable(state, 1) === 0) {
          api.lua_pushnil(state);
        } else api.luaL_getmetafield(state, 1, vm.text("__metatable"));
        return 1;
      },
      setmetatable: (state) => {
        api.luaL_checktype(state, 1, LuaType.Table);
        const type = api.lua_type(state, 2);
        if (type !== LuaType.Nil && type !== LuaType.Table) {
          vm.failArgument(state, 2, "nil or table expected");
        }
        if (this.isProtected(state, 1)) this.refuseWrite(state);
        if (api.luaL_getmetafield(state, 1, vm.text("__metatable")) !== 0) {
          vm.fail(state, "cannot change a protected metatable");
        }
        api.lua_settop(state, 2);
        api.lua_setmetatable(state, 1);
        return 1;
      },
      rawget: (state) => {
        api.luaL_checktype(state, 1, LuaType.Table);
        api.luaL_checkany(state, 2);
        api.lua_settop(state, 2);
        this.unwrap(state, 1);
        api.lua_rawget(state, 1);
        return 1;
      },
      rawset: (state) => {
        api.luaL_checktype(state, 1, LuaType.Table);
        api.luaL_checkany(state, 2);
        api.luaL_checkany(state, 3);
        api.lua_settop(state, 3);
        if (this.isProtected(state, 1)) this.refuseWrite(state);
        api.lua_rawset(state, 1);
        return 1;
      },
      pairs: this.pairs(),
      pcall: (state) => this.protectedCall(state),
    };
  }

  /** `pairs` of a protected table goes through a copy, so that scripts never get the real one. */
  private pairs(): LuaFunction {
    const { vm } = this;
    const { api } = vm;
    vm.getField(vm.main, -1, "next");
    const next = api.luaL_ref(vm.main, registryIndex);
    return (state) => {
      api.luaL_checktype(state, 1, LuaType.Table);
      api.lua_settop(state, 1);
      if (this.unwrap(state, 1)) {
        api.lua_createtable(state, 0, 0);
        api.lua_pushnil(state);
        while (api.lua_next(state, 1) !== 0) {
          api.lua_pushvalue(state, -2);
          api.lua_insert(state, -2);
          api.lua_rawset(state, 2);
        }
        api.lua_replace(state, 1);
      }
      api.lua_rawgeti(state, registryIndex, next);
      api.lua_pushvalue(state, 1);
      api.lua_pushnil(state);
      return 3;
    };
  }

  /** Errors are tables since Redis 7.0. Scripts that were written before get their text, as in Redis. */
  private protectedCall(state: LuaState): number {
    const { vm } = this;
    const { api } = vm;
    api.luaL_checkany(state, 1);
    api.lua_pushboolean(state, 1);
    api.lua_insert(state, 1);
    if (api.lua_pcall(state, api.lua_gettop(state) - 2, allResults, 0) === LuaStatus.Ok) {
      return api.lua_gettop(state);
    }
    api.lua_remove(state, 1);
    if (api.lua_type(state, -1) === LuaType.Table) {
      vm.getField(state, -1, "err");
      if (api.lua_isstring(state, -1) === 1) api.lua_replace(state, -2);
    }
    api.lua_pushboolean(state, 0);
    api.lua_insert(state, 1);
    return api.lua_gettop(state);
  }
}

const allResults = -1;
