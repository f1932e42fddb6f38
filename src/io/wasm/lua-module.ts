import { readFileSync } from "node:fs";
import wasmPath from "../../../build/out/lua.wasm" with { type: "file" };

/** Returns Lua 5.1 with its bridge to the engine, compiled. That takes a few milliseconds. */
export function luaModule(): WebAssembly.Module {
  return new WebAssembly.Module(readFileSync(wasmPath));
}
