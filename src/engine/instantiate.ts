import type { EngineExports } from "./exports.ts";

/**
 * Instantiates the compiled engine. With `wallMs` it notices that a call has taken long, and returns for a new time.
 * Without, the time that a call was given is always good.
 */
export function instantiate(module: WebAssembly.Module, wallMs = (): number => 0): EngineExports {
  return new WebAssembly.Instance(module, { clock: { wallMs } })
    .exports as unknown as EngineExports;
}
