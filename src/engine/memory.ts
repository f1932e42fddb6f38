/** Gives the host access to the engine's linear memory, including the region into which client input is read. */
import { Frame, Stat } from "../../assembly/abi.ts";
import { copyBytes } from "../base/bytes/bytes.ts";
import { RecentTexts } from "../base/text/recent-texts.ts";
import type { EngineExports } from "./exports.ts";

/** Maximum number of bytes read from one client at a time, so that no client can starve the others. */
export const directBytesMax = 64 * 1024;
/** Enough for the part of a command that precedes its large argument. */
export const headBytesMax = 4096;

/**
 * Views of the engine's linear memory. `memory.grow` detaches every view, so only this file creates them. Callers must
 * read these fields again after each call into the engine.
 */
export class EngineMemory {
  bytes!: Uint8Array;
  /** All memory as little-endian u32 words: index is address / 4. */
  words!: Uint32Array;
  floats!: Float64Array;
  /** The results of the last call, by `Frame`. */
  frame!: Uint32Array;
  /** The engine's counters, by `Stat`. */
  stats!: Float64Array;
  /** For the input of clients that have no incomplete command. */
  input!: InputRegion;
  /** The first `headBytesMax` of that region. */
  inputHead!: InputRegion;
  private dataView!: DataView;
  private readonly recentTexts = new RecentTexts();

  constructor(private readonly wasm: EngineExports) {
    this.renew();
  }

  /** Called when the engine has placed its regions, and whenever its memory has grown. */
  renew(): void {
    const { wasm } = this;
    const { buffer } = wasm.memory;
    this.bytes = new Uint8Array(buffer);
    this.words = new Uint32Array(buffer);
    this.floats = new Float64Array(buffer);
    this.frame = new Uint32Array(buffer, wasm.framePtr(), Frame.Size);
    this.stats = new Float64Array(buffer, wasm.statsPtr(), Stat.Size);
    this.input = { bytes: this.bytes, offset: wasm.inputPtr(), lengthMax: directBytesMax };
    this.inputHead = { ...this.input, lengthMax: headBytesMax };
    this.dataView = new DataView(buffer);
  }

  /** Returns `length` bytes at `address` with one character for each. */
  text(address: number, length: number): string {
    return this.recentTexts.decode(this.bytes, this.dataView, address, length);
  }

  /** Returns a copy of `length` bytes at `address`. */
  copy(address: number, length: number): Uint8Array {
    const start = address >>> 0;
    return this.bytes.slice(start, start + length);
  }

  /** Returns a view of `length` bytes at `address`, valid until the next call into the engine. */
  view(address: number, length: number): Uint8Array {
    const start = address >>> 0;
    return this.bytes.subarray(start, start + length);
  }

  /** Writes the first `length` of the bytes. */
  write(address: number, bytes: Uint8Array, length = bytes.length): void {
    copyBytes(bytes, 0, length, this.bytes, address >>> 0);
  }
}

/**
 * At most `lengthMax` bytes of input may be written at `offset` of `bytes`. Valid until the next call into the engine.
 */
export interface InputRegion {
  readonly bytes: Uint8Array;
  readonly offset: number;
  readonly lengthMax: number;
}
