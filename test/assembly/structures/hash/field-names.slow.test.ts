/** Field names that small hashes share: they must only change the use of memory, never a reply. */

import { describe, expect, test } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import {
  encode,
  type Instance,
  Session,
  sound,
  startEngines,
} from "../../../support/engine/harness.ts";
import { signed } from "../../../support/engine/payload.ts";
import { bytes, listpack, text } from "../../../support/engine/rdb-file.ts";
import { entry } from "../../../support/engine/unit-module.ts";
import { orSoak } from "../../../support/run/effort.ts";
import { seeded } from "../../../support/run/seed.ts";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import { startServer } from "../../../support/servers/server.ts";

type Random = () => number;

function started(instance: Instance): Session {
  instance.engine.setSetting(Setting.HashMaxListpackEntries, 24);
  instance.engine.setSetting(Setting.HashMaxListpackValue, 70);
  instance.engine.setSetting(Setting.RdbCompression, 1);
  return new Session(instance, { nowMs: Date.now() });
}

/** Returns how many fields of hashes refer to a name. */
const uses = (instance: Instance): number => entry(instance.build, "countNameUses")();
const used = (instance: Instance): number => entry(instance.build, "usedMemory")() >>> 0;

/** Short and long names, numbers, the longest text that may be a name, and one that is longer. */
const names = Array.from({ length: 30 }, (_, index) => {
  if (index % 6 === 0) return String(index * 12_345);
  if (index % 7 === 0) return "f".repeat(index < 15 ? 63 : 64).slice(2) + String(index + 10);
  if (index === 1) return "f";
  return index % 5 === 0 ? `f${index % 10}` : `field:${index}`;
});

function command(random: Random, expiring: boolean): string[] {
  const key = (): string => `h${random() % 12}`;
  const field = (): string => names[random() % names.length] as string;
  const value = (): string => (random() % 3 === 0 ? String(random()) : `v${random() % 1000}`);
  const roll = random() % 32;
  if (roll < 12) return ["HSET", key(), field(), value(), field(), value(), field(), value()];
  if (roll < 18) return ["HDEL", key(), field(), field()];
  if (roll === 18) return ["HSETNX", key(), field(), value()];
  if (roll === 19) return ["HINCRBY", key(), `counter${random() % 3}`, "7"];
  if (roll === 20) return ["COPY", key(), key(), "REPLACE"];
  if (roll === 21) return ["RENAME", key(), key()];
  if (roll === 22) return ["DEL", key()];
  if (roll === 23) return ["HSET", key(), `once${random()}`, "x"];
  if (roll < 26) return ["HGET", key(), field()];
  if (roll === 26) return ["HMGET", key(), field(), field(), field()];
  if (roll === 27) return ["HSTRLEN", key(), field()];
  if (roll === 28 && expiring) return ["HPEXPIRE", key(), "5", "FIELDS", "1", field()];
  if (roll === 29 && expiring) return ["HEXPIRE", key(), "1000", "FIELDS", "1", field()];
  return roll === 30 ? ["DUMP", key()] : ["HEXISTS", key(), field()];
}

for (const instance of await startEngines()) {
  describe(`shared field names (${instance.name})`, () => {
    test("a hash that resembles the one before is loaded and checked like any other", () => {
      const session = started(instance);
      const usual = listpack("name", "Ada", "nama", 7, "city", "London");
      const restore = (key: string, body: Uint8Array): unknown[] => {
        session.call("DEL", key);
        const reply = session.call("RESTORE", key, "0", signed(bytes(16, text(body))));
        return [String(reply), session.call("HGETALL", key)];
      };
      const changed = [...usual].flatMap((byte, at) =>
        [1, 4, 0x40, 0x80].map((bit) => usual.with(at, byte ^ bit)),
      );
      const alone = changed.map((body) => {
        restore("other", listpack("a", "b"));
        return restore("changed", body);
      });
      const afterSimilar = changed.map((body) => {
        restore("other", usual);
        return restore("changed", body);
      });
      expect(afterSimilar).toEqual(alone);
      const whole = restore("changed", usual);
      expect(uses(instance)).toBe(6);
      session.call("FLUSHALL");
      expect(restore("changed", usual)).toEqual(whole);
      session.call("FLUSHALL");
      expect(uses(instance)).toBe(0);
      session.free();
    });

    test("hashes with the same fields share their names", () => {
      const session = started(instance);
      const fields = Array.from({ length: 10 }, (_, index) => `e00000000${index}`);
      const before = used(instance);
      const fill = (from: number): void => {
        for (let i = from; i < from + 2000; i++) {
          session.call("HSET", `h${i}`, ...fields.flatMap((field) => [field, `v${1e8 + i}`]));
        }
      };
      fill(10_000);
      expect(uses(instance)).toBeGreaterThan(19_900);
      const table = 65_536;
      fill(20_000);
      const half = used(instance);
      fill(30_000);
      // An entry, and a listpack in which the texts of the names would take 120 bytes.
      expect((used(instance) - half) / 2000).toBeLessThan(200 + 64);
      expect(session.call("HGETALL", "h11111")).toEqual(fields.flatMap((f) => [f, "v100011111"]));
      expect(sound(instance)).toBe(true);
      session.call("FLUSHALL");
      expect(uses(instance)).toBe(0);
      expect(used(instance) - before).toBeLessThan(table);
      session.free();
    });

    test("all fields of wide hashes become names", () => {
      const session = started(instance);
      instance.engine.setSetting(Setting.HashMaxListpackEntries, 128);
      let wholeCount = 0;
      for (let kind = 0; kind < 10; kind++) {
        const pairs = Array.from({ length: 128 }, (_, at) => [`wide:${kind}:${at}`, "v"]).flat();
        for (let copy = 0; copy < 9; copy++) session.call("HSET", `wide${copy}`, ...pairs);
        const before = uses(instance);
        session.call("HSET", "last", ...pairs);
        if (uses(instance) - before === 128) wholeCount++;
        session.call("FLUSHALL");
        while (entry(instance.build, "lazyFree")(1000) > 0);
      }
      // Five fields may still fall into one bucket, but that is rare.
      expect(wholeCount).toBeGreaterThan(7);
    });

    test("a name takes two bytes, and four when there are thousands", () => {
      const session = started(instance);
      const growth = (prefix: string): number => {
        const fields = [..."abcdefghijklmnop"].flatMap((letter) => [prefix + letter, "1"]);
        // In one slot, so that the table of keys grows little.
        for (let i = 0; i < 9; i++) session.call("HSET", `{t}${prefix}${i}`, ...fields);
        const before = used(instance);
        session.call("HSET", `{t}${prefix}9`, ...fields);
        const bytes = used(instance) - before;
        expect(session.call("HGETALL", `{t}${prefix}9`)).toEqual(fields);
        expect(fields).toContain(session.call("HRANDFIELD", `{t}${prefix}9`) as string);
        return bytes;
      };
      const low = growth("x");
      for (let i = 0; i < 2400 * 4; i++) session.call("HSET", `h${i}`, `name${i >> 2}`, "1");
      expect(growth("y") - low).toBe(16 * 2);
      expect(sound(instance)).toBe(true);
      session.call("FLUSHALL");
      session.free();
    });

    test("names that occur once are not shared", () => {
      const session = started(instance);
      for (let i = 0; i < 20_000; i++) session.call("HSET", `h${i % 50}`, `once${i}`, "x");
      expect(uses(instance)).toBeLessThan(20);
      session.call("FLUSHALL");
      session.free();
    });

    test("the use count is correct after every change", () => {
      const session = started(instance);
      const seed = 0x7a3e;
      const random = seeded(seed);
      for (let step = 0; step < 12_000; step++) {
        session.feed(encode(command(random, true)));
        session.nowMs++;
        if (step % 500 === 0 && !sound(instance)) throw new Error(`seed ${seed}, step ${step}`);
      }
      session.raw();
      for (let i = 0; i < 12; i++) {
        const payload = session.call("DUMP", `h${i}`);
        if (typeof payload !== "string") continue;
        const bytes = Buffer.from(payload, "latin1");
        expect(session.call("RESTORE", `r${i}`, "0", bytes)).toBe("OK");
        // RESTORE drops expired fields, and the fields of a table may be in another order.
        if (session.call("OBJECT", "ENCODING", `h${i}`) === "listpack") {
          expect(session.call("DUMP", `r${i}`)).toBe(payload);
        }
      }
      expect(sound(instance)).toBe(true);
      expect(uses(instance)).toBeGreaterThan(20);
      session.call("FLUSHALL");
      expect(uses(instance)).toBe(0);
      expect(entry(instance.build, "checkMemory")()).toBe(1);
      session.free();
    });

    test("when all name numbers are used, further names are stored as text", () => {
      const session = started(instance);
      const batch = (from: number, round: number): Buffer =>
        Buffer.concat(
          Array.from({ length: 1000 }, (_, at) =>
            encode(["HSET", `h${(from + at) % 4000}:${round}`, `name:${from + at}`, "x"]),
          ),
        );
      for (let from = 0; from < 70_000; from += 1000) {
        for (let round = 0; round < 5; round++) session.feed(batch(from, round));
        session.output = [];
      }
      session.journal = [];
      expect(uses(instance)).toBeGreaterThan(65_535);
      expect(session.call("HGET", "h1:4", "name:68001")).toBe("x");
      expect(session.call("HGET", "h1:0", "name:1")).toBe("x");
      expect(sound(instance)).toBe(true);
      session.call("FLUSHALL");
      expect(uses(instance)).toBe(0);
      session.free();
    });
  });
}

describeWithRedis("shared field names compared with redis-server", () => {
  test("replies and payloads", async () => {
    const server = await startServer({ real: true });
    const client = await server.connect({ binary: true });
    const seed = 0x11ad;
    const random = seeded(seed);
    try {
      await client.call("CONFIG", "SET", "hash-max-listpack-entries", "24");
      await client.call("CONFIG", "SET", "hash-max-listpack-value", "70");
      const sessions = (await startEngines()).map((instance) => started(instance));
      for (let step = 0; step < orSoak(2000, 6000); step++) {
        const argv = command(random, false);
        const isTable =
          argv[0] === "DUMP" &&
          (await client.rawCall("OBJECT", "ENCODING", argv[1] as string)).includes("hashtable");
        const real = await client.rawCall(...argv);
        for (const session of sessions) {
          session.feed(encode(argv));
          const raw = session.raw();
          // The order of a table's fields is not defined.
          if (isTable) continue;
          const where = `${session.instance.name}, seed ${seed}, step ${step}`;
          expect(raw, `${where}: ${argv.join(" ")}`).toBe(real);
        }
      }
      for (const { instance } of sessions) expect(uses(instance)).toBeGreaterThan(20);
    } finally {
      client.close();
      await server.stop();
    }
  }, 120_000);
});
