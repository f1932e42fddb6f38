/** Snapshots of a full node for a slow reader, with a clock and a disk that the tests control. */
import { beforeAll, expect, test } from "bun:test";
import { LoadStatus } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import { snapshotStallMsMax } from "../../../../src/base/limits.ts";
import { Snapshots } from "../../../../src/node/persistence/snapshots.ts";
import { shortDigestOf } from "../../../support/engine/digest.ts";
import { Session, startEngine } from "../../../support/engine/harness.ts";
import { header, loadAll, NOW } from "../../../support/engine/rdb.ts";
import { loadBuild, loadBuilds } from "../../../support/engine/unit-module.ts";

beforeAll(() => loadBuilds(), 120_000);

const budget = 64 << 20;
const value = "v".repeat(10_000);
/** Its slot is the first to be saved. */
const large = "{06S}";

class Disk {
  spare = budget;
  capacity = budget;
  isReadOnly = false;
  isReadable = true;
  written = 0;
  open = 0;
  warnings: string[] = [];
  log = { warning: (text: string) => this.warnings.push(text) };
  files = { createUnnamed: () => (this.isReadOnly ? "Read-only file system" : this.create()) };
  spareBytes = () => this.spare - this.written;

  private create() {
    const content = Buffer.allocUnsafe(budget);
    const close = () => this.open--;
    const read = (at: number, count: number) => {
      if (!this.isReadable) throw new Error("EIO");
      return content.subarray(at, at + count);
    };
    const write = (bytes: Uint8Array) => {
      if (this.written + bytes.length > this.capacity) return "No space left on device";
      content.set(bytes, file.length);
      file.length += bytes.length;
      this.written += bytes.length;
      return undefined;
    };
    const file = { length: 0, write, discard: close, reread: () => ({ read, close }) };
    this.open++;
    return file;
  }
}

class Reader {
  wanted = 100_000;
  parts: Uint8Array[] = [];
  outcomes: string[] = [];
  end = () => this.outcomes.push("complete");
  failed = (reason: string) => this.outcomes.push(reason);

  get ready() {
    return this.wanted > 0;
  }

  write(bytes: Uint8Array) {
    this.wanted -= bytes.length;
    this.parts.push(new Uint8Array(bytes));
  }
}

/** Fills a node, and starts a snapshot whose reader stops within the large value. */
async function start(faults: Partial<Disk> = {}) {
  const instance = startEngine(await loadBuild());
  const { engine } = instance;
  engine.setCeiling(budget * 0.8, budget);
  engine.setSetting(Setting.RdbCompression, 0);
  const session = new Session(instance);
  while (engine.usedMemory < budget * 0.3) session.call("RPUSH", large, value);
  for (let id = 0; engine.usedMemory < budget * 0.77; id++) session.call("SET", `{a}${id}`, value);
  const digest = shortDigestOf(engine);
  const disk = Object.assign(new Disk(), faults);
  const reader = new Reader();
  const turns: (() => void)[] = [];
  let timeMs = 0;
  const snapshots = new Snapshots({
    engine,
    disk,
    clock: { nowMs: () => NOW, monotonicMs: () => (timeMs += 0.1) },
    soon: (action) => turns.push(action),
    onSaved: () => {
      for (const reply of session.resume().replies()) expect(`${reply}`).toMatch(/^(OK|\d+)$/);
      if (session.parkedOn !== undefined) snapshots.prioritize();
    },
  });
  /** Lets the reader take some bytes, and runs turns until nothing is left to do. They are as long as on a slow box. */
  const read = (bytes: number) => {
    reader.wanted += bytes;
    snapshots.resume();
    snapshots.cron();
    while (turns.length > 0) {
      timeMs += snapshotStallMsMax / 4;
      turns.shift()();
      expect(engine.usedMemory).toBeLessThan(budget * 0.92);
    }
  };
  /** Returns whether the command completes although the reader takes nothing more. */
  const write = (...words: string[]) => {
    session.call(...words);
    if (session.parkedOn === undefined) return true;
    snapshots.prioritize();
    read(0);
    return session.parkedOn === undefined;
  };
  const writeMany = () => {
    for (let id = 0; id < 1600; id++) expect(write("SET", `{a}${id}`, `${id}${value}`)).toBe(true);
  };
  const expectComplete = (last = reader) => {
    while (snapshots.running) read(1 << 20);
    expect([last.outcomes, disk.open, session.parkedOn]).toEqual([["complete"], 0, undefined]);
    expect(loadAll(engine, Buffer.concat(last.parts))).toBe(LoadStatus.Done);
    if (last === reader) expect(shortDigestOf(engine)).toEqual(digest);
  };
  snapshots.start(header, reader);
  read(0);
  return { engine, session, snapshots, disk, reader, read, write, writeMany, expectComplete };
}

test("a slow reader and a few writes cause no disk writes", async () => {
  const { disk, write, expectComplete } = await start();
  write("SET", "{a}1", "new");
  expectComplete();
  expect(disk.written).toBe(0);
});

test("writes to other keys do not wait for the reader of a large value", async () => {
  const { writeMany, expectComplete } = await start();
  writeMany();
  expectComplete();
});

test("a write to a large value does not wait for the reader", async () => {
  const { write, read, writeMany, expectComplete } = await start();
  expect(write("RPUSH", large, "new")).toBe(true);
  read(1 << 20);
  writeMany();
  expectComplete();
});

test("flushed data is released early, and the next snapshot waits for the reader", async () => {
  const { engine, snapshots, writeMany, expectComplete } = await start();
  engine.flush(-1, false);
  writeMany();
  expect([engine.snapshot.totalKeys, snapshots.start(header, new Reader())]).toEqual([0, false]);
  snapshots.completeNow();
  expectComplete();
});

test("a snapshot to a slow disk completes, however long it holds the memory", async () => {
  const { engine, disk, reader, writeMany, expectComplete } = await start();
  engine.flush(-1, false);
  reader.wanted = budget;
  writeMany();
  expectComplete();
  expect(disk.written).toBe(0);
});

test.each([{ spare: 3 << 20 }, { capacity: 3 << 20 }, { capacity: 0 }, { isReadOnly: true }])(
  "without room on the disk, a snapshot completes at the reader's speed: %j",
  async (faults) => {
    const { disk, write, expectComplete } = await start(faults);
    expect(write("RPUSH", large, "new")).toBe(false);
    expectComplete();
    expect(disk.warnings).toHaveLength(1);
  },
);

test("a snapshot without any progress fails, and the write continues", async () => {
  const { session, disk, reader, write, read } = await start({ spare: 3 << 20 });
  write("RPUSH", large, "new");
  for (let turn = 0; turn < 4; turn++) read(0);
  expect([reader.outcomes, disk.open, session.parkedOn]).toEqual([["out of memory"], 0, undefined]);
});

test("a file that cannot be read fails the snapshot", async () => {
  const { disk, reader, write, read } = await start({ isReadable: false });
  write("RPUSH", large, "new");
  read(budget);
  expect([reader.outcomes, disk.open]).toEqual([[expect.stringContaining("EIO")], 0]);
});

test("an aborted snapshot leaves nothing to the next one", async () => {
  const { snapshots, disk, reader, write, expectComplete } = await start();
  write("RPUSH", large, "new");
  expect(disk.open).toBe(1);
  snapshots.abort();
  expect([reader.outcomes, disk.open]).toEqual([[], 0]);
  const next = Object.assign(new Reader(), { wanted: budget });
  snapshots.start(header, next);
  expectComplete(next);
});
