/** Blocks store only the slots that are in use, and work in a slot continues while its neighbours come and go. */
import { describe, expect, test } from "bun:test";
import { hashSlot } from "../../support/clients/hash-slot.ts";
import { Session, sound, startEngines } from "../../support/engine/harness.ts";
import { batch } from "../../support/engine/keyspace.ts";
import { NOW } from "../../support/engine/rdb.ts";
import { entry } from "../../support/engine/unit-module.ts";

function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index}`);
}

/** One key for each slot that precedes the slot of the tag `{t}` in its block. */
const neighbours = [...new Map(numbered("n", 100_000).map((key) => [hashSlot(key), key]))]
  .filter(([slot]) => slot < hashSlot("t") && slot >= (hashSlot("t") & ~31))
  .map(([, key]) => key);

for (const instance of await startEngines(100)) {
  const { engine, name } = instance;
  const session = new Session(instance, { nowMs: NOW });
  const setAll = (keys: string[], ...options: string[]): void => {
    batch(
      session,
      keys.map((key) => ["SET", key, "value", ...options]),
    );
  };

  describe(name, () => {
    // The limits are the growth of `used_memory` in Redis 8.8 for the same commands.
    for (const [databases, keys, redisBytes] of [
      [100, 1000, 54],
      [1, 10_000, 57],
      [1, 30_000, 54],
    ] as const) {
      test(`${databases} x ${keys} short keys take less than ${redisBytes} bytes each`, () => {
        session.call("FLUSHALL");
        const before = engine.usedMemory;
        for (let index = databases - 1; index >= 0; index--) {
          session.call("SELECT", index);
          setAll(numbered("key:", keys));
        }
        expect((engine.usedMemory - before) / (databases * keys)).toBeLessThan(redisBytes);
      });
    }

    test("a slot gives back what its second key and its watcher have needed", () => {
      session.call("FLUSHALL");
      session.call("SET", "t", 1);
      const before = engine.tableBytes(0);
      setAll(numbered("{t}", 40));
      session.call("DEL", ...numbered("{t}", 40));
      session.call("WATCH", "t");
      session.call("UNWATCH");
      expect([engine.tableBytes(0), session.call("GET", "t")]).toEqual([before, "1"]);
    });

    test("the only key of a slot gains and loses its expiry time", () => {
      session.call("FLUSHALL");
      for (const [command, ttl] of [
        ["SET t 1 EX 5", 5],
        ["SET t longer", -1],
        ["EXPIRE t 7", 7],
        ["SET {t}2 1", 7],
        ["DEL {t}2", 7],
        ["PERSIST t", -1],
      ] as const) {
        session.call(...command.split(" "));
        expect([command, session.call("TTL", "t"), sound(instance)]).toEqual([command, ttl, true]);
      }
    });

    test("a resize in steps continues when its table moves", () => {
      session.call("FLUSHALL");
      let count = 0;
      while (count < 6000 || !engine.resizeTables(0)) session.call("SET", `{t}${count++}`, 1);
      setAll(neighbours);
      expect(sound(instance)).toBe(true);
      session.call("DEL", ...neighbours);
      while (engine.resizeTables(64));
      expect([session.call("DBSIZE"), sound(instance)]).toEqual([count, true]);
    });

    test("active expiry starts again in a table that has moved and is then resized", () => {
      session.call("FLUSHALL");
      setAll(numbered("{t}", 3000), "PX", "5");
      engine.expireCycle(NOW + 1000, 200);
      setAll(neighbours);
      for (let cycle = 0; cycle < 200; cycle++) engine.expireCycle(NOW + 1000, 200);
      expect([session.call("DBSIZE"), sound(instance)]).toEqual([neighbours.length, true]);
    });

    // Only the build with assertions can refuse memory on request.
    if (name === "engine-verify") {
      test("without memory, slots leave a block that keeps its size", () => {
        session.call("FLUSHALL");
        setAll(["t", ...neighbours]);
        const before = engine.tableBytes(0);
        const limitChecks = entry(instance.build, "limitMemoryChecks");
        limitChecks(0);
        const deleted = session.call("DEL", ...neighbours);
        limitChecks(-1);
        expect([deleted, engine.tableBytes(0)]).toEqual([neighbours.length, before]);
        expect([session.call("GET", "t"), sound(instance)]).toEqual(["value", true]);
      });
    }
  });
}
