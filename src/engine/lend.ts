import type { EngineExports } from "./exports.ts";
import type { EngineMemory } from "./memory.ts";

/**
 * Temporarily copies bytes into the engine's memory, just after the pending replies, and calls `use` with their
 * address. `use` must not add replies. Returns the result of `use`, or undefined if there is not enough memory.
 */
export function lend<Result>(
  { wasm, memory }: { readonly wasm: EngineExports; readonly memory: EngineMemory },
  bytes: Uint8Array,
  use: (address: number) => Result,
): Result | undefined {
  const address = wasm.replyReserve(bytes.length) >>> 0;
  if (address === 0) return undefined;
  memory.write(address, bytes);
  const result = use(address);
  wasm.replyTrim(bytes.length);
  return result;
}
