/** Buffers the input that arrives while a client's commands cannot be executed. */

/** Waiting chunks are collected in blocks of at least this many bytes. */
const blockBytesMin = 64 * 1024;

interface Block {
  readonly bytes: Uint8Array;
  length: number;
}

/** Input of a client that cannot be executed yet, in order. */
export class HeldInput {
  /** Total length of the waiting input. */
  bytes = 0;
  private blocks: Block[] = [];
  /** Index of the first block that has not been taken. */
  private first = 0;

  /** Appends a copy of the chunk. */
  push(chunk: Uint8Array): void {
    let block = this.first < this.blocks.length ? this.blocks.at(-1) : undefined;
    if (block === undefined || block.bytes.length - block.length < chunk.length) {
      block = { bytes: new Uint8Array(Math.max(blockBytesMin, chunk.length)), length: 0 };
      this.blocks.push(block);
    }
    block.bytes.set(chunk, block.length);
    block.length += chunk.length;
    this.bytes += chunk.length;
  }

  /** Removes and returns the oldest block; undefined if there is none. */
  shift(): Uint8Array | undefined {
    const block = this.blocks[this.first];
    if (block === undefined) return undefined;
    this.blocks[this.first++] = taken;
    if (this.first === this.blocks.length) this.clear();
    else this.bytes -= block.length;
    return block.bytes.subarray(0, block.length);
  }

  clear(): void {
    this.blocks = [];
    this.first = 0;
    this.bytes = 0;
  }
}

const taken: Block = { bytes: new Uint8Array(0), length: 0 };
