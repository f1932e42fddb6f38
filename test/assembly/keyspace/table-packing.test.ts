/** Small tables leave slabs that are mostly empty, and nothing that uses them notices. */
import { beforeAll, expect, test } from "bun:test";
import { Session, sound, startEngines, startVerifyEngine } from "../../support/engine/harness.ts";
import { batch, scanAll } from "../../support/engine/keyspace.ts";
import { entry, loadBuilds } from "../../support/engine/unit-module.ts";

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

const tags = Array.from({ length: 2000 }, (_, at) => `{${at}}`);

/** Gives each tag 13 keys and most of them 22, so that few tables stay at the size of two buckets. */
function fill(session: Session): string[] {
  const rounds = Array.from({ length: 22 }, (_, round) =>
    tags.filter((_, at) => round < 13 || at % 8 !== 0).map((tag) => `${tag}${round}`),
  );
  const keys = rounds.flat();
  batch(
    session,
    keys.map((key) => ["SET", key, key, "PX", "100000"]),
  );
  return keys;
}

test("packing frees slabs for other use, in steps, and keeps all keys", async () => {
  for (const instance of await startEngines()) {
    const { engine } = instance;
    const session = new Session(instance);
    session.call("SELECT", "3");
    const keys = fill(session);
    const used = engine.usedMemory;
    const memoryLeft = entry(instance.build, "memoryLeft");
    const left = memoryLeft();
    expect(scanAll(session, 5000, () => engine.resizeTables(16)).length).toBe(keys.length);
    expect(engine.resizeTables(1)).toBe(true);
    while (engine.resizeTables(64));
    expect(memoryLeft() - left).toBeGreaterThan(128 * 1024);
    expect(engine.usedMemory).toBe(used);
    expect(session.call("MGET", ...keys)).toEqual(keys);
    expect(sound(instance)).toBe(true);
    // No further pass begins without resizes.
    expect(engine.resizeTables(1)).toBe(false);
  }
});

test("databases can be swapped and flushed in the middle of a pass", async () => {
  const instance = await startVerifyEngine();
  const { engine } = instance;
  const session = new Session(instance);
  fill(session);
  for (const command of [
    ["SWAPDB", "0", "1"],
    ["FLUSHALL", "ASYNC"],
  ]) {
    expect(engine.resizeTables(30)).toBe(true);
    expect(session.call(...command)).toBe("OK");
  }
  while (engine.resizeTables(64)) engine.lazyFree(100);
  expect(sound(instance)).toBe(true);
});
