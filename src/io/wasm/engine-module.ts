/**
 * The compiled engine. Compilation starts when this module is loaded and runs on other threads. The main thread loads
 * the rest of the program meanwhile, which takes about as long.
 */
import { readFileSync } from "node:fs";
import wasmPath from "../../../build/out/engine.wasm" with { type: "file" };
import scalarPath from "../../../build/out/engine-scalar.wasm" with { type: "file" };
import { isCalledAsTool } from "../../base/tool-names.ts";
import { hasSimd } from "../../engine/simd.ts";

const isTool = isCalledAsTool(process.argv0, process.argv[2], process.argv[3]);
const started = isTool ? undefined : compile();

export function engineModule(): Promise<WebAssembly.Module> {
  return started ?? compile();
}

function compile(): Promise<WebAssembly.Module> {
  return WebAssembly.compile(readFileSync(hasSimd() ? wasmPath : scalarPath));
}
