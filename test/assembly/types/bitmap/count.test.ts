/** BITCOUNT and BITPOS. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { NUMBER, SYNTAX } from "../../../support/engine/bitmaps.ts";
import { Session, startEngines } from "../../../support/engine/harness.ts";
import { forAll, repeated, textOf, weighted } from "../../../support/run/property.ts";

for (const instance of await startEngines()) {
  const { name } = instance;
  const session = new Session(instance);
  const call = (...argv: (string | number)[]) => session.call(...argv);

  describe(`bitmaps (${name})`, () => {
    test("BITCOUNT and BITPOS: syntax", () => {
      call("SET", "k", "\xff\xf0\x00");
      expect([0, 1, -2, 9].map((start) => call("BITCOUNT", "k", start))).toEqual([12, 4, 4, 0]);
      expect(call("BITCOUNT", "k", 0, -1, "bite")).toEqual(SYNTAX);
      expect(call("BITCOUNT", "k", 0, "x")).toEqual(NUMBER);
      expect(call("BITCOUNT", "missing", "x", "y", "z", "w")).toEqual(SYNTAX);
      expect(call("BITCOUNT", "k", 5, 30, "BIT")).toBe(7);
      expect(call("BITCOUNT", "k", -2, -1, "BYTE")).toBe(4);
      expect(call("BITPOS", "k", 2)).toEqual({ error: "ERR The bit argument must be 1 or 0." });
      expect(call("BITPOS", "k", 0)).toBe(12);
      expect(call("BITPOS", "missing", 0, 5)).toBe(0);
      expect(call("BITPOS", "missing", 1)).toBe(-1);
      call("SET", "ones", "\xff\xff");
      expect(call("BITPOS", "ones", 0)).toBe(16);
      expect(call("BITPOS", "ones", 0, 1)).toBe(16);
      expect(call("BITPOS", "ones", 0, 0, -1)).toBe(-1);
      expect(call("BITPOS", "ones", 1, 9, 10, "BIT")).toBe(9);
      call("SET", "empty", "");
      expect(call("BITPOS", "empty", 0)).toBe(-1);
    });

    test("ranges and operations against a model", async () => {
      const bitsOf = (text: string): number[] =>
        [...Buffer.from(text, "latin1")].flatMap((byte) =>
          Array.from({ length: 8 }, (_, at) => (byte >> (7 - at)) & 1),
        );
      const upTo = (length: number) =>
        fc.oneof(textOf(length), repeated("\0", length), repeated("\xff", length));
      const inputs = fc.tuple(
        weighted([7, upTo(11)], [3, upTo(199)]),
        fc.boolean(),
        fc.nat(),
        fc.nat(),
      );
      await forAll(600, inputs, ([text, inBits, ...ends]) => {
        call("SET", "m", text);
        const bits = bitsOf(text);
        const total = inBits ? bits.length : text.length;
        const [first = 0, last = 0] = ends.map((end) => (end % (total * 3 + 6)) - total - 3);
        const clip = (at: number): number => (at < 0 ? Math.max(0, at + total) : at);
        let from = clip(first);
        let to = Math.min(clip(last), total - 1);
        if (first < 0 && last < 0 && first > last) {
          from = 1;
          to = 0;
        }
        const chosen = inBits ? bits.slice(from, to + 1) : bits.slice(from * 8, (to + 1) * 8);
        const inRange = from > to ? [] : chosen;
        const unit = inBits ? "BIT" : "BYTE";
        const where = `${JSON.stringify(text)} ${first} ${last} ${unit}`;
        expect(call("BITCOUNT", "m", first, last, unit), where).toBe(
          inRange.filter((bit) => bit === 1).length,
        );
        for (const bit of [0, 1]) {
          // BITPOS has no special rule for two negative ends.
          const low = clip(first);
          const high = Math.min(clip(last), total - 1);
          const start = inBits ? low : low * 8;
          const found =
            low > high ? -1 : bits.slice(start, inBits ? high + 1 : high * 8 + 8).indexOf(bit);
          expect(call("BITPOS", "m", bit, first, last, unit), where).toBe(
            found < 0 ? -1 : found + start,
          );
        }
      });
    });
  });
}
