/** The queue of unsent output behind a socket, used by client connections, the cluster bus, outgoing links and TLS. */
import { freeBuffer } from "./bytes.ts";

/** Queued data is copied into blocks of at least this size, so that small writes to a slow peer share a block. */
const blockBytesMin = 16 * 1024;
/** A block is freed only as a whole. With this limit, the queue holds little more than it counts. */
const blockBytesMax = 1024 * 1024;

export interface ByteWriter {
  /** Returns how many bytes were accepted. A number below 0 means none. It must copy what it keeps. */
  write(bytes: Uint8Array, offset: number, length: number): number;
}

interface Block {
  readonly bytes: Uint8Array;
  readonly isCopy: boolean;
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
  private writing: Block | undefined;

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
    this.blocks.push({ bytes, isCopy: false, start, end });
    this.bytes += end - start;
  }

  /** Does the same with memory that will be used again: the rest is copied. */
  sendCopy(
    socket: ByteWriter | undefined,
    memory: Uint8Array,
    offset: number,
    length: number,
  ): void {
    const taken =
      socket && this.bytes === 0 ? Math.max(0, socket.write(memory, offset, length)) : 0;
    this.addCopy(memory, offset + taken, length - taken);
  }

  /** Appends a copy of bytes whose memory will be used again. */
  addCopy(memory: Uint8Array, offset: number, length: number): void {
    const end = offset + length;
    for (let at = offset; at < end;) {
      let block = this.blocks.at(-1);
      if (block === undefined || block.end === block.bytes.length) {
        const bytes = new Uint8Array(Math.min(Math.max(end - at, blockBytesMin), blockBytesMax));
        block = { bytes, isCopy: true, start: 0, end: 0 };
        this.blocks.push(block);
      }
      const count = Math.min(end - at, block.bytes.length - block.end);
      block.bytes.set(memory.subarray(at, at + count), block.end);
      block.end += count;
      at += count;
    }
    this.bytes += length;
  }

  /** Writes until the queue is empty or the socket is full. */
  flush(socket: ByteWriter): void {
    const { blocks } = this;
    for (let block = blocks[0]; block !== undefined; block = blocks[0]) {
      this.writing = block;
      const taken = socket.write(block.bytes, block.start, block.end - block.start);
      this.writing = undefined;
      // A write may close the connection, whose owner then clears the queue.
      if (taken <= 0 || blocks[0] !== block) return;
      block.start += taken;
      this.bytes -= taken;
      if (block.start < block.end) return;
      blocks.shift();
      free(block);
    }
  }

  clear(): void {
    for (const block of this.blocks) if (block !== this.writing) free(block);
    this.blocks.length = 0;
    this.bytes = 0;
  }
}

function free({ bytes, isCopy }: Block): void {
  if (isCopy) freeBuffer(bytes);
}
