/** Hashes compared with a Map while their encoding changes. */
/** The hash commands of Redis 7.0, and hashes compared with a JS Map while their encoding changes. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { sound, startEngines } from "../../../support/engine/harness.ts";
import { open, pairsOf } from "../../../support/engine/hashes.ts";
import {
  between,
  commandOf,
  forAll,
  repeated,
  stepsOf,
  weighted,
} from "../../../support/run/property.ts";

for (const instance of await startEngines()) {
  describe(`hashes (${instance.name})`, () => {
    test("a hash is converted to a table by number or length of fields, and never back", () => {
      const session = open(instance, 3, 5);
      const encoding = () => session.call("OBJECT", "ENCODING", "h");
      session.call("HSET", "h", "a", "1", "b", "2", "c", "3");
      expect(encoding()).toBe("listpack");
      session.call("HSET", "h", "c", "4");
      expect(encoding()).toBe("listpack");
      session.call("HSET", "h", "d", "4");
      expect(encoding()).toBe("hashtable");
      session.call("HDEL", "h", "a", "b", "c");
      expect(encoding()).toBe("hashtable");
      session.call("DEL", "h");
      session.call("HSET", "h", "a", "sixsix");
      expect(encoding()).toBe("hashtable");
      session.call("DEL", "h");
      session.call("HSET", "h", "a", "1");
      session.call("HINCRBY", "h", "a", "1234567");
      expect(encoding()).toBe("hashtable");
      session.call("COPY", "h", "i");
      expect(session.call("HGET", "i", "a")).toBe("1234568");
      expect(sound(instance)).toBe(true);
    });

    test("random commands against a model, through all encodings and sizes", async () => {
      const values = weighted(
        [1, repeated("v", 4999)],
        [5, between(-50_000, 49_999).map(String)],
        [6, repeated("w", 19)],
      );
      for (const [entries, longest, universe] of [
        [512, 64, 40],
        [8, 12, 30],
        [16, 64, 3000],
        [0, 0, 20],
      ] as const) {
        const field = fc.nat(universe - 1);
        const commands = weighted(
          [4500, commandOf("HSET", field, values)],
          [2500, commandOf("HDEL", field)],
          [1000, commandOf("HGET", field)],
          [500, commandOf("HINCRBY", field)],
          [1450, commandOf("HLEN")],
          [50, commandOf("COPY")],
          [1, commandOf("DEL")],
        );
        await forAll(1, stepsOf(commands, 4000), (steps) => {
          const session = open(instance, entries, longest);
          const model = new Map<string, string>();
          for (const [step, [name, field = "", value = ""]] of steps.entries()) {
            if (name === "HSET") {
              expect(session.call(name, "h", field, value)).toBe(model.has(field) ? 0 : 1);
              model.set(field, value);
            } else if (name === "HDEL") {
              expect(session.call(name, "h", field)).toBe(model.delete(field) ? 1 : 0);
            } else if (name === "HGET") {
              expect(session.call(name, "h", field)).toBe(model.get(field) ?? null);
            } else if (name === "HINCRBY" && /^-?\d+$/.test(model.get(field) ?? "0")) {
              const sum = Number(model.get(field) ?? 0) + 7;
              expect(session.call(name, "h", field, 7)).toBe(sum);
              model.set(field, String(sum));
            } else if (name === "COPY") {
              session.call(name, "h", "i", "REPLACE");
              session.call("RENAME", "i", "h");
            } else if (name === "DEL") {
              session.call(name, "h");
              model.clear();
            } else expect(session.call("HLEN", "h")).toBe(model.size);
            if ((steps.length - 1 - step) % 1000 !== 0) continue;
            expect(pairsOf(session.call("HGETALL", "h"))).toEqual(model);
            expect(sound(instance)).toBe(true);
          }
          session.call("FLUSHALL");
          instance.engine.lazyFree(1_000_000);
          expect(sound(instance)).toBe(true);
        });
      }
    });
  });
}
