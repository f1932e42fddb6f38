/**
 * Helpers for byte strings. Text that Redis treats as bytes is held as Latin-1, one character per byte, unless a name
 * says UTF-8.
 */

const utf8Encoder = new TextEncoder();
const utf8Decoder = new TextDecoder();

export function utf8(text: string): Uint8Array {
  return utf8Encoder.encode(text);
}

export function utf8Text(bytes: Uint8Array): string {
  return utf8Decoder.decode(bytes);
}

/** Encodes text whose characters are all below 256. Of higher ones only the low byte is kept. */
export function latin1(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  if (text.length > loopLengthMax) latin1Write.call(bytes as Buffer, text);
  else for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

/** Up to this length a loop is faster than a call into the runtime. For megabytes a loop would block the server. */
const loopLengthMax = 64;

export function latin1Text(bytes: Uint8Array): string {
  return latin1Slice.call(bytes as Buffer);
}

/** Returns the UTF-8 of a text, one character per byte. */
export function toByteText(text: string): string {
  return latin1Text(utf8(text));
}

/** Decodes UTF-8 that is held as one character per byte. */
export function fromByteText(bytes: string): string {
  return utf8Text(latin1(bytes));
}

/** Decodes the bytes from `start` to `end` without creating a view of them. */
export function latin1Part(bytes: Uint8Array, start: number, end: number): string {
  return latin1Slice.call(bytes as Buffer, start, end);
}

/** Writes text into `bytes` from `at` on, encoded as by `latin1`. What does not fit is left out. */
export function writeLatin1(bytes: Uint8Array, text: string, at: number): void {
  latin1Write.call(bytes as Buffer, text, at);
}

// Both functions accept any Uint8Array. Creating a Buffer around it would cost more than the conversion.
const { latin1Slice, latin1Write } = Buffer.prototype;

/** Returns the text up to its first zero byte, as C's `%s` prints it. */
export function untilZero(text: string): string {
  const end = text.indexOf("\0");
  return end < 0 ? text : text.slice(0, end);
}

export function concat(parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const whole = new Uint8Array(length);
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** No loop, because an idle server interprets its code: 2048 bytes would take a tenth of a millisecond and more. */
export function equal(left: Uint8Array, right: Uint8Array): boolean {
  return Buffer.compare(left, right) === 0;
}

/** Returns the bytes of a text in UTF-8, or of all parts. */
export function lengthOf(content: string | Uint8Array | readonly Uint8Array[]): number {
  if (typeof content === "string") return Buffer.byteLength(content);
  if (content instanceof Uint8Array) return content.length;
  return content.reduce((sum, part) => sum + part.length, 0);
}

/** Reads a big-endian number without a DataView, whose creation costs more. */
export function uint32At(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0
  );
}

export function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

/** Copies `length` bytes. Creating a view of them costs as much as a loop over about a hundred. */
export function copyBytes(
  source: Uint8Array,
  from: number,
  length: number,
  target: Uint8Array,
  to: number,
): void {
  if (length > 16 && length === source.length) target.set(source, to);
  else if (length > 96) target.set(source.subarray(from, from + length), to);
  else for (let at = 0; at < length; at++) target[to + at] = source[from + at] as number;
}

/**
 * Frees a buffer at once, so that the next one gets its pages. The runtime would leave hundreds of megabytes of them.
 */
export function freeBuffer(bytes: Uint8Array): void {
  (bytes.buffer as ArrayBuffer).transfer(0);
}
