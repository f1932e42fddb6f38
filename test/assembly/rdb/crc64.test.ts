import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { loadBuilds, put, wideEntry } from "../../support/engine/unit-module.ts";
import { forAll, noise } from "../../support/run/property.ts";

/** Computes the checksum bit by bit, directly from the definition. */
function model(crc: bigint, bytes: Uint8Array): bigint {
  for (const byte of bytes) {
    crc ^= BigInt(byte);
    for (let bit = 0; bit < 8; bit++) {
      crc = crc & 1n ? (crc >> 1n) ^ 0x95ac9329ac4bc9b5n : crc >> 1n;
    }
  }
  return crc;
}

for (const build of await loadBuilds()) {
  const crc64 = (crc: bigint, ptr: number, length: number) =>
    BigInt.asUintN(64, wideEntry(build, "crc64")(crc, ptr, length));
  const at = build.scratch + 1;

  describe(`crc64 in ${build.name}`, () => {
    test("returns the check value", () => {
      expect(crc64(0n, at, put(build, at, "123456789"))).toBe(0xe9c6d914c4b8d9can);
      expect(crc64(0n, at, 0)).toBe(0n);
    });

    test("matches a bitwise implementation, in one call and in two", async () => {
      const starts = fc.oneof(fc.constant(0n), fc.bigInt(0n, 2n ** 64n - 1n));
      await forAll(1000, fc.tuple(starts, noise(79), fc.nat()), ([start, bytes, place]) => {
        put(build, at, bytes);
        const cut = place % (bytes.length + 1);
        const wanted = model(start, bytes);
        expect(crc64(start, at, bytes.length)).toBe(wanted);
        expect(crc64(crc64(start, at, cut), at + cut, bytes.length - cut)).toBe(wanted);
      });
    });
  });
}
