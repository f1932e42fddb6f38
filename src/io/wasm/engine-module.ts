import { readFileSync } from "node:fs";
import wasmPath from "../../../build/out/engine.wasm" with { type: "file" };
import scalarPath from "../../../build/out/engine-scalar.wasm" with { type: "file" };
import { hasSimd } from "../../engine/simd.ts";

/** Compiles the engine's WebAssembly module on background threads. */
export function engineModule(): Promise<WebAssembly.Module> {
  return WebAssembly.compile(readFileSync(hasSimd() ? wasmPath : scalarPath));
}
