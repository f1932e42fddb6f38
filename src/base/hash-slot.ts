/** The number of hash slots, and the slot of a key where the engine, which has a faster version, cannot be used. */

/** Slots are numbered from 0 to 16383. */
export const SLOT_COUNT = 16_384;
/** The polynomial of CRC16/XMODEM, which the specification of Redis Cluster names. */
const POLYNOMIAL = 0x1021;

/** `key` is Latin-1. If it has a part in braces that is not empty, only the first such part counts. */
export function keyHashSlot(key: string): number {
  const open = key.indexOf("{");
  const close = open < 0 ? -1 : key.indexOf("}", open);
  const hashed = close > open + 1 ? key.slice(open + 1, close) : key;
  let crc = 0;
  for (let at = 0; at < hashed.length; at++) {
    crc ^= hashed.charCodeAt(at) << 8;
    for (let bit = 0; bit < 8; bit++) {
      crc = ((crc & 0x8000) === 0 ? crc << 1 : (crc << 1) ^ POLYNOMIAL) & 0xffff;
    }
  }
  return crc % SLOT_COUNT;
}
