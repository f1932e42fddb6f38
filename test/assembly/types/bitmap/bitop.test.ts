/** BITOP, by examples and against a model. */
import { describe, expect, test } from "bun:test";
import { SYNTAX } from "../../../support/engine/bitmaps.ts";
import { Session, sound, startEngines } from "../../../support/engine/harness.ts";
import { forAll, listOf, noise } from "../../../support/run/property.ts";

for (const instance of await startEngines()) {
  const { name } = instance;
  const session = new Session(instance);
  const call = (...argv: (string | number)[]) => session.call(...argv);

  describe(`bitmaps (${name})`, () => {
    test("BITOP", () => {
      call("MSET", "a", "abcdef", "b", "abc", "n", "123");
      expect(call("BITOP", "AND", "r", "a", "b")).toBe(6);
      expect(call("GET", "r")).toBe("abc\x00\x00\x00");
      expect(call("OBJECT", "ENCODING", "r")).toBe("raw");
      expect(call("BITOP", "xor", "a", "a", "a")).toBe(6);
      expect(call("GET", "a")).toBe("\x00".repeat(6));
      expect(call("BITOP", "or", "r", "n", "none", "b")).toBe(3);
      expect(call("GET", "r")).toBe("qrs");
      expect(call("BITOP", "not", "r", "n", "b")).toEqual({
        error: "ERR BITOP NOT must be called with a single source key.",
      });
      expect(call("BITOP", "nor", "r", "n")).toEqual(SYNTAX);
      expect(call("BITOP", "and", "r", "none")).toBe(0);
      expect(call("EXISTS", "r")).toBe(0);
      call("SET", "r", "x", "EX", 100);
      call("BITOP", "or", "r", "b");
      expect(call("TTL", "r")).toBe(-1);
    });

    test("BITOP of long strings against a model", async () => {
      const operations = {
        AND: (a: number, b: number) => a & b,
        OR: (a: number, b: number) => a | b,
        XOR: (a: number, b: number) => a ^ b,
      };
      await forAll(60, listOf(noise(2999), 4, 1), (values) => {
        for (const [at, value] of values.entries()) session.call("SET", `v${at}`, value);
        const longest = Math.max(...values.map((value) => value.length));
        for (const [word, apply] of Object.entries(operations)) {
          const wanted = Buffer.from(
            Array.from({ length: longest }, (_, at) =>
              values.map((value) => value[at] ?? 0).reduce(apply),
            ),
          );
          const keys = values.map((_, at) => `v${at}`);
          expect(call("BITOP", word, "out", ...keys)).toBe(longest);
          if (longest > 0) expect(call("GET", "out")).toBe(wanted.toString("latin1"));
        }
        const [first] = values;
        call("BITOP", "NOT", "out", "v0");
        if (first !== undefined && first.length > 0) {
          expect(call("GET", "out")).toBe(
            Buffer.from(first.map((byte) => ~byte)).toString("latin1"),
          );
        }
      });
      expect(sound(instance)).toBe(true);
    });
  });
}
