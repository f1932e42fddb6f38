/** Copies are kept in blocks of at least this size, so that small writes to a slow peer share one. */
const blockBytesMin = 16 * 1024;

export interface ByteWriter {
  /** Returns how many bytes were accepted. A number below 0 means none. */
  write(bytes: Uint8Array, offset: number, length: number): number;
}

interface Block {
  readonly bytes: Uint8Array;
  start: number;
  end: number;
}

/**
 * The bytes that a socket has not accepted yet, in order: for clients, the cluster bus, links to other servers and TLS.
 * Each owner bounds `bytes` by its own limit.
 */
export class SendQueue {
  bytes = 0;
  private readonly blocks: Block[] = [];

  get blockCount(): number {
    return this.blocks.length;
  }

  /**
   * Writes at once if there is a socket and nothing waits. Keeps the rest without a copy, so that the links of a
   * broadcast share it: `bytes` must not change afterwards.
   */
  send(socket: ByteWriter | undefined, bytes: Uint8Array): void {
    const end = bytes.length;
    const start = socket && this.bytes === 0 ? Math.max(0, socket.write(bytes, 0, end)) : 0;
    if (start === end) return;
    this.blocks.push({ bytes, start, end });
    this.bytes += end - start;
  }

  /** Appends a copy of bytes whose memory will be used again. */
  addCopy(memory: Uint8Array, offset: number, length: number): void {
    if (length === 0) return;
    let block = this.blocks.at(-1);
    if (block === undefined || block.bytes.length - block.end < length) {
      block = { bytes: new Uint8Array(Math.max(length, blockBytesMin)), start: 0, end: 0 };
      this.blocks.push(block);
    }
    block.bytes.set(memory.subarray(offset, offset + length), block.end);
    block.end += length;
    this.bytes += length;
  }

  /** Writes until the queue is empty or the socket is full. */
  flush(socket: ByteWriter): void {
    const { blocks } = this;
    for (let block = blocks[0]; block !== undefined; block = blocks[0]) {
      const taken = socket.write(block.bytes, block.start, block.end - block.start);
      // A write may close the connection, whose owner then clears the queue.
      if (taken <= 0 || blocks[0] !== block) return;
      block.start += taken;
      this.bytes -= taken;
      if (block.start < block.end) return;
      blocks.shift();
    }
  }

  clear(): void {
    this.blocks.length = 0;
    this.bytes = 0;
  }
}
