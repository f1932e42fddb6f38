/** A slot's table stays usable while it changes its size. */

import { beforeAll, expect, test } from "bun:test";
import { type Instance, Session, sound, startEngines } from "../../support/engine/harness.ts";
import { batch, scanAll } from "../../support/engine/keyspace.ts";
import { loadBuilds } from "../../support/engine/unit-module.ts";
import { firstOf } from "../../support/run/effort.ts";

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

/** Fills one slot until its table is being moved to another size. Returns how many keys the slot has. */
function fillUntilMoving(session: Session, engine: Instance["engine"], from: number): number {
  let count = from;
  while (!engine.resizeTables(0))
    session.call("SET", `{t}${count++}`, "v", "PX", `${10_000 + count}`);
  return count;
}

test("a large table can be searched, scanned, expired and flushed while it is resized", async () => {
  for (const instance of firstOf(1, await startEngines())) {
    const { engine } = instance;
    const session = new Session(instance);
    session.call("PING");
    const before = engine.usedMemory;
    batch(
      session,
      Array.from({ length: 9_000 }, (_, at) => ["SET", `{t}${at}`, "v", "PX", `${10_000 + at}`]),
    );
    while (engine.resizeTables(64));
    for (const share of [0, 0.1, 0.5, 0.95]) {
      let count = fillUntilMoving(session, engine, session.call("DBSIZE") as number);
      const bucketCount = Math.floor(count / 10.5);
      engine.resizeTables(Math.floor(bucketCount * share));
      expect(engine.resizeTables(0)).toBe(true);
      expect(`${share}: ${sound(instance)}`).toEndWith("true");
      // Writes during the move, and a scan during the rest of the move.
      for (let at = 0; at < 20; at++) session.call("SET", `{t}${count++}`, "v", "PX", "5");
      const found = scanAll(session, 50, () => engine.resizeTables(2)).length;
      expect(found).toBe(count);
      while (engine.resizeTables(64));
      expect(`${share}, moved: ${sound(instance)}`).toEndWith("true");
      session.nowMs += 10;
      for (let slice = 0; slice < 150; slice++) engine.expireCycle(session.nowMs, 1000);
      expect(session.call("DBSIZE")).toBe(count - 20);
      session.nowMs -= 10;
    }
    // Removing keys moves the others to a smaller table.
    const count = session.call("DBSIZE") as number;
    let at = 0;
    while (!engine.resizeTables(0)) session.call("DEL", `{t}${at++}`);
    engine.resizeTables(50);
    expect(sound(instance)).toBe(true);
    const seen = new Map<string, number>();
    const left = count - at;
    for (let pick = 0; pick < left * 10; pick++) {
      const key = session.call("RANDOMKEY") as string;
      seen.set(key, (seen.get(key) ?? 0) + 1);
    }
    expect(seen.size).toBe(left);
    // Every key must be equally likely, wherever it is: the sum of squares of a Poisson distribution with a mean of
    // 10.
    const squares = [...seen.values()].reduce((sum, times) => sum + (times - 10) ** 2 / 10, 0);
    expect(Math.abs(squares / left - 1)).toBeLessThan(0.15);
    // Run the active expiry in steps, each followed by a step of the move.
    session.nowMs += 1_000_000;
    while ((session.call("DBSIZE") as number) > left / 2) engine.expireCycle(session.nowMs, 20);
    if (engine.resizeTables(1)) expect(sound(instance)).toBe(true);
    while (session.call("DBSIZE") !== 0) {
      engine.expireCycle(session.nowMs, 20);
      engine.resizeTables(1);
    }
    session.call("PING");
    expect(engine.usedMemory).toBe(before);
    expect(sound(instance)).toBe(true);
  }
});

test("a database can be flushed while its tables are resized", async () => {
  for (const instance of firstOf(1, await startEngines())) {
    const { engine } = instance;
    const session = new Session(instance);
    // The buffer of key events is allocated with the first event.
    session.call("FLUSHALL");
    session.call("PING");
    const before = engine.usedMemory;
    for (const share of [0, 200, 700]) {
      const count = fillUntilMoving(session, engine, 0);
      engine.resizeTables(share);
      session.call("FLUSHALL", "ASYNC");
      let left = count;
      while (left > 0) {
        left = engine.lazyFree(100);
        engine.resizeTables(1);
      }
      fillUntilMoving(session, engine, 0);
      session.call("FLUSHALL", "SYNC");
      expect(engine.resizeTables(0)).toBe(false);
      session.call("PING");
      expect(engine.usedMemory).toBe(before);
    }
    expect(sound(instance)).toBe(true);
  }
});
