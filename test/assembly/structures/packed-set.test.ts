/** Small sets of short members: their memory, and their conversion to a table. */
import { describe, expect, test } from "bun:test";
import { Setting } from "../../../assembly/settings.ts";
import { Session, sound, startEngines } from "../../support/engine/harness.ts";
import { seeded } from "../../support/run/seed.ts";

const words = (count: number): string[] =>
  Array.from({ length: count }, (_, index) => `word${index}`);

for (const instance of await startEngines()) {
  instance.engine.setSetting(Setting.SetMaxIntsetEntries, 512);
  const session = new Session(instance);
  const membersOf = (key: string): string[] => (session.call("SMEMBERS", key) as string[]).sort();

  describe(`packed sets (${instance.name})`, () => {
    // The limits are the sizes of the listpacks in which Redis stores these sets.
    test.each([1, 5, 30, 128])("%d short words take no more than in a listpack", (count) => {
      const listpackBytes = 7 + 2 * count + words(count).join("").length;
      const valueBytes = (key: string): number =>
        (session.call("MEMORY", "USAGE", key) as number) -
        (session.call("MEMORY", "USAGE", "int") as number);
      session.call("FLUSHALL");
      session.call("SET", "int", 1);
      session.call("SADD", "new", ...words(count));
      session.call("SUNIONSTORE", "sum", "new");
      session.call("COPY", "new", "two");
      session.call(
        "RESTORE",
        "old",
        0,
        Buffer.from(session.call("DUMP", "new") as string, "latin1"),
      );
      for (const key of ["new", "sum", "two", "old"]) {
        expect(membersOf(key)).toEqual(words(count).sort());
        expect(valueBytes(key)).toBeLessThanOrEqual(listpackBytes * 1.125);
        expect(session.call("OBJECT", "ENCODING", key)).toBe("hashtable");
      }
    });

    test("random changes agree with a model, on both sides of each limit", () => {
      const random = seeded(9);
      for (let round = 0; round < 40; round++) {
        const longest = "x".repeat(64 + (round % 2));
        const integers = Array.from({ length: 140 }, (_, index) => String(index - 5));
        const pool = [...integers.slice(0, round * 5), ...words(round * 4), "", longest];
        const model = new Set(integers.slice(0, round * 4));
        session.call("DEL", "s");
        if (model.size > 0) session.call("SADD", "s", ...model);
        for (let step = 0; step < 300; step++) {
          const member = pool[random() % pool.length]!;
          const choice = random() % 8;
          if (choice < 5) {
            expect(session.call("SADD", "s", member)).toBe(model.has(member) ? 0 : 1);
            model.add(member);
          } else if (choice < 7) {
            expect(session.call("SREM", "s", member)).toBe(model.delete(member) ? 1 : 0);
          } else if (model.size > 0) {
            expect(model.delete(session.call("SPOP", "s") as string)).toBe(true);
          }
        }
        expect(membersOf("s")).toEqual([...model].sort());
        expect(session.call("SORT", "s", "ALPHA")).toEqual([...model].sort());
        expect(sound(instance)).toBe(true);
      }
    });
  });
}
