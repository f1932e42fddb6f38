/** Computes zlib's CRC-32. `before` is the CRC of the preceding bytes, so that data can be checksummed in pieces. */
export function crc32(bytes: Uint8Array, before: number): number {
  return Bun.hash.crc32(bytes, before);
}
