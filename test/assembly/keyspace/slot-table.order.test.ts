/** Inserts and deletes the keys of one slot in SCAN order, which is the order of their hashes. */
import { expect, test } from "bun:test";
import { Session, sound, startEngines } from "../../support/engine/harness.ts";
import { batch, scanAll } from "../../support/engine/keyspace.ts";
import { entry } from "../../support/engine/unit-module.ts";

async function start() {
  const instance = (await startEngines())[0]!;
  const session = new Session(instance);
  const each = (keys: readonly string[], name: string, ...rest: string[]) => {
    for (let at = 0; at < keys.length; at += 1000)
      batch(
        session,
        keys.slice(at, at + 1000).map((key) => [name, key, ...rest]),
      );
  };
  return { instance, session, each };
}

test("searches stay short while keys are deleted, and written back, in that order", async () => {
  const { instance, session, each } = await start();
  const detoursPerKey = () => {
    expect(sound(instance)).toBe(true);
    return Number(entry(instance.build, "countDetours")()) / Number(session.call("DBSIZE"));
  };
  each(
    Array.from({ length: 30_000 }, (_, at) => `{t}${at}`),
    "SET",
    "v",
  );
  const keys = scanAll(session, 1000, () => {});
  each(keys.slice(0, 26_000), "DEL");
  expect(detoursPerKey()).toBeLessThan(10);
  each(keys.slice(26_000), "DEL");
  each(keys.slice(0, 10_000), "SET", "v");
  expect(detoursPerKey()).toBeLessThan(10);
});

test("a walk misses no key of a home bucket that has thousands", async () => {
  const { instance, session, each } = await start();
  // These would be the first keys of SCAN in a slot with three million.
  const { memory, scratch } = instance.build;
  const hash = entry(instance.build, "hash32");
  const key = Buffer.from(memory.buffer, scratch, 7);
  key.write("{t}");
  const seed = (8n << 32n) | 1n;
  const keys: string[] = [];
  for (let number = 0; keys.length < 4400; number++) {
    key.writeUInt32LE(number, 3);
    if (Number(hash(scratch, 7, seed)) >>> 0 < 2 ** 32 / 700) keys.push(key.toString("latin1"));
  }
  each(keys, "SET", "v");
  const [, first] = session.call("SCAN", "0", "COUNT", "1") as [string, string[]];
  expect(first.length).toBeGreaterThan(1000);
  expect(scanAll(session, 10, () => {}).sort()).toEqual(keys.sort());
});
