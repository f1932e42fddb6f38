import type { LuaFunction, LuaState } from "./api.ts";
import type { LuaVm } from "./vm.ts";

/** A table of functions and constants for scripts. */
export interface LuaLibrary {
  readonly functions: Readonly<Record<string, LuaFunction>>;
  readonly constants?: Readonly<Record<string, string | number>>;
}

/** Pushes the library as a new table. */
export function pushLibrary(vm: LuaVm, state: LuaState, library: LuaLibrary): void {
  const { api } = vm;
  const names = Object.keys(library.functions);
  const numbers = vm.addFunctions(Object.values(library.functions));
  api.lua_createtable(state, 0, names.length);
  for (const [at, name] of names.entries()) {
    vm.pushFunction(state, numbers[at] as number);
    vm.setField(state, name);
  }
  setConstants(vm, state, library.constants);
}

/** Sets fields of the table on top of the stack. */
export function setConstants(
  vm: LuaVm,
  state: LuaState,
  constants: LuaLibrary["constants"] = {},
): void {
  // Unlike `Object.entries`, this leaves no garbage.
  for (const name in constants) {
    const value = constants[name] as string | number;
    if (typeof value === "number") vm.api.lua_pushnumber(state, value);
    else vm.pushText(state, value);
    vm.setField(state, name);
  }
}
