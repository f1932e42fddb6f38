/** Helpers for the WebAssembly binary format, used by the build steps that modify a compiled module. */

/** What precedes the first section. */
export const headerBytes = 8;

/** Reads bytes that follow their number. */
export function sizedAt(source: Buffer, at: number): { bytes: Buffer; end: number } {
  const size = unsignedAt(source, at);
  const end = size.end + size.value;
  return { bytes: source.subarray(size.end, end), end };
}

export function withSize(bytes: Buffer): Buffer {
  return Buffer.concat([Buffer.from(unsigned(bytes.length)), bytes]);
}

// Integers are in LEB128: 7 bits in each byte, the lowest first.

export function unsignedAt(source: Buffer, at: number): { value: number; end: number } {
  const byte = source.readUInt8(at);
  if (byte < 128) return { value: byte, end: at + 1 };
  const { value, end } = unsignedAt(source, at + 1);
  return { value: value * 128 + (byte & 127), end };
}

export function unsigned(value: number): readonly number[] {
  return value < 128 ? [value] : [(value & 127) | 128, ...unsigned(value >>> 7)];
}

export function signed(value: bigint): readonly number[] {
  const low = Number(value & 127n);
  return value >= -64n && value < 64n ? [low] : [low | 128, ...signed(value >> 7n)];
}
