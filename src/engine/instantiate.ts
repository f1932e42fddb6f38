/** Creates the engine's WebAssembly instance, with its memory and the host functions that it imports. */
import { unlessRefused } from "../base/bytes/allocation.ts";
import { engineBytesMin } from "../base/limits.ts";
import type { EngineExports } from "./exports.ts";
import { EngineMemory } from "./memory.ts";
import { ReplyGuard } from "./replies.ts";

const pageBytes = 65_536;
const pagesMax = 65_535;
/** Initial size of the engine's memory in WebAssembly pages, chosen so that a small data set never makes it grow. */
const startPages = 1024;
/** With this many addresses, the runtime has reserved all that the engine can use. */
const ampleBytes = 16 * 2 ** 30;
/** Under a limit, a sixteenth of it stays free. Lua takes 16 MiB for scripts, and as much for functions. */
const reserveBytes = { least: 24 << 20, usual: 64 << 20, most: 256 << 20 };

/** The means by which the engine returns free memory to the system at once, when its budget is nearly used. */
export interface SystemPages {
  /** Returns the size of the system's pages, or 0 if they cannot be released. */
  sizeIn(memory: Uint8Array): number;
  release(memory: Uint8Array, address: number, length: number): void;
}

export interface InstanceOptions {
  readonly systemPages?: SystemPages;
  /** The limit of the process's addresses, if it has one. */
  readonly addressBytes?: number | undefined;
  /** With a clock, the engine notices that a call has taken long, and returns for a new time. */
  readonly wallMs?: (() => number) | undefined;
}

export interface EngineInstance {
  readonly wasm: EngineExports;
  readonly memory: EngineMemory;
  readonly guard: ReplyGuard;
}

/**
 * Instantiates the compiled engine. Under a limit of addresses the runtime grows a memory by copying it, which needs
 * twice the space. So the engine then gets all of its memory at once, and never asks for more. Pages cost nothing until
 * they are used.
 */
export function instantiate(
  module: WebAssembly.Module,
  { addressBytes = ampleBytes, wallMs = () => 0, systemPages }: InstanceOptions = {},
): EngineInstance {
  const guard = new ReplyGuard();
  const views = {
    renew: (): void => memory.renew(),
    release: (address: number, length: number): void =>
      systemPages?.release(memory.bytes, address >>> 0, length >>> 0),
  };
  const imports = { clock: { wallMs }, guard: guard.imports, views };
  const instance = new WebAssembly.Instance(module, imports);
  const wasm = instance.exports as unknown as EngineExports;
  if (addressBytes >= ampleBytes) growTo(wasm.memory, startPages);
  else {
    const pages = takeAddresses(wasm.memory, addressBytes);
    // The engine adds a sixteenth for replies.
    if (pages < pagesMax) wasm.limitMemory(Math.floor((pages * 16) / 17));
  }
  const memory = new EngineMemory(wasm);
  wasm.setSystemPage(systemPages?.sizeIn(memory.bytes) ?? 0);
  return { wasm, memory, guard };
}

/** Grows the memory as far as the limit allows, but leaves room for the host and for Lua. Returns its size in pages. */
function takeAddresses(memory: WebAssembly.Memory, addressBytes: number): number {
  const reserve = Math.min(Math.max(addressBytes / 16, reserveBytes.usual), reserveBytes.most);
  const pages =
    growBeside(memory, addressBytes, reserve, reserveBytes.usual) ??
    growBeside(
      memory,
      Math.min(addressBytes, reserveBytes.usual),
      reserveBytes.least,
      engineBytesMin,
    );
  if (pages === undefined) throw new RangeError("Out of memory");
  return pages;
}

/** Grows the memory to a size between `most` and `least` bytes, so that `reserve` stay free. Returns that in pages. */
function growBeside(
  memory: WebAssembly.Memory,
  most: number,
  reserve: number,
  least: number,
): number | undefined {
  const placeholder = unlessRefused(() => new ArrayBuffer(reserve));
  if (placeholder === undefined) return undefined;
  let pages = Math.min(pagesMax, Math.floor(most / pageBytes));
  // Only trying tells: what the runtime has reserved for itself may or may not have room.
  while (pages * pageBytes >= least && !growTo(memory, pages)) pages -= pages >> 5;
  // Frees it at once.
  placeholder.transfer(0);
  return pages * pageBytes >= least ? pages : undefined;
}

function growTo(memory: WebAssembly.Memory, pages: number): boolean {
  const more = Math.max(0, pages - memory.buffer.byteLength / pageBytes);
  return unlessRefused(() => memory.grow(more)) !== undefined;
}
