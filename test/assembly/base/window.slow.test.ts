/** An engine at the end of its addresses, whose free pages are scattered, still takes large values and saves. */
import { beforeAll, expect, test } from "bun:test";
import { LoadStatus, SnapshotForm, Yield } from "../../../assembly/abi.ts";
import { MaxMemoryPolicy, Setting } from "../../../assembly/settings.ts";
import { type Instance, Session, sound, startVerifyEngine } from "../../support/engine/harness.ts";
import { header, loadAll, NOW, takeSnapshotBytes } from "../../support/engine/rdb.ts";
import { entry, loadBuilds } from "../../support/engine/unit-module.ts";

beforeAll(() => loadBuilds(), 120_000);

const megabyte = 1 << 20;

async function start() {
  const instance = await startVerifyEngine();
  const { engine, build } = instance;
  entry(build, "limitMemory")(96 * 16);
  engine.setSetting(Setting.RdbCompression, 0);
  const session = new Session(instance, { nowMs: NOW });
  const limitBytes = entry(build, "memoryMax")() * (15 / 16);
  let nextId = 0;
  /** Writes values until one is refused. Returns their keys. */
  const fill = (sizeOf: (id: number) => number): string[] => {
    const keys: string[] = [];
    for (;;) {
      const key = `{${nextId % 64}}${nextId}`;
      if (session.call("SET", key, "v".repeat(sizeOf(nextId++))) !== "OK") return keys;
      keys.push(key);
    }
  };
  const scatter = (sizeOf: (id: number) => number): string[] => {
    const keys = fill(sizeOf);
    session.call("DEL", ...keys.filter((_, index) => index % 2 === 0));
    return keys.filter((_, index) => index % 2 === 1);
  };
  return { instance, engine, session, limitBytes, fill, scatter };
}

const mixed = (id: number) => 8192 + ((id * 7919) % 16_384);

/** Takes all free memory with objects that cannot move, except for gaps of `gapBytes` in between. */
function pinMemory({ build }: Instance, gapBytes: number): void {
  const gaps: number[] = [];
  while (entry(build, "canAllocate")(gapBytes + 20_000) === 1) {
    if (gapBytes > 0) gaps.push(entry(build, "alloc")(gapBytes));
    entry(build, "alloc")(20_000);
  }
  // The slack that `canAllocate` keeps.
  for (let left = 1.5 * megabyte; left > 0; left -= 20_480) entry(build, "alloc")(20_000);
  for (const gap of gaps) entry(build, "free")(gap);
}

/** Completes the running snapshot. `between` runs after each slice. */
function rest({ engine }: Instance, between?: () => void): Buffer {
  const parts: Buffer[] = [];
  for (let more = true; more;) {
    more = engine.snapshot.next(100_000);
    expect(engine.snapshot.failed).toBe(false);
    // The cron returns free pages to the system, which must not touch the waiting output.
    engine.purge(4, (memory, at, length) => memory.fill(0, at, at + length) !== undefined);
    parts.push(takeSnapshotBytes(engine));
    if (more) between?.();
  }
  engine.snapshot.end();
  return Buffer.concat(parts);
}

async function digestOfFile(file: Buffer): Promise<string> {
  const { engine } = await startVerifyEngine();
  expect(loadAll(engine, file)).toBe(LoadStatus.Done);
  return engine.debug.digest();
}

test("values of 300 KB fill the gaps that values of 8 to 24 KB have left", async () => {
  const { instance, engine, session, limitBytes, fill, scatter } = await start();
  const kept = scatter(mixed);
  fill(() => 300_000);
  expect(engine.usedMemory).toBeGreaterThan(limitBytes * 0.97);
  expect(session.call("EXISTS", ...kept)).toBe(kept.length);
  expect(sound(instance)).toBe(true);
  expect(engine.snapshot.begin(header, NOW)).toBe(true);
  expect(await digestOfFile(rest(instance))).toBe(engine.debug.digest());
});

test.each([
  ["values of 8 to 24 KB", mixed],
  ["values of 900 bytes", () => 900],
])("a cache that is full of %s makes room for large ones", async (_, sizeOf) => {
  const { instance, engine, limitBytes, fill } = await start();
  fill(sizeOf);
  const session = new Session(instance, { nowMs: NOW });
  engine.setSetting(Setting.MaxMemoryPolicy, MaxMemoryPolicy.AllKeysRandom);
  engine.setSetting(Setting.EvictionTenacity, 10);
  expect(session.call("SET", "huge", "h".repeat(7.5 * megabyte))).toBe("OK");
  const value = "l".repeat(300_000);
  for (let id = 0; id < 200; id++) expect(session.call("SET", `large${id}`, value)).toBe("OK");
  expect(engine.usedMemory).toBeGreaterThan(limitBytes * 0.9);
  expect(sound(instance)).toBe(true);
});

/** Adds values of every type, some of whose records are longer than any gap. */
function addSamples(session: Session): void {
  const long = "e".repeat(2 * megabyte);
  for (const command of [
    ["SET", "string", long.slice(0, 900_000)],
    ["SET", long, long],
    ["RPUSH", "list", long],
    ["HSET", "hash", "field", long],
    ["HSET", "small hash", "field", "value"],
    ["ZADD", "small sorted set", "1.5", "member"],
    ["SADD", "set", long],
    ["XADD", "stream", "1", "field", long],
    ["JSON.SET", "json", "$", `"${long.slice(0, 200_000)}"`],
    ["TS.ADD", "series", "1", "1"],
    ["BF.RESERVE", "bloom", "0.01", "100", "NONSCALING"],
  ]) {
    expect(session.call(...command)).not.toHaveProperty("error");
  }
}

test.each([0, 20_000])(
  "saving and rewriting need no free memory: gaps of %i bytes",
  async (gap) => {
    const { instance, engine, session } = await start();
    addSamples(session);
    const digest = engine.debug.digest();
    pinMemory(instance, gap);
    expect(engine.snapshot.begin(header, NOW)).toBe(true);
    expect(await digestOfFile(rest(instance))).toBe(digest);

    expect(engine.snapshot.begin(new Uint8Array(), NOW, SnapshotForm.Commands)).toBe(true);
    const replay = new Session(await startVerifyEngine(), { nowMs: NOW }).feed(rest(instance));
    expect(replay.engine.debug.digest()).toBe(digest);
    expect(sound(instance)).toBe(true);
  },
);

test.each(["SET", "DEL"])("%s waits for a snapshot that cannot copy its key", async (name) => {
  const { instance, engine, session } = await start();
  for (let id = 0; id < 20; id++) session.call("SET", `key${id}`, "v".repeat(900_000));
  const digest = engine.debug.digest();
  pinMemory(instance, 40_000);
  expect(engine.snapshot.begin(header, NOW)).toBe(true);
  session.call(name, "key7", "w");
  expect([session.parkedOn, engine.snapshot.holdsTooMuch]).toEqual([Yield.Paused, true]);
  const file = rest(instance, () => {
    expect(engine.snapshot.holdsTooMuch).toBe(false);
    if (session.parkedOn !== undefined) session.resume();
  });
  expect(session.replies()).toEqual([name === "SET" ? "OK" : 1]);
  expect(await digestOfFile(file)).toBe(digest);
});

test("a record that fits neither a gap nor the spare region fails the snapshot, and only that", async () => {
  const { instance, engine, session } = await start();
  session.call("HSET", "hash", "field", "e".repeat(7 * megabyte));
  session.call("SET", "string", "s".repeat(900_000));
  pinMemory(instance, 0);
  expect(engine.snapshot.begin(header, NOW)).toBe(true);
  while (engine.snapshot.next(100_000)) takeSnapshotBytes(engine);
  expect(engine.snapshot.failed).toBe(true);
  engine.snapshot.end();
  expect(session.call("MGET", "string", "string")).toEqual(Array(2).fill("s".repeat(900_000)));
  expect(sound(instance)).toBe(true);
});
