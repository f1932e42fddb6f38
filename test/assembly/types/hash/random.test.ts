/** HRANDFIELD. */
import { describe, expect, test } from "bun:test";
import { startEngines } from "../../../support/engine/harness.ts";
import { open, pairsOf } from "../../../support/engine/hashes.ts";

for (const instance of await startEngines()) {
  describe(`hashes (${instance.name})`, () => {
    test("HRANDFIELD returns every field, and none twice with a positive count", () => {
      for (const entries of [512, 0]) {
        const session = open(instance, entries);
        const names = Array.from({ length: 40 }, (_, at) => `f${at}`);
        session.call("HSET", "h", ...names.flatMap((name) => [name, `${name}v`]));
        const seen = new Set<string>();
        for (let round = 0; round < 400; round++)
          seen.add(session.call("HRANDFIELD", "h") as string);
        expect(seen.size).toBe(40);
        for (const count of [1, 5, 13, 14, 39, 40, 100]) {
          const picked = session.call("HRANDFIELD", "h", count, "WITHVALUES") as string[];
          expect(picked.length).toBe(2 * Math.min(count, 40));
          const pairs = pairsOf(picked);
          expect(pairs.size).toBe(Math.min(count, 40));
          for (const [name, value] of pairs) expect(value).toBe(`${name}v`);
        }
        expect((session.call("HRANDFIELD", "h", -100) as string[]).length).toBe(100);
      }
    });
  });
}
