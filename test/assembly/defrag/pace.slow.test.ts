/** Data within the ceiling keeps the engine's resident memory within the budget, whatever sizes it had before. */

import { beforeAll, expect, test } from "bun:test";
import { ClientFlag, LoadStatus } from "../../../assembly/abi.ts";
import { Gate, MaxMemoryPolicy, Setting } from "../../../assembly/settings.ts";
import { shortDigestOf } from "../../support/engine/digest.ts";
import { Session, sound, startEngine } from "../../support/engine/harness.ts";
import { header, loadAll, NOW, snapshotOf } from "../../support/engine/rdb.ts";
import { entry, loadBuild, loadBuilds } from "../../support/engine/unit-module.ts";

beforeAll(() => loadBuilds(), 120_000);

const budget = 48 << 20;
const ceiling = budget * 0.8;
const sizes = [6000, 20_000, 50_000, 12_000, 700_000];
const request = Buffer.alloc(budget / 3, "v");

async function start(flags?: ClientFlag, pageBytes = 4096) {
  const instance = startEngine(await loadBuild(), 16, 1, pageBytes);
  const { engine, build } = instance;
  engine.setCeiling(ceiling, budget);
  const session = new Session(instance, { flags });
  let keys: string[] = [];
  let nextId = 0;
  const set = (size: number) => {
    keys.push(`{${nextId % 64}}${nextId++}`);
    const key = keys.at(-1);
    const head = `*3\r\n$3\r\nSET\r\n$${key.length}\r\n${key}\r\n$${size}\r\n`;
    request.write(head);
    request.write("\r\n", head.length + size);
    session.feed(request.subarray(0, head.length + size + 2));
    return session.replies()[0] ?? "OK";
  };
  const fill = (size: number) => {
    while (engine.usedMemory + 2 * size < ceiling) expect(set(size)).toBe("OK");
  };
  const deleteHalf = () => {
    const deleted = keys.filter((_, index) => index % 2 === 0);
    keys = keys.filter((_, index) => index % 2 === 1);
    session.call("DEL", ...deleted);
    expect(engine.keyCount(0)).toBe(keys.length);
  };
  /** Counts the pages with a value's bytes. Releasing a page zeroes it. */
  const residentBytes = () => {
    const { bytes } = engine.memory;
    let pages = 0;
    for (let at = 512; at < bytes.length; at += 4096) if (bytes[at] !== 0) pages++;
    return pages * 4096;
  };
  const slackBytes = entry(build, "slabSlackBytes");
  return { instance, engine, session, set, fill, deleteHalf, residentBytes, slackBytes };
}

test.each([
  ["a primary", undefined, Setting.Replica, 0, 4096],
  ["a replica", ClientFlag.Primary, Setting.Replica, 1, 4096],
  ["a replica with pages of 16 KiB", ClientFlag.Primary, Setting.Replica, 1, 16_384],
  ["a replay", ClientFlag.Internal, Setting.Gates, Gate.Loading, 4096],
])(
  "%s fills the gaps of deleted values with other sizes",
  async (_, flags, setting, value, page) => {
    const { instance, engine, fill, deleteHalf, residentBytes } = await start(flags, page);
    engine.setSetting(setting, value);
    for (const size of sizes) {
      fill(size);
      expect(residentBytes()).toBeLessThan(budget);
      deleteHalf();
    }
    expect(sound(instance)).toBe(true);
  },
);

test("a cache refuses no write, and stays full", async () => {
  const { engine, set } = await start();
  engine.setSetting(Setting.MaxMemoryPolicy, MaxMemoryPolicy.AllKeysRandom);
  engine.setSetting(Setting.EvictionTenacity, 10);
  for (const size of sizes) {
    for (let bytes = 0; bytes < ceiling; bytes += size) expect(set(size)).toBe("OK");
    expect(engine.usedMemory).toBeGreaterThan(ceiling * 0.95);
  }
});

test("other clients run while a write waits for defragmentation", async () => {
  const { instance, session, set, fill, deleteHalf, slackBytes } = await start();
  fill(3000);
  deleteHalf();
  const before = slackBytes();
  session.stopsAtSlices = true;
  while (session.parkedOn === undefined) expect(set(100_000)).toBe("OK");
  expect(slackBytes()).toBeGreaterThan(before * 0.9);
  const reader = new Session(instance);
  expect([reader.call("STRLEN", "{1}1"), reader.slices]).toEqual([3000, 0]);
  session.stopsAtSlices = false;
  expect(session.resume().replies()).toEqual(["OK"]);
});

test("one large value gets the memory of many deleted ones", async () => {
  const { set, fill, deleteHalf } = await start();
  fill(6000);
  deleteHalf();
  expect(set(budget / 4)).toBe("OK");
});

test("the work in the background ends, even if the objects cannot be moved", async () => {
  const { instance, engine, fill, deleteHalf, slackBytes } = await start();
  const pinned = Array.from({ length: 4000 }, () => entry(instance.build, "alloc")(2048));
  fill(6000);
  deleteHalf();
  for (let at = 0; at < pinned.length; at += 2) entry(instance.build, "free")(pinned[at]);
  let steps = 0;
  while (steps < 1000 && engine.recoverMemory()) steps++;
  expect(steps).toBeLessThan(1000);
  expect(slackBytes()).toBeLessThan(budget / 8);
});

test.each([0, 1])("new data replaces lazily flushed data (replica: %d)", async (isReplica) => {
  const { engine, set, fill, residentBytes } = await start(
    isReplica ? ClientFlag.Primary : undefined,
  );
  engine.setSetting(Setting.Replica, isReplica);
  engine.setSetting(Setting.EvictionTenacity, 10);
  fill(6000);
  engine.flush(-1, true);
  for (let at = 0; at < 300; at++) expect(set(100_000)).toBe("OK");
  expect(residentBytes()).toBeLessThan(budget);
});

test("flushed data that a snapshot keeps makes no write fail", async () => {
  const { engine, session, set, fill } = await start();
  fill(20_000);
  engine.snapshot.begin(header, NOW);
  engine.flush(-1, false);
  while (session.parkedOn === undefined) expect(set(100_000)).toBe("OK");
  expect(engine.snapshot.holdsTooMuch).toBe(true);
  engine.snapshot.end();
  expect(session.resume().replies()).toEqual(["OK"]);
});

test("a file with one large value is never held beside the old data", async () => {
  const { engine, session, residentBytes } = await start(ClientFlag.Primary);
  engine.setSetting(Setting.Replica, 1);
  while (engine.usedMemory < ceiling) session.call("RPUSH", "key", "v".repeat(20_000));
  const file = snapshotOf(engine, 1 << 19);
  for (const mode of [{ check: true }, { aside: true }]) {
    engine.rdbReader.begin(NOW, mode);
    let status = LoadStatus.More;
    for (let at = 0; status === LoadStatus.More; at += 65_536) {
      status = engine.rdbReader.push(file.subarray(at, at + 65_536));
    }
    engine.rdbReader.end();
    expect(status).toBe(LoadStatus.OutOfMemory);
  }
  expect(loadAll(engine, file)).toBe(LoadStatus.Done);
  expect(residentBytes()).toBeLessThan(budget);
});

test("a long string is not held twice when it is loaded, or moves in order to grow", async () => {
  const { engine, session, set, residentBytes } = await start(ClientFlag.Primary);
  engine.setSetting(Setting.Replica, 1);
  engine.setSetting(Setting.RdbChecksum, 1);
  for (let count = 0; count < 17; count++) {
    session.call("APPEND", "key", "v".repeat(2_000_000));
    expect(residentBytes()).toBeLessThan(budget);
    set(100_000);
  }
  const before = shortDigestOf(engine);
  expect(loadAll(engine, snapshotOf(engine, 1 << 19))).toBe(LoadStatus.Done);
  expect(residentBytes()).toBeLessThan(budget);
  expect(shortDigestOf(engine)).toBe(before);
});
