/** A growable buffer for building byte strings. */
import { copyBytes, writeLatin1 } from "./bytes.ts";

/** Texts up to this length are copied by a loop, which is faster than a call into the runtime. */
const shortMax = 32;
const copiedMax = 256;

/** A byte buffer that grows by doubling. */
export class ByteSink {
  /** Its first `length` bytes are in use. */
  buffer: Uint8Array = new Uint8Array(256);
  length = 0;

  byte(value: number): void {
    this.reserve(1);
    this.buffer[this.length++] = value;
  }

  /**
   * Appends bytes, or a text with one character for each byte. Some replies have hundreds of thousands of short ones.
   */
  append(text: string | Uint8Array): void {
    if (typeof text === "string") this.appendText(text);
    else this.appendPart(text, 0, text.length);
  }

  private appendText(text: string): void {
    const count = text.length;
    this.reserve(count);
    const { buffer, length } = this;
    if (count > shortMax) writeLatin1(buffer, text, length);
    else for (let at = 0; at < count; at++) buffer[length + at] = text.charCodeAt(at);
    this.length = length + count;
  }

  /** Appends the bytes from `start` to `end`. */
  appendPart(bytes: Uint8Array, start: number, end: number): void {
    const count = end - start;
    this.reserve(count);
    copyBytes(bytes, start, count, this.buffer, this.length);
    this.length += count;
  }

  /** Empties the buffer, and gives it up if it has grown beyond `keptMax` bytes. */
  clear(keptMax: number): void {
    this.length = 0;
    if (this.buffer.length > keptMax) this.buffer = new Uint8Array(256);
  }

  /** Returns the bytes. Nothing may be appended afterwards. */
  bytes(): Uint8Array {
    const { buffer, length } = this;
    // For a small array, a copy is cheaper than a view.
    return length <= copiedMax ? buffer.slice(0, length) : buffer.subarray(0, length);
  }

  protected reserve(length: number): void {
    const end = this.length + length;
    if (end <= this.buffer.length) return;
    // Leaves space after a long text for what follows it.
    const larger = new Uint8Array(Math.max(end + 256, 2 * this.buffer.length));
    larger.set(this.buffer.subarray(0, this.length));
    this.buffer = larger;
  }
}
