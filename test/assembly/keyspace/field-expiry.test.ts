/** The cycle that deletes expired fields of hashes. */
import { describe, expect, test } from "bun:test";
import { Notify } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { builds, open } from "../../support/engine/expiring-fields.ts";
import { sound } from "../../support/engine/harness.ts";

for (const { name, start } of builds) {
  describe(`expiry of fields (${name})`, () => {
    test("several fields that expire together cause one event", async () => {
      const session = open(await start());
      session.engine.setSetting(
        Setting.NotifyEvents,
        Notify.Hash | Notify.Generic | Notify.Keyevent,
      );
      const events = (look: () => void): string[] => {
        session.call("FLUSHALL");
        session.call("HSET", "h", "a", "1", "b", "2", "c", "3");
        session.call("HPEXPIRE", "h", "5", "FIELDS", "2", "a", "b");
        session.nowMs += 10;
        session.take();
        session.events.length = 0;
        look();
        session.take();
        return session.events.slice();
      };
      expect(events(() => session.call("HMGET", "h", "a", "b", "c"))).toEqual(["hexpired 0:h"]);
      const twice = events(() => {
        session.call("HGET", "h", "a");
        session.call("HGET", "h", "b");
      });
      expect(twice).toEqual(["hexpired 0:h", "hexpired 0:h"]);
      const cycle = events(() => session.engine.expireCycle(session.nowMs, 1000));
      expect(cycle).toEqual(["hexpired 0:h"]);
      const last = events(() => {
        session.call("HDEL", "h", "c");
        session.call("HMGET", "h", "a", "b");
      });
      expect(last).toEqual(["hdel 0:h", "hexpired 0:h", "del 0:h"]);
      session.engine.setSetting(Setting.NotifyEvents, 0);
    });

    test("the expiry cycle checks a slot with very many keys in steps, also while its table is resized", async () => {
      const instance = await start();
      const session = open(instance);
      const { engine } = instance;
      const hashCount = 40;
      for (let at = 0; at < 12_000; at++) {
        session.call("SET", `{t}${at}`, "v");
        if (at % 300 !== 0) continue;
        session.call("HSET", `{t}h${at}`, "soon", "1", "later", "2", "stays", "3");
        session.call("HPEXPIRE", `{t}h${at}`, "100", "FIELDS", "1", "soon");
        session.call("HPEXPIRE", `{t}h${at}`, "60000", "FIELDS", "1", "later");
      }
      let added = 0;
      const expire = (): number => {
        let removed = 0;
        let calls = 0;
        for (; calls < 3_000 && removed < hashCount; calls++) {
          removed += engine.expireCycle(session.nowMs, 16);
          // The table grows during the walk.
          if (calls % 3 === 0) session.call("SET", `{t}new${added++}`, "v");
        }
        // A slice looks at only a few of the thousand buckets.
        expect(calls).toBeGreaterThan(40);
        return removed;
      };
      session.nowMs += 5_000;
      expect(expire()).toBe(hashCount);
      for (let slice = 0; slice < 200; slice++)
        expect(engine.expireCycle(session.nowMs, 16)).toBe(0);
      session.call("HPEXPIRE", "{t}h0", "20000", "FIELDS", "1", "stays");
      session.nowMs += 30_000;
      for (let slice = 0; slice < 200; slice++) engine.expireCycle(session.nowMs, 16);
      expect(session.call("HLEN", "{t}h0")).toBe(1);
      session.nowMs += 60_000;
      expect(expire()).toBe(hashCount);
      expect(session.call("EXISTS", "{t}h0")).toBe(0);
      expect(session.call("HLEN", "{t}h300")).toBe(1);
      expect(sound(instance)).toBe(true);
    });

    test("the expiry cycle has a limited budget and reaches all fields", async () => {
      const instance = await start();
      const session = open(instance, 0);
      const names = Array.from({ length: 5000 }, (_, at) => `f${at}`);
      session.call("HSET", "h", ...names.flatMap((name) => [name, "v"]));
      session.call("HPEXPIRE", "h", 10, "FIELDS", 4000, ...names.slice(0, 4000));
      session.call("HPEXPIRE", "h", 100_000, "FIELDS", 500, ...names.slice(4000, 4500));
      session.nowMs += 1000;
      let rounds = 0;
      while (session.call("HLEN", "h") !== 1000 && rounds < 1000) {
        const before = session.call("HLEN", "h") as number;
        instance.engine.expireCycle(session.nowMs, 100);
        expect(before - (session.call("HLEN", "h") as number)).toBeLessThan(200);
        rounds++;
      }
      expect(rounds).toBeGreaterThan(30);
      expect(rounds).toBeLessThan(200);
      session.nowMs += 200_000;
      for (let round = 0; round < 200; round++) instance.engine.expireCycle(session.nowMs, 100);
      expect(session.call("HLEN", "h")).toBe(500);
      expect(sound(instance)).toBe(true);
    });
  });
}
