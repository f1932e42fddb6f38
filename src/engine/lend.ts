import type { EngineExports } from "./exports.ts";
import type { EngineMemory } from "./memory.ts";

/**
 * Copies bytes into the engine's memory, after the replies, for as long as `use` runs. `use` gets their address, and must
 * not add replies. Returns its result; undefined when memory is short.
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
