/** The CRC-32 of zlib. `before` is that of the bytes in front of these. */
export function crc32(bytes: Uint8Array, before: number): number {
  return Bun.hash.crc32(bytes, before);
}
