/** Limits the memory used by events that the clients of REST event streams have not read yet. */
import { utf8 } from "../../base/bytes/bytes.ts";
import { modestClientBytes } from "../../base/limits.ts";
import type { HttpMemory } from "../../node/clients/http-memory.ts";

interface Stream {
  /** Must close the stream, and release all memory that the stream has reserved. */
  onOverflow(reason: string): void;
}

/** Accounts for the unsent events of all streams. It leaves half of the HTTP port's memory for requests. */
export class Backlogs {
  private readonly bytesOf = new Map<Stream, number>();
  private totalBytes = 0;
  private lastEvent: { text: string; bytes: Uint8Array } | undefined;

  constructor(private readonly memory: HttpMemory) {}

  /** Ends the streams that are furthest behind until the bytes fit. Returns false if this stream is among them. */
  take(stream: Stream, bytes: number): boolean {
    const { memory, bytesOf } = this;
    const ownBytes = (bytesOf.get(stream) ?? 0) + bytes;
    const fits = (): boolean => this.totalBytes + 2 * bytes <= memory.roomBytes;
    while (ownBytes > modestClientBytes && !fits()) {
      let largest = stream;
      let largestBytes = ownBytes;
      for (const entry of bytesOf) if (entry[1] > largestBytes) [largest, largestBytes] = entry;
      largest.onOverflow("memory is short, and this stream has the most unread events");
      if (largest === stream) return false;
    }
    this.add(stream, bytes);
    return true;
  }

  /** The streams of one channel share the bytes of an event. Each still counts them. */
  encode(text: string): Uint8Array {
    if (this.lastEvent?.text !== text) this.lastEvent = { text, bytes: utf8(text) };
    return this.lastEvent.bytes;
  }

  release(stream: Stream, bytes = Number.POSITIVE_INFINITY): void {
    this.add(stream, -Math.min(bytes, this.bytesOf.get(stream) ?? 0));
  }

  private add(stream: Stream, change: number): void {
    const bytes = (this.bytesOf.get(stream) ?? 0) + change;
    if (bytes > 0) this.bytesOf.set(stream, bytes);
    else this.bytesOf.delete(stream);
    this.totalBytes += change;
    if (this.totalBytes === 0) this.lastEvent = undefined;
    this.memory.heldBytes += change;
  }
}
