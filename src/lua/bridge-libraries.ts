/** Defines the Lua libraries that are implemented entirely in the WebAssembly bridge: see `assembly/lua/index.ts`. */
import type { LuaApi } from "./api.ts";
import type { LuaLibrary } from "./library.ts";

export function bridgeLibraries(api: LuaApi): Readonly<Record<string, LuaLibrary>> {
  const { tobit, bnot, band, bor, bxor, lshift, rshift, arshift, rol, ror, tohex } = api;
  const logic = { tobit, bnot, band, bor, bxor };
  const shifts = { lshift, rshift, arshift, rol, ror };
  return {
    bit: { functions: { ...logic, ...shifts, bswap: api.byteSwap, tohex } },
    struct: { functions: { pack: api.structPack, unpack: api.structUnpack, size: api.structSize } },
    cmsgpack: {
      functions: {
        pack: api.messagePack,
        unpack: api.messageUnpack,
        unpack_one: api.messageUnpackOne,
        unpack_limit: api.messageUnpackLimit,
      },
      constants: {
        _NAME: "cmsgpack",
        _VERSION: "lua-cmsgpack 0.4.0",
        _COPYRIGHT: "Copyright (C) 2012, Salvatore Sanfilippo",
        _DESCRIPTION: "MessagePack C implementation for Lua",
      },
    },
  };
}
