/** Emptying databases, at once and in slices. */
import { beforeAll, expect, test } from "bun:test";
import { type Instance, Session, sound, startEngines } from "../../support/engine/harness.ts";
import { batch } from "../../support/engine/keyspace.ts";
import { loadBuilds } from "../../support/engine/unit-module.ts";

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

function populated(instance: Instance, keys: number): Session {
  const session = new Session(instance);
  batch(
    session,
    Array.from({ length: keys }, (_, index) => ["SET", `k${index}`, "v", "EX", "1000"]),
  );
  return session;
}

test("a flushed slot with very many keys is freed in slices, completely", async () => {
  for (const instance of await startEngines()) {
    const { engine } = instance;
    const session = new Session(instance);
    // The buffer of key events is allocated with the first event.
    session.call("FLUSHALL");
    session.call("PING");
    const before = engine.usedMemory;
    const count = 20_000;
    for (const budget of [1, 100]) {
      batch(
        session,
        Array.from({ length: count }, (_, index) => ["SET", `{t}${index}`, "1", "PX", "10000"]),
      );
      session.call("FLUSHALL", "ASYNC");
      let left = count;
      while (left > 0) {
        const now = engine.lazyFree(budget);
        // A bucket is freed as a whole.
        expect(left - now).toBeLessThan(budget + 12);
        left = now;
      }
      session.call("PING");
      expect(engine.usedMemory).toBe(before);
    }
    expect(sound(instance)).toBe(true);
  }
});

test("databases can be flushed, also lazily, and swapped", async () => {
  for (const instance of await startEngines()) {
    const { engine } = instance;
    const session = populated(instance, 5_000);
    session.call("FLUSHALL");
    const before = engine.usedMemory;
    for (const argv of [
      ["FLUSHALL"],
      ["FLUSHDB"],
      ["FLUSHALL", "ASYNC"],
      ["FLUSHDB", "ASYNC"],
      ["FLUSHALL", "SYNC"],
    ]) {
      populated(instance, 5_000).free();
      batch(
        session,
        Array.from({ length: 3_000 }, (_, index) => ["SET", `{t}${index}`, "v"]),
      );
      expect(session.call(...argv)).toBe("OK");
      expect(session.call("DBSIZE")).toBe(0);
      expect(engine.expiresCount(0)).toBe(0);
      let left = 1;
      for (let turns = 0; left > 0 && turns < 10_000; turns++) left = engine.lazyFree(500);
      expect(left).toBe(0);
      session.call("PING");
      expect({ argv, bytes: engine.usedMemory }).toEqual({ argv, bytes: before });
    }
    expect(session.call("SET", "a", "0")).toBe("OK");
    session.call("SELECT", "3");
    session.call("SET", "a", "3");
    session.call("SET", "b", "3");
    expect(session.call("SWAPDB", "0", "3")).toBe("OK");
    expect(session.call("GET", "a")).toBe("0");
    expect(session.call("DBSIZE")).toBe(1);
    expect([engine.keyCount(0), engine.keyCount(3), engine.keyCount(9)]).toEqual([2, 1, 0]);
    expect(sound(instance)).toBe(true);
  }
});
