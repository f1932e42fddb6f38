/** When the engine's memory is full, it behaves as with `maxmemory`: memory for replies and input remains available. */

import { beforeAll, expect, test } from "bun:test";
import { Stat } from "../../../assembly/abi.ts";
import { MaxMemoryPolicy, Setting } from "../../../assembly/settings.ts";
import {
  type Instance,
  type Reply,
  Session,
  sound,
  startEngines,
} from "../../support/engine/harness.ts";
import { entry, loadBuilds } from "../../support/engine/unit-module.ts";
import { firstOf } from "../../support/run/effort.ts";

beforeAll(async () => {
  await loadBuilds();
}, 120_000);

const oom = { error: "OOM command not allowed when used memory > 'maxmemory'." };

/** Limits the engine to `pages` of 64 KiB. */
function limit(instance: Instance, pages: number): void {
  entry(instance.build, "limitMemory")(pages);
}

/** Sets up to `count` keys, until one is refused. Returns how many there are. */
function fill(session: Session, count: number, value: string): number {
  let reply: Reply | undefined;
  for (let at = 0; at < count; at++) {
    reply = session.call("SET", `k${at}`, value);
    if (reply !== "OK") {
      expect(reply).toEqual(oom);
      return at;
    }
  }
  return count;
}

test("when memory is full, all values can be read, commands get replies, and DEL frees memory", async () => {
  for (const instance of firstOf(1, await startEngines())) {
    // With this limit, the memory reserved for input is large enough for one of the larger values.
    limit(instance, 4096);
    const session = new Session(instance);
    const value = "v".repeat(1_000_000);
    const count = fill(session, 400, value);
    expect(count).toBeGreaterThan(180);
    expect(count).toBeLessThan(240);
    for (let at = 0; at < count; at++) {
      expect(String(session.call("GET", `k${at}`)).length).toBe(value.length);
    }
    // Large input is read and answered; the connection stays open.
    expect(session.call("SET", "more", "w".repeat(5_000_000))).toEqual(oom);
    // More than is free: replies have a place of their own.
    const keys = Array.from({ length: 14 }, (_, at) => `k${at}`);
    expect(String(session.call("MGET", ...keys)).length).toBeGreaterThan(14_000_000);
    for (let at = 0; at < 10; at++) expect(session.call("DEL", `k${at}`)).toBe(1);
    expect(session.call("SET", "more", "w".repeat(5_000_000))).toBe("OK");
    expect(sound(instance)).toBe(true);
  }
});

test("eviction works when memory is full, whatever the sizes of earlier values", async () => {
  for (const instance of firstOf(1, await startEngines())) {
    const { engine } = instance;
    limit(instance, 2048);
    engine.setSetting(Setting.MaxMemoryPolicy, MaxMemoryPolicy.AllKeysRandom);
    engine.setSetting(Setting.EvictionTenacity, 10);
    const session = new Session(instance);
    for (const [size, count] of [
      [1_000_000, 150],
      [3_000, 50_000],
      [20_000, 6_000],
    ] as const) {
      expect(fill(session, count, "v".repeat(size))).toBe(count);
      expect(session.call("GET", `k${count - 1}`)).toBe("v".repeat(size));
      // Fragmentation uses some memory, but most of it holds values.
      expect(engine.usedMemory).toBeGreaterThan(50_000_000);
    }
    expect(engine.counters.stat(Stat.EvictedKeys)).toBeGreaterThan(1_000);
    expect(sound(instance)).toBe(true);
  }
});

test("listing a slot's keys without enough memory is an error", async () => {
  for (const instance of await startEngines()) {
    const { engine } = instance;
    const session = new Session(instance);
    for (let at = 0; at < 2_000; at++) session.call("SET", `{t}${"k".repeat(10_000)}${at}`, "v");
    const slot = engine.slots.ofKey(Buffer.from("{t}"));
    entry(instance.build, "limitMemory")(engine.counters.stat(Stat.MemoryPages));
    while (entry(instance.build, "canAllocate")(4 << 20) === 1) {
      entry(instance.build, "alloc")(1 << 20);
    }
    expect(engine.slots.keys(slot, 2_000)).toBeUndefined();
    expect(engine.slots.keys(slot, 10)?.length).toBe(10);
    expect(session.call("DBSIZE")).toBe(2_000);
    expect(sound(instance)).toBe(true);
  }
});

test.each([
  ["HRANDFIELD", (member: string) => ["HSET", "k", member, "1"]],
  ["SRANDMEMBER", (member: string) => ["SADD", "k", member]],
  ["ZRANDMEMBER", (member: string) => ["ZADD", "k", "1", member]],
])("%s stops drawing when its reply does not fit into memory", async (name, add) => {
  // The next random members show how many were drawn.
  const drawnAfter = async (count: string): Promise<unknown[]> =>
    (await startEngines()).map((instance) => {
      limit(instance, 1024);
      const session = new Session(instance);
      for (const letter of "abcd") session.call(...add(letter.repeat(10_000)));
      expect(session.call(name, "k", count)).toEqual(oom);
      return (session.call(name, "k", "-20") as string[]).map((member) => member[0]);
    });
  expect(await drawnAfter("-200000")).toEqual(await drawnAfter("-100000"));
});

test("a key that does not fit into memory still has its slot", async () => {
  for (const instance of await startEngines()) {
    limit(instance, 256);
    expect(instance.engine.slots.ofKey(Buffer.from("{foo}".padEnd(20_000_000)))).toBe(12_182);
  }
});
