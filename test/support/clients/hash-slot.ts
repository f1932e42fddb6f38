/** Returns the hash slot of a key, computed bit by bit as in the specification. The engine has a faster version. */
export function hashSlot(key: string): number {
  const bytes = Buffer.from(key);
  const open = bytes.indexOf(0x7b);
  const close = open < 0 ? -1 : bytes.indexOf(0x7d, open + 1);
  const hashed = close > open + 1 ? bytes.subarray(open + 1, close) : bytes;
  let crc = 0;
  for (const byte of hashed) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit++)
      crc = ((crc & 0x8000) !== 0 ? (crc << 1) ^ 0x1021 : crc << 1) & 0xffff;
  }
  return crc % 16_384;
}

/** Returns a key of this part of the slots, when they are divided into `parts` equal parts. */
export function keyOfPart(part: number, parts: number): string {
  for (let number = 0; ; number++) {
    const key = `key:${number}`;
    if (Math.floor((hashSlot(key) * parts) / 16_384) === part) return key;
  }
}
