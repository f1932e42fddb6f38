import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { entry, growPastTwoGib, loadBuilds, put } from "../../support/engine/unit-module.ts";
import { between, bytesOf, forAll, noise, weighted } from "../../support/run/property.ts";

/** Computes the checksum bit by bit, directly from the definition. */
function model(bytes: Uint8Array): number {
  let crc = 0;
  for (const byte of bytes) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit++) crc = crc & 0x8000 ? (crc << 1) ^ 0x1021 : crc << 1;
    crc &= 0xffff;
  }
  return crc;
}

function modelSlot(bytes: Uint8Array): number {
  const open = bytes.indexOf(0x7b);
  if (open >= 0) {
    const close = bytes.indexOf(0x7d, open + 1);
    if (close > open + 1) return model(bytes.subarray(open + 1, close)) & 16383;
  }
  return model(bytes) & 16383;
}

for (const build of await loadBuilds()) {
  const crc16 = entry(build, "crc16");
  const keySlot = entry(build, "keySlot");
  const slot = (key: string) => keySlot(build.scratch, put(build, build.scratch, key));

  describe(`crc16 in ${build.name}`, () => {
    test("returns the check value of the specification", () => {
      expect(crc16(build.scratch, put(build, build.scratch, "123456789"))).toBe(0x31c3);
      expect(crc16(build.scratch, 0)).toBe(0);
    });

    test("returns known slots", () => {
      expect(slot("name")).toBe(5798);
      expect(slot("age")).toBe(741);
      expect(slot("k1")).toBe(12706);
      expect(slot("")).toBe(0);
    });

    test("uses only the first non-empty hash tag", () => {
      expect(slot("{user1000}.following")).toBe(slot("user1000"));
      expect(slot("foo{}{bar}")).toBe(modelSlot(Buffer.from("foo{}{bar}")));
      expect(slot("foo{}{bar}")).not.toBe(slot("bar"));
      expect(slot("foo{{bar}}zap")).toBe(slot("{bar"));
      expect(slot("foo{bar}{zap}")).toBe(slot("bar"));
      expect(slot("a}b{name}")).toBe(5798);
      expect(slot("{name")).toBe(modelSlot(Buffer.from("{name")));
    });

    test("matches a bitwise implementation at every length and alignment", async () => {
      const withBraces = weighted([4, fc.nat(255)], [1, between(0x7a, 0x7d)]);
      const keys = weighted(
        [16, noise(39)],
        [32, bytesOf(39, withBraces)],
        [1, bytesOf(699, withBraces)],
      );
      await forAll(10_000, fc.tuple(keys, fc.nat(15)), ([bytes, offset]) => {
        const at = build.scratch + offset;
        put(build, at - 1, "{");
        put(build, at + bytes.length, "}");
        put(build, at, bytes);
        expect(crc16(at, bytes.length)).toBe(model(bytes));
        expect(keySlot(at, bytes.length)).toBe(modelSlot(bytes));
      });
    });
  });
}

test("works at addresses above 2 GiB", async () => {
  for (const build of await loadBuilds()) {
    const border = growPastTwoGib(build);
    for (const at of [border - 5, border, border + 100]) {
      const length = put(build, at, "a key of some {length} bytes");
      expect(entry(build, "keySlot")(at, length)).toBe(modelSlot(Buffer.from("length")));
    }
  }
});
