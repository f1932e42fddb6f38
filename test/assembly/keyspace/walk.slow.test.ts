/** Walks through a database: SCAN and RANDOMKEY. */

import { beforeAll, expect, test } from "bun:test";
import { Session, sound, startEngines } from "../../support/engine/harness.ts";
import { batch, scanAll } from "../../support/engine/keyspace.ts";
import { loadBuilds } from "../../support/engine/unit-module.ts";
import { effort, orSoak } from "../../support/run/effort.ts";
import { seeded } from "../../support/run/seed.ts";

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

test("SCAN returns every key that exists throughout, despite other changes and resizing", async () => {
  const seed = 0x5ca4;
  for (const instance of await startEngines()) {
    const random = seeded(seed);
    for (const [tag, count] of [
      ["", 10],
      ["", 500],
      ["{t}", 10],
      ["{t}", 1],
      ["{t}", 200],
    ] as const) {
      const session = new Session(instance);
      const stays = Array.from(
        { length: effort(300, orSoak(500, 1_000)) },
        (_, index) => `${tag}stay${index}`,
      );
      batch(
        session,
        stays.map((key) => ["SET", key, "1"]),
      );
      const others: string[] = [];
      // A slot with so many keys moves its table in steps instead of resizing it at once.
      const othersEach = count === 10 ? 600 : 60;
      let swing = 0;
      const found = scanAll(session, count, () => {
        // Thousands of other keys are added and removed again, so that the slot's table grows and shrinks.
        const commands: string[][] = [];
        if (swing++ % 40 < 20) {
          for (let index = 0; index < othersEach; index++) {
            const key = `${tag}other${random()}`;
            others.push(key);
            commands.push(["SET", key, "1"]);
          }
        } else {
          for (const key of others.splice(0, othersEach)) commands.push(["DEL", key]);
        }
        batch(session, commands);
      });
      const seen = new Set(found);
      const missed = stays.filter((key) => !seen.has(key));
      expect({ tag, count, seed, missed }).toEqual({ tag, count, seed, missed: [] });
      const reported = found.filter((key) => key.startsWith(`${tag}stay`));
      // A scan in the order of hashes reports no key twice.
      expect(reported.length).toBe(stays.length);
      session.call("FLUSHALL");
      session.free();
    }
    expect(sound(instance)).toBe(true);
  }
});

test("SCAN: filters, invalid cursors and the end", async () => {
  for (const instance of await startEngines()) {
    const session = new Session(instance);
    expect(session.call("SCAN", "0")).toEqual(["0", []]);
    batch(
      session,
      Array.from({ length: 300 }, (_, index) => ["SET", `key${index}`, "v"]),
    );
    expect(scanAll(session, 7, () => undefined).length).toBe(300);
    const [cursor, keys] = session.call(
      "SCAN",
      "0",
      "COUNT",
      "100000",
      "MATCH",
      "key1?",
      "TYPE",
      "string",
    ) as [string, string[]];
    expect(cursor).toBe("0");
    expect(keys.length).toBe(10);
    expect(session.call("SCAN", "0", "COUNT", "1000000", "TYPE", "hash")).toEqual(["0", []]);
    expect(session.call("SCAN", "18446744073709551615")).toEqual(["0", []]);
    expect(session.call("SCAN", "18446744073709551616")).toEqual({ error: "ERR invalid cursor" });
    expect(session.call("SCAN", "x")).toEqual({ error: "ERR invalid cursor" });
    expect(session.call("SCAN", "0", "COUNT", "0")).toEqual({ error: "ERR syntax error" });
    expect(session.call("SCAN", "0", "COUNT", "9223372036854775807")).toHaveLength(2);
  }
});

test("RANDOMKEY returns all keys with similar frequency, over all slots and within one", async () => {
  for (const instance of await startEngines()) {
    for (const tag of ["", "{t}"]) {
      const session = new Session(instance);
      const count = 200;
      batch(
        session,
        Array.from({ length: count }, (_, index) => ["SET", `${tag}${index}`, "v"]),
      );
      const picks = new Map<string, number>();
      const draws = 40_000;
      for (const reply of batch(
        session,
        Array.from({ length: draws }, () => ["RANDOMKEY"]),
      )) {
        picks.set(reply as string, (picks.get(reply as string) ?? 0) + 1);
      }
      expect(picks.size).toBe(count);
      // 200 each, with a standard deviation of 14: allow six of them.
      expect(Math.min(...picks.values())).toBeGreaterThan(115);
      expect(Math.max(...picks.values())).toBeLessThan(285);
      session.call("FLUSHALL");
      expect(session.call("RANDOMKEY")).toBe(null);
      session.free();
    }
  }
});
