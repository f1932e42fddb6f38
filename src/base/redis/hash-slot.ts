/**
 * The number of hash slots, and the calculation of a key's slot for code that cannot use the engine's faster
 * implementation.
 */

import { latin1 } from "../bytes/bytes.ts";

/** Slots are numbered from 0 to 16383. */
export const SLOT_COUNT = 16_384;
/** The polynomial of CRC16/XMODEM, which the specification of Redis Cluster names. */
const POLYNOMIAL = 0x1021;
const openingBrace = 0x7b;
const closingBrace = 0x7d;
/** The remainder of each byte. Made at the first use, because most processes never need it. */
let remainders: Uint16Array | undefined;

/** `key` is Latin-1. */
export function keyHashSlot(key: string): number {
  return bytesHashSlot(latin1(key), 0, key.length);
}

/** If the key from `start` to `end` has a part in braces that is not empty, only the first such part counts. */
export function bytesHashSlot(bytes: Uint8Array, start: number, end: number): number {
  let open = start;
  while (open < end && bytes[open] !== openingBrace) open++;
  let close = open + 1;
  while (close < end && bytes[close] !== closingBrace) close++;
  const hasTag = close < end && close > open + 1;
  const last = hasTag ? close : end;
  remainders ??= Uint16Array.from({ length: 256 }, (_, byte) => remainderOf(byte));
  let crc = 0;
  for (let at = hasTag ? open + 1 : start; at < last; at++) {
    crc = ((crc << 8) & 0xffff) ^ (remainders[(crc >> 8) ^ (bytes[at] as number)] as number);
  }
  return crc % SLOT_COUNT;
}

function remainderOf(byte: number): number {
  let crc = byte << 8;
  for (let bit = 0; bit < 8; bit++) crc = (crc & 0x8000) === 0 ? crc << 1 : (crc << 1) ^ POLYNOMIAL;
  return crc;
}
