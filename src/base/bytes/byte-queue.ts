import { freeBuffer } from "./bytes.ts";

const blockBytes = 64 * 1024;
const sparesMax = 16;

/**
 * A FIFO queue that stores copies of the bytes added to it. It reuses its blocks, because discarded buffers are
 * garbage-collected late. Until then, each new buffer would take fresh pages from the operating system, which costs
 * more than the copy.
 */
export class ByteQueue {
  length = 0;
  private readonly blocks: Uint8Array[] = [];
  private readonly spares: Uint8Array[] = [];
  /** Where the oldest byte is in the first block. */
  private start = 0;

  add(bytes: Uint8Array): void {
    const { blocks } = this;
    for (let from = 0; from < bytes.length;) {
      const used = (this.start + this.length) % blockBytes;
      if (used === 0) blocks.push(this.spares.pop() ?? new Uint8Array(blockBytes));
      const part = bytes.subarray(from, from + blockBytes - used);
      blocks[blocks.length - 1]!.set(part, used);
      this.length += part.length;
      from += part.length;
    }
  }

  /** Removes and returns some of the oldest bytes, which must exist. The view is valid until the next call. */
  take(lengthMax: number): Uint8Array {
    const { blocks, spares, start } = this;
    if (spares.length > sparesMax) freeBuffer(spares.pop()!);
    const part = blocks[0]!.subarray(start, start + Math.min(lengthMax, this.length));
    this.length -= part.length;
    this.start = this.length === 0 ? 0 : (start + part.length) % blockBytes;
    if (this.start === 0) spares.push(blocks.shift()!);
    return part;
  }
}
