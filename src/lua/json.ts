/**
 * The library `cjson` (https://github.com/mpx/lua-cjson, version 2.1.0) and its options. `encode` and `decode` are in
 * the bridge: see `assembly/lua/json-options.ts`.
 */
import { InvalidNumbers, JsonOption } from "../../assembly/lua-abi.ts";
import { globalsIndex, type LuaFunction, type LuaState, LuaType } from "./api.ts";
import { type LuaLibrary, setConstants } from "./library.ts";
import type { LuaVm } from "./vm.ts";

const integerMax = 2 ** 31 - 1;
const constants = { _NAME: "cjson", _VERSION: "2.1.0" };

const defaultOptions: Readonly<Record<JsonOption, number>> = {
  [JsonOption.SparseConvert]: 0,
  [JsonOption.SparseRatio]: 2,
  [JsonOption.SparseSafe]: 10,
  [JsonOption.EncodeDepthMax]: 1000,
  [JsonOption.EncodeInvalidNumbers]: InvalidNumbers.Off,
  [JsonOption.Precision]: 14,
  [JsonOption.KeepsBuffer]: 1,
  [JsonOption.DecodeDepthMax]: 1000,
  [JsonOption.DecodeInvalidNumbers]: 1,
  [JsonOption.MarksArrays]: 0,
};

/**
 * Pushes the library as a table. `cjson.new` makes more, each with its own options. The functions of one table share an
 * upvalue that holds them.
 */
export function pushJson(vm: LuaVm, main: LuaState): void {
  const { api } = vm;
  const coding = { encode: api.jsonEncode, decode: api.jsonDecode };
  const functions = { ...coding, ...optionFunctions(vm), new: pushTable };
  const numbers = vm.addFunctions(Object.values(functions));
  const names = Object.keys(functions);
  const words = Object.values(defaultOptions);
  pushTable(main);

  /** A script can call this in a loop, so it must leave no garbage in the host. */
  function pushTable(state: LuaState): number {
    const address = api.lua_newuserdata(state, 4 * words.length);
    vm.words.set(words, address >>> 2);
    api.lua_createtable(state, 0, numbers.length);
    for (let at = 0; at < names.length; at++) {
      api.lua_pushvalue(state, -2);
      api.lua_pushcclosure(state, numbers[at] as number, 1);
      vm.setField(state, names[at] as string);
    }
    setConstants(vm, state, constants);
    api.lua_pushlightuserdata(state, 0);
    vm.setField(state, "null");
    api.lua_remove(state, -2);
    return 1;
  }
}

/** One argument of a function that sets options. */
interface Parameter {
  readonly option: JsonOption;
  read(state: LuaState, index: number): number;
  push(state: LuaState, value: number): void;
}

function optionFunctions(vm: LuaVm): LuaLibrary["functions"] {
  const { api } = vm;
  const number = (option: JsonOption, least: number, most = integerMax): Parameter => ({
    option,
    read: (state, index) => {
      const value = Math.trunc(api.luaL_checknumber(state, index));
      if (value >= least && value <= most) return value;
      return vm.failArgument(state, 1, `expected integer between ${least} and ${most}`);
    },
    push: (state, value) => api.lua_pushnumber(state, value),
  });
  /** The value is the index of a word. Booleans stand for the first two. */
  const word = (option: JsonOption, words = ["off", "on"]): Parameter => ({
    option,
    read: (state, index) => {
      if (api.lua_type(state, index) === LuaType.Boolean) return api.lua_toboolean(state, index);
      vm.checkString(state, index);
      const text = vm.textAt(state, index);
      if (!words.includes(text)) vm.failArgument(state, index, `invalid option '${text}'`);
      return words.indexOf(text);
    },
    push: (state, value) => {
      if (value < 2) api.lua_pushboolean(state, value);
      else vm.pushText(state, words[value] as string);
    },
  });
  /** The function sets the options that have an argument, and returns all of them. */
  const sets = (...parameters: readonly Parameter[]): LuaFunction => {
    const count = parameters.length;
    return (state) => {
      if (api.lua_gettop(state) > count) {
        vm.failArgument(state, count + 1, "found too many arguments");
      }
      api.lua_settop(state, count);
      const first = api.lua_topointer(state, globalsIndex - 1) >>> 2;
      for (const [at, { option, read, push }] of parameters.entries()) {
        const isGiven = api.lua_type(state, at + 1) !== LuaType.Nil;
        const value = isGiven ? read(state, at + 1) : (vm.words[first + option] as number);
        vm.words[first + option] = value;
        push(state, value);
      }
      return count;
    };
  };
  return {
    encode_sparse_array: sets(
      word(JsonOption.SparseConvert),
      number(JsonOption.SparseRatio, 0),
      number(JsonOption.SparseSafe, 0),
    ),
    encode_max_depth: sets(number(JsonOption.EncodeDepthMax, 1)),
    decode_max_depth: sets(number(JsonOption.DecodeDepthMax, 1)),
    encode_number_precision: sets(number(JsonOption.Precision, 1, 14)),
    encode_keep_buffer: sets(word(JsonOption.KeepsBuffer)),
    encode_invalid_numbers: sets(word(JsonOption.EncodeInvalidNumbers, ["off", "on", "null"])),
    decode_invalid_numbers: sets(word(JsonOption.DecodeInvalidNumbers)),
    decode_array_with_array_mt: sets(word(JsonOption.MarksArrays)),
  };
}
