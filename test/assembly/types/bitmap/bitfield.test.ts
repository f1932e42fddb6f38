/** BITFIELD, by examples and against a model. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { NUMBER, OFFSET, SYNTAX } from "../../../support/engine/bitmaps.ts";
import { Session, sound, startEngines } from "../../../support/engine/harness.ts";
import { effects, open, run } from "../../../support/engine/streams.ts";
import { between, forAll, int64, stepsOf } from "../../../support/run/property.ts";

const TYPE = {
  error:
    "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.",
};
for (const instance of await startEngines()) {
  const { name } = instance;
  const session = new Session(instance);
  const call = (...argv: (string | number)[]) => session.call(...argv);

  describe(`bitmaps (${name})`, () => {
    test("BITFIELD: errors", () => {
      for (const type of ["u64", "i65", "i0", "x1", "", "i", "u08"]) {
        expect(call("BITFIELD", "f", "GET", type, 0)).toEqual(TYPE);
      }
      expect(call("BITFIELD", "f", "GET", "u8")).toEqual(SYNTAX);
      expect(call("BITFIELD", "f", "GET", "u8", "#x")).toEqual(OFFSET);
      expect(call("BITFIELD", "f", "SET", "u8", 0, "x")).toEqual(NUMBER);
      expect(call("BITFIELD", "f", "OVERFLOW", "bad")).toEqual({
        error: "ERR Invalid OVERFLOW type specified",
      });
      expect(call("BITFIELD_RO", "f", "SET", "u8", 0, 1)).toEqual({
        error: "ERR BITFIELD_RO only supports the GET subcommand",
      });
      expect(call("BITFIELD", "f")).toEqual([]);
      expect(call("EXISTS", "f")).toBe(0);
      expect(call("BITFIELD", "f", "OVERFLOW", "FAIL", "INCRBY", "u2", 0, 9)).toEqual([null]);
      expect(call("STRLEN", "f")).toBe(1);
    });

    test("BITFIELD against a model", async () => {
      const operations = fc.record({
        signed: fc.boolean(),
        size: between(1, 64),
        offset: fc.nat(119),
        amount: int64,
        mode: fc.constantFrom("WRAP", "SAT", "FAIL"),
        adds: fc.boolean(),
      });
      await forAll(30, stepsOf(operations, 50), (steps) => {
        call("DEL", "f");
        const bits: number[] = [];
        for (const { signed, size, offset, amount, mode, adds } of steps) {
          const width = Math.min(size, signed ? 64 : 63);
          const type = `${signed ? "i" : "u"}${width}`;
          const raw = Array.from({ length: width }, (_, at) => bits[offset + at] ?? 0);
          const unsigned = BigInt(`0b${raw.join("")}`);
          const before = signed ? BigInt.asIntN(width, unsigned) : unsigned;
          // For an unsigned field, the value to set is treated as an unsigned 64-bit integer.
          const base = adds ? before : signed ? amount : BigInt.asUintN(64, amount);
          const sum = adds ? base + amount : base;
          const least = signed ? -(1n << BigInt(width - 1)) : 0n;
          const most = signed ? (1n << BigInt(width - 1)) - 1n : (1n << BigInt(width)) - 1n;
          const fits = sum >= least && sum <= most;
          let after: bigint | null = sum;
          if (!fits) {
            if (mode === "FAIL") after = null;
            else if (mode === "SAT") after = sum > most ? most : least;
            else after = signed ? BigInt.asIntN(width, sum) : BigInt.asUintN(width, sum);
          }
          const operation = adds ? "INCRBY" : "SET";
          session.feed(
            Buffer.from(`BITFIELD f OVERFLOW ${mode} ${operation} ${type} ${offset} ${amount}\r\n`),
          );
          const shown = after === null ? "$-1" : `:${adds ? after : before}`;
          const where = `${mode} ${operation} ${type} ${offset} ${amount} on ${before}`;
          expect(session.raw(), where).toBe(`*1\r\n${shown}\r\n`);
          const total = Math.max(bits.length, Math.ceil((offset + width) / 8) * 8);
          while (bits.length < total) bits.push(0);
          if (after !== null) {
            const text = BigInt.asUintN(width, after).toString(2).padStart(width, "0");
            for (let at = 0; at < width; at++) bits[offset + at] = Number(text[at]);
          }
        }
        const bytes = Array.from({ length: bits.length / 8 }, (_, at) =>
          Number.parseInt(bits.slice(at * 8, at * 8 + 8).join(""), 2),
        );
        expect(call("GET", "f") ?? "").toBe(Buffer.from(bytes).toString("latin1"));
      });
      expect(sound(instance)).toBe(true);
    });
  });
}

test("a write that only extends the string is journaled, and one that changes nothing is not", async () => {
  const failing = "BITFIELD k OVERFLOW FAIL SET u2 100 9";
  for (const instance of await startEngines()) {
    const session = open(instance);
    expect(run(session, failing, "BITFIELD k GET u2 200", failing, "STRLEN k")).toBe(13);
    expect(effects(session)).toEqual([failing]);
  }
});
