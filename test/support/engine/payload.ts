/** Payloads for RESTORE: the version and checksum that DUMP adds to a value, and random damage. */

import * as fc from "fast-check";
import { between, listOf, weighted } from "../run/property.ts";

/** Returns a payload with `body` as its type and value (bytes, or a text with one character per byte). */
export function signed(body: string | Uint8Array, version = 10): Buffer {
  const bytes = typeof body === "string" ? Buffer.from(body, "latin1") : body;
  const content = Buffer.concat([bytes, Buffer.from([version, 0])]);
  const footer = Buffer.alloc(8);
  footer.writeBigUInt64LE(crc64(content));
  return Buffer.concat([content, footer]);
}

/** Payloads with a right checksum of bodies that have a few wrong bytes, end too early, or claim one of `types`. */
export function damagedPayloads(
  bodies: readonly Uint8Array[],
  types: readonly number[] = [],
): fc.Arbitrary<Buffer> {
  const byte = weighted([2, fc.nat(255)], [1, fc.nat(23)], [1, fc.constant(255)]);
  const ofOne = (body: Uint8Array): fc.Arbitrary<Buffer> => {
    const type = weighted([4, fc.constant(body[0]!)], [1, fc.constantFrom(body[0]!, ...types)]);
    const changes = listOf(fc.tuple(between(1, body.length - 1), byte), 3, 1);
    const end = weighted([6, fc.constant(body.length)], [1, fc.nat(body.length - 1)]);
    return fc.tuple(type, changes, end).map(([first, changed, length]) => {
      const damaged = Buffer.from(body);
      damaged[0] = first;
      for (const [at, value] of changed) damaged[at] = value;
      return signed(damaged.subarray(0, length));
    });
  };
  return fc.oneof(...bodies.map(ofOne));
}

const table = Array.from({ length: 256 }, (_, byte) => {
  let crc = BigInt(byte);
  for (let bit = 0; bit < 8; bit++) crc = crc & 1n ? (crc >> 1n) ^ 0x95ac9329ac4bc9b5n : crc >> 1n;
  return crc;
});

const highs = Int32Array.from(table, (crc) => Number(crc >> 32n));
const lows = Int32Array.from(table, (crc) => Number(crc & 0xffff_ffffn));

/** Computes the checksum of RDB files. In two halves: with BigInt it takes longer than the RESTORE that is tested. */
function crc64(bytes: Uint8Array): bigint {
  let high = 0;
  let low = 0;
  for (const byte of bytes) {
    const row = (low ^ byte) & 255;
    low = lows[row]! ^ ((low >>> 8) | (high << 24));
    high = highs[row]! ^ (high >>> 8);
  }
  return (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0);
}
