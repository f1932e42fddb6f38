/**
 * The global variables of scripts. All scripts share them, so they are read-only. Lua 5.1 cannot freeze a table:
 * scripts get an empty table instead, whose metatable leads to the real one. Functions that would go around the
 * metatable are replaced. The memory safety of `assembly/lua/young-strings.ts` depends on this: no script may keep a
 * value.
 */

import { LuaName, LuaWord } from "../../assembly/lua-abi.ts";
import { globalsIndex, type LuaFunction, type LuaState, registryIndex } from "./api.ts";
import { bridgeLibraries } from "./bridge-libraries.ts";
import { guardedLoop } from "./guards.ts";
import { pushJson } from "./json.ts";
import { type LuaLibrary, pushLibrary, setConstants } from "./library.ts";
import { loadFunctions } from "./load.ts";
import { type LuaVm, luaNames } from "./vm.ts";

/**
 * Functions of Lua that scripts do not get, because they read files, write to the terminal or change other functions.
 */
const removed = ["dofile", "loadfile", "print", "newproxy", "getfenv", "setfenv"];

/** The element of a read-only table's metatable that holds the real table: see `assembly/lua/read-only.ts`. */
const realTableElement = 1;

export class LuaGlobals {
  private readonly onWrite: number;
  private readonly onMissing: number;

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
      (state) => vm.fail(state, luaNames[LuaName.ReadOnly]),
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
    const all = { ...bridgeLibraries(api), ...libraries };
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
    api.lua_rawseti(main, registryIndex, LuaName.GlobalsMetatable);
    api.lua_setmetatable(main, -2);
    api.lua_pushvalue(main, -1);
    this.protect(main);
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
      ...loadFunctions(vm),
      assert: api.assertTrue,
      error: api.raiseError,
      getmetatable: api.getMetatable,
      ipairs: api.indexedPairs,
      next: api.nextPair,
      pairs: api.pairs,
      pcall: api.protectedCall,
      rawget: api.rawGet,
      rawset: api.rawSet,
      setmetatable: api.setMetatable,
      tonumber: api.toNumber,
      unpack: api.unpack,
    });
    vm.getField(main, 1, "next");
    api.lua_rawseti(main, registryIndex, LuaName.Next);
    const [nextElement = 0, nextMatch = 0] = vm.addFunctions([api.nextElement, api.nextMatch]);
    vm.pushFunction(main, nextElement);
    api.lua_rawseti(main, registryIndex, LuaName.NextElement);
    vm.getField(main, 1, "math");
    this.addFunctions({
      abs: api.absolute,
      ceil: api.roundUp,
      floor: api.roundDown,
      max: api.largest,
      min: api.smallest,
      random: api.random,
      randomseed: api.randomSeed,
    });
    vm.getField(main, 1, "string");
    vm.words[LuaWord.NextMatch] = nextMatch;
    this.addFunctions({
      find: api.find,
      match: api.firstMatch,
      gmatch: api.gmatch,
      gfind: api.gmatch,
      gsub: api.gsub,
      format: api.format,
      rep: api.repeat,
    });
    vm.getField(main, 1, "table");
    this.addFunctions({
      foreach: guardedLoop(vm, original("foreach")),
      foreachi: guardedLoop(vm, original("foreachi")),
      sort: api.sort,
      insert: api.insert,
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
    api.lua_createtable(state, 0, 0);
    api.lua_createtable(state, 1, 2);
    api.lua_pushvalue(state, -3);
    this.setRealTable(state);
    this.vm.pushFunction(state, this.onWrite);
    this.vm.setField(state, "__newindex");
    api.lua_setmetatable(state, -2);
    api.markReadOnly(state);
    api.lua_remove(state, -2);
  }

  /** Makes the metatable below the top of the stack lead to the table on top, and removes that table. */
  private setRealTable(state: LuaState): void {
    const { api } = this.vm;
    api.lua_pushvalue(state, -1);
    api.lua_rawseti(state, -3, realTableElement);
    this.vm.setField(state, "__index");
  }

  /** `("x"):rep(3)` finds its functions in the metatable of strings, which must lead to the protected library, too. */
  private protectStrings(): void {
    const { api, main } = this.vm;
    this.vm.pushText(main, "");
    api.lua_getmetatable(main, -1);
    this.vm.getField(main, 1, "string");
    this.vm.setField(main, "__index");
    this.protect(main);
    api.lua_rawseti(main, registryIndex, LuaName.StringMetatable);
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
    this.setRealTable(main);
    api.lua_settop(main, -2);
  }

  /** Sets constants of a library, in a set of `createSet` or in the usual one. */
  changeConstants(library: string, constants: LuaLibrary["constants"], set?: number): void {
    const { vm } = this;
    const { api, main } = vm;
    if (set === undefined) api.lua_pushvalue(main, 1);
    else api.lua_rawgeti(main, registryIndex, set);
    vm.getField(main, -1, library);
    api.lua_getmetatable(main, -1);
    api.lua_rawgeti(main, -1, realTableElement);
    setConstants(vm, main, constants);
    api.lua_settop(main, -5);
  }
}
