/**
 * Splits the bytes that arrive on one bus link into complete messages.
 *
 * The first 8 bytes of a message are checked as in Redis's clusterReadHandler: a wrong signature, or a length less than
 * the header's, ends the link. Short pings and batch frames are the only exceptions.
 * Memory is allocated for the bytes that have arrived, not for the announced length.
 */
import { uint32At } from "../../base/bytes/bytes.ts";
import {
  BATCH_BYTES,
  BATCH_SIGNATURE,
  HEADER_BYTES,
  Header,
  SHORT_BYTES,
  SIGNATURE,
} from "./layout.ts";
import { startsShortPing } from "./short-ping.ts";

/**
 * Maximum length of a message in bytes. A longer one closes the link. Only PUBLISH and module messages can come near
 * it.
 */
export const busMessageBytesMax = 64 * 1024 * 1024;

/** The bytes needed to read a message's length. */
const PREFIX_BYTES = 8;
/** The initial size of a link's buffer. */
const bufferBytesMin = 4096;

/** Returns the length of the message that begins at `at`. */
export function frameBytes(bytes: Uint8Array, at: number): number {
  return uint32At(bytes, at + Header.totalLength.offset);
}

/** Returns true if the frame that begins at `at` has this signature. */
export function hasSignature(bytes: Uint8Array, at: number, signature: string): boolean {
  for (let i = 0; i < signature.length; i++) {
    if (bytes[at + i] !== signature.charCodeAt(i)) return false;
  }
  return true;
}

export interface Frames {
  /** Complete messages in order. They are valid until the next `push`: decode or copy them before. */
  frames: Uint8Array[];
  /** Why the link must be closed after `frames` have been handled. Do not call `push` again. */
  reason?: string;
}

export class BusFramer {
  /** The first part of an incomplete message. */
  private held = new Uint8Array(0);
  private heldBytes = 0;

  constructor(private readonly messageBytesMax: number = busMessageBytesMax) {}

  /** The number of bytes allocated for this link. */
  get bufferBytes(): number {
    return this.held.length;
  }

  push(chunk: Uint8Array): Frames {
    const frames: Uint8Array[] = [];
    let at = 0;
    while (this.heldBytes > 0 && at < chunk.length) {
      const needed = this.neededBytes();
      if (typeof needed === "string") return { frames, reason: needed };
      const taken = Math.min(needed - this.heldBytes, chunk.length - at);
      this.hold(chunk.subarray(at, at + taken), needed);
      at += taken;
      const complete = this.takeComplete();
      if (complete !== undefined) frames.push(complete);
    }
    while (chunk.length - at >= PREFIX_BYTES) {
      const length = this.messageLength(chunk, at);
      if (typeof length === "string") return { frames, reason: length };
      if (length > chunk.length - at) break;
      frames.push(chunk.subarray(at, at + length));
      at += length;
    }
    if (at < chunk.length) this.hold(chunk.subarray(at), bufferBytesMin);
    if (this.heldBytes < PREFIX_BYTES) return { frames };
    const length = this.messageLength(this.held, 0);
    return typeof length === "string" ? { frames, reason: length } : { frames };
  }

  /**
   * Returns how many bytes must be buffered for the next step: first the prefix with the length, then the whole
   * message. Returns an error text if the prefix is invalid.
   */
  private neededBytes(): number | string {
    return this.heldBytes < PREFIX_BYTES ? PREFIX_BYTES : this.messageLength(this.held, 0);
  }

  /** Returns the held message if it is complete, and starts with an empty buffer. */
  private takeComplete(): Uint8Array | undefined {
    if (this.heldBytes < SHORT_BYTES) return undefined;
    if (this.heldBytes !== this.messageLength(this.held, 0)) return undefined;
    const frame = this.held.subarray(0, this.heldBytes);
    // The buffer cannot be reused: the returned frame is a view of it, and the current chunk may end with the start of
    // another message, which would overwrite the frame.
    this.held = new Uint8Array(0);
    this.heldBytes = 0;
    return frame;
  }

  private messageLength(bytes: Uint8Array, at: number): number | string {
    if (startsShortPing(bytes, at)) return SHORT_BYTES;
    const isFull = hasSignature(bytes, at, SIGNATURE);
    if (!isFull && !hasSignature(bytes, at, BATCH_SIGNATURE)) return "no RCmb signature";
    const length = frameBytes(bytes, at);
    if (length < (isFull ? HEADER_BYTES : BATCH_BYTES))
      return `a message length of ${length} is below the header's size`;
    if (length > this.messageBytesMax) {
      return `a message length of ${length} is above ${this.messageBytesMax}`;
    }
    return length;
  }

  /** Appends to the held part. A buffer that is too small at least doubles, up to `targetBytes`. */
  private hold(part: Uint8Array, targetBytes: number): void {
    const needed = this.heldBytes + part.length;
    if (needed > this.held.length) {
      const doubled = Math.max(needed, this.held.length * 2, bufferBytesMin);
      const bound = Math.max(needed, targetBytes, bufferBytesMin);
      const grown = new Uint8Array(Math.min(doubled, bound));
      grown.set(this.held.subarray(0, this.heldBytes));
      this.held = grown;
    }
    this.held.set(part, this.heldBytes);
    this.heldBytes = needed;
  }
}
