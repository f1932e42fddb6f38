import { copyBytes } from "../base/bytes.ts";
import { RecentTexts } from "../base/recent-texts.ts";

/**
 * Views of the engine's linear memory. `memory.grow` detaches every view, so only this file creates them. Callers must
 * get them again after each call into the engine.
 */
export class EngineMemory {
  private bytesView: Uint8Array;
  private wordsView: Uint32Array;
  private floatsView: Float64Array;
  private dataView: DataView;
  private readonly recentTexts = new RecentTexts();

  constructor(private readonly memory: WebAssembly.Memory) {
    this.bytesView = new Uint8Array(memory.buffer);
    this.wordsView = new Uint32Array(memory.buffer);
    this.floatsView = new Float64Array(memory.buffer);
    this.dataView = new DataView(memory.buffer);
  }

  private renewViews(): void {
    this.bytesView = new Uint8Array(this.memory.buffer);
    this.wordsView = new Uint32Array(this.memory.buffer);
    this.floatsView = new Float64Array(this.memory.buffer);
    this.dataView = new DataView(this.memory.buffer);
  }

  /** All memory as bytes. A detached view has length 0. */
  get bytes(): Uint8Array {
    if (this.bytesView.length === 0) this.renewViews();
    return this.bytesView;
  }

  /** All memory as little-endian u32 words: index is address / 4. */
  get words(): Uint32Array {
    if (this.wordsView.length === 0) this.renewViews();
    return this.wordsView;
  }

  get floats(): Float64Array {
    if (this.floatsView.length === 0) this.renewViews();
    return this.floatsView;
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

/** A region of the engine's memory that input is written to: at most `lengthMax` bytes at `offset` of `bytes`. */
export class InputRegion {
  constructor(
    private readonly memory: EngineMemory,
    readonly offset: number,
    readonly lengthMax: number,
  ) {}

  /** Must be read again after each call into the engine. */
  get bytes(): Uint8Array {
    return this.memory.bytes;
  }

  /** Returns a view of the first `length` bytes of the region. */
  view(length: number): Uint8Array {
    return this.memory.view(this.offset, length);
  }
}
