import { beforeAll, expect, test } from "bun:test";
import * as fc from "fast-check";
import {
  type Build,
  entry,
  loadBuilds,
  put,
  wideEntry,
} from "../../../support/engine/unit-module.ts";
import { orSoak } from "../../../support/run/effort.ts";
import { forAll, int64, stepsOf } from "../../../support/run/property.ts";
import { seeded } from "../../../support/run/seed.ts";

/** The hash table of members alone: compared with a JS Map, with invariant checks, and with scans while it changes. */

const SEED = 0x1f2e3d4c5b6a7988n;
const KEY_OFFSET = 8;
let builds: Build[];

beforeAll(async () => {
  builds = await loadBuilds();
  for (const build of builds) {
    entry(build, "init")(Number(SEED & 0xffffffffn), Number(SEED >> 32n), 1);
  }
}, 120_000);

/** A table in one build. Its records are {u32 key length, u32 value, key}. */
class Table {
  private readonly call: (name: string, ...args: (number | bigint)[]) => number;
  private readonly wide: (name: string) => bigint;
  readonly dict: number;
  private readonly cells: number;
  private readonly text: number;

  constructor(build: Build) {
    this.call = (name, ...args) => entry(build, name)(...args) >>> 0;
    this.wide = (name) => wideEntry(build, name)();
    this.build = build;
    this.dict = this.call("dictNew", KEY_OFFSET);
    this.cells = this.call("alloc", 4 * 4096);
    this.text = this.call("alloc", 4096);
  }

  readonly build: Build;

  private get view(): DataView {
    return new DataView(this.build.memory.buffer);
  }

  find(key: string): number {
    return this.call("dictFind", this.dict, this.text, put(this.build, this.text, key));
  }

  value(record: number): number {
    return this.view.getUint32(record + 4, true);
  }

  key(record: number): string {
    const length = this.view.getUint32(record, true);
    return Buffer.from(this.build.memory.buffer, record + KEY_OFFSET, length).toString();
  }

  private record(key: string, value: number): number {
    const record = this.call("alloc", KEY_OFFSET + Buffer.byteLength(key));
    this.view.setUint32(record, Buffer.byteLength(key), true);
    this.view.setUint32(record + 4, value, true);
    put(this.build, record + KEY_OFFSET, key);
    return record;
  }

  set(key: string, value: number): void {
    const known = this.find(key);
    const record = this.record(key, value);
    if (known === 0) this.call("dictInsertSearched", this.dict, record);
    else {
      this.call("dictReplaceFound", this.dict, record);
      this.call("free", known);
    }
  }

  delete(key: string): boolean {
    if (this.find(key) === 0) return false;
    this.call("free", this.call("dictRemoveFound", this.dict));
    return true;
  }

  get count(): number {
    return this.call("dictCount", this.dict);
  }

  get bytes(): number {
    return this.call("dictBytes", this.dict);
  }

  sound(): boolean {
    return this.call("checkDict", this.dict) === 1 && this.call("checkMemory") === 1;
  }

  *walk(): Generator<number> {
    let at = 0n;
    for (;;) {
      const record = this.call("dictNext", this.dict, at);
      if (record === 0) return;
      at = this.wide("dictAt");
      yield record;
    }
  }

  scan(cursor: bigint): { keys: string[]; next: bigint } {
    const count = this.call("dictScan", this.dict, cursor, this.cells);
    const view = this.view;
    const keys = Array.from({ length: count }, (_, index) =>
      this.key(view.getUint32(this.cells + index * 4, true)),
    );
    return { keys, next: this.wide("dictCursor") };
  }

  random(random: bigint): string {
    return this.key(this.call("dictRandom", this.dict, random));
  }

  removeRandom(random: bigint): string {
    const key = this.random(random);
    this.call("free", this.call("dictRemoveFound", this.dict));
    return key;
  }

  take(): number {
    return this.call("dictTakeAny", this.dict);
  }

  free(): void {
    this.call("dictFree", this.dict);
    this.call("free", this.cells);
    this.call("free", this.text);
  }
}

function keyOf(number: number): string {
  return number % 5 === 0 ? `${number}` : `member:${"x".repeat(number % 40)}${number}`;
}

test("random changes match a Map while the table grows and shrinks", async () => {
  for (const [range, count] of [
    [20, 3_000],
    [600, 20_000],
    orSoak([6_000, 24_000], [30_000, 120_000]),
  ] as const) {
    await forAll(1, stepsOf(fc.tuple(fc.nat(9), fc.nat(range - 1), fc.nat()), count), (steps) => {
      for (const build of builds) {
        const before = entry(build, "usedMemory")();
        const table = new Table(build);
        const model = new Map<string, number>();
        for (const [step, [action, number, value]] of steps.entries()) {
          const key = keyOf(number);
          const growing = (step / (count / 4)) % 2 < 1.2;
          if (action < (growing ? 8 : 1)) {
            table.set(key, value);
            model.set(key, value);
          } else if (action === 9) {
            const record = table.find(key);
            expect(record === 0 ? undefined : table.value(record)).toBe(model.get(key));
          } else if (action === 8 && model.size > 0) {
            const removed = table.removeRandom(BigInt(value) * 0x9e37_79b9_7f4a_7c15n);
            expect(model.delete(removed)).toBe(true);
          } else expect(table.delete(key)).toBe(model.delete(key));
          if (step % (count / 8) === 0) expect(table.sound()).toBe(true);
        }
        expect(table.count).toBe(model.size);
        const walked = new Map<string, number>();
        for (const record of table.walk()) walked.set(table.key(record), table.value(record));
        expect(walked).toEqual(model);
        // An emptied table is as small as a new one.
        for (const key of model.keys()) table.delete(key);
        expect(table.sound()).toBe(true);
        expect(table.count).toBe(0);
        expect(table.bytes).toBeLessThanOrEqual(16 + 128);
        table.free();
        expect(entry(build, "usedMemory")()).toBe(before);
      }
    });
  }
});

test("a scan returns every record that exists throughout, despite other changes and resizing", () => {
  for (const build of builds) {
    for (const [stay, swing, seed] of [
      [5, 40, 11],
      [300, 100, 12],
      [orSoak(600, 2_000), orSoak(600, 2_000), 13],
      [500, orSoak(1_000, 4_000), 14],
    ] as const) {
      const random = seeded(seed);
      const table = new Table(build);
      const stays = new Set(Array.from({ length: stay }, (_, index) => `stay${index}`));
      for (const key of stays) table.set(key, 0);
      const others: string[] = [];
      const seen = new Set<string>();
      let cursor = 0n;
      let calls = 0;
      let low = false;
      do {
        const { keys, next } = table.scan(cursor);
        for (const key of keys) seen.add(key);
        cursor = next;
        if (++calls > 1_000_000) throw new Error("the scan does not end");
        // Many other records are added and removed again.
        for (let i = 0; i < swing / 10; i++) {
          const gone = others.at(-1);
          if (!low && others.length < swing * 5) {
            others.push(`other${random()}`);
            table.set(others.at(-1)!, 1);
          } else if (gone !== undefined) {
            table.delete(gone);
            others.pop();
          }
        }
        low = low ? others.length > 0 : others.length >= swing * 5;
        if (calls % 200 === 0) expect(table.sound()).toBe(true);
      } while (cursor !== 0n);
      const missed = [...stays].filter((key) => !seen.has(key));
      expect({ seed, missed }).toEqual({ seed, missed: [] });
      table.free();
    }
  }
});

test("a scan of an unchanged table returns each record once; invalid cursors do no harm", async () => {
  for (const build of builds) {
    const table = new Table(build);
    for (let index = 0; index < 10_000; index++) table.set(`m${index}`, index);
    const seen: string[] = [];
    let cursor = 0n;
    do {
      const { keys, next } = table.scan(cursor);
      if (next !== 0n) expect(next).toBeGreaterThan(cursor);
      seen.push(...keys);
      cursor = next;
    } while (cursor !== 0n);
    expect(seen.length).toBe(10_000);
    expect(new Set(seen).size).toBe(10_000);
    await forAll(1_000, int64, (wild) => expect(table.scan(wild).keys.length).toBeLessThan(100));
    table.free();
  }
});

test("random records have equal probability in tables of every size, full and almost empty", () => {
  for (const build of builds) {
    for (const [size, left] of [
      [1, 1],
      [7, 7],
      [20, 3],
      [200, 200],
      [9_000, 300],
    ] as const) {
      const table = new Table(build);
      const random = seeded(size);
      for (let index = 0; index < size; index++) table.set(`m${index}`, index);
      for (let index = left; index < size; index++) table.delete(`m${index}`);
      const picks = new Map<string, number>();
      const each = 200;
      for (let draw = 0; draw < left * each; draw++) {
        const key = table.random((BigInt(random()) << 32n) | BigInt(random()));
        picks.set(key, (picks.get(key) ?? 0) + 1);
      }
      expect(picks.size).toBe(left);
      let chi = 0;
      for (const count of picks.values()) chi += (count - each) ** 2 / each;
      const deviation = left === 1 ? 0 : (chi - (left - 1)) / Math.sqrt(2 * (left - 1));
      expect({ size, left, fair: Math.abs(deviation) < 4 }).toEqual({ size, left, fair: true });
      table.free();
    }
  }
});

test("records can be taken out one by one, all or some", () => {
  for (const build of builds) {
    const before = entry(build, "usedMemory")();
    for (const [size, taken] of [
      [0, 1],
      [5, 6],
      [5, 2],
      [9_000, 9_001],
      [9_000, 5_000],
    ] as const) {
      const table = new Table(build);
      for (let index = 0; index < size; index++) table.set(`m${index}`, index);
      const rest = new Set([...table.walk()]);
      for (let index = 0; index < taken; index++) {
        const record = table.take();
        expect(rest.delete(record)).toBe(record !== 0);
        if (record !== 0) entry(build, "free")(record);
      }
      expect(rest.size).toBe(Math.max(0, size - taken));
      expect(table.count).toBe(rest.size);
      for (const record of rest) entry(build, "free")(record);
      table.free();
    }
    expect(entry(build, "usedMemory")()).toBe(before);
    expect(entry(build, "checkMemory")()).toBe(1);
  }
});

test("filling a table in the order of another one is not slower", () => {
  const build = builds[0]!;
  const table = new Table(build);
  for (let index = 0; index < 30_000; index++) table.set(`m${index}`, index);
  const keys = [...table.walk()].map((record) => table.key(record));
  const copy = new Table(build);
  for (const key of keys) copy.set(key, 0);
  expect(copy.sound()).toBe(true);
  // 5 to 8 bytes per record, and the directory: it must not be deeper than after inserts in another order.
  expect(copy.bytes).toBeLessThan(table.bytes * 1.2);
  table.free();
  copy.free();
});

test("a table may be filled in the order of an earlier one at the same address", () => {
  for (const build of builds) {
    const table = new Table(build);
    for (let index = 0; index < 30_000; index++) table.set(`m${index}`, index);
    // The order depends on the address, so each insert comes after all others.
    const keys = [...table.walk()].map((record) => table.key(record));
    table.free();
    const others: Table[] = [];
    while (others.at(-1)?.dict !== table.dict) others.push(new Table(build));
    const copy = others.at(-1) as Table;
    for (const key of keys) copy.set(key, 0);
    expect(copy.sound()).toBe(true);
    expect(copy.count).toBe(keys.length);
    for (const other of others) other.free();
  }
});

test("the cost of growing is spread evenly over inserts", () => {
  // Only this build counts the placed records.
  const build = builds.find(({ name }) => name.includes("verify")) as Build;
  // Each table has its own salt, which decides whether a few more splits happen to fall into one of the short first stretches.
  const tables = Array.from({ length: 4 }, () => new Table(build));
  const stretches: { readonly at: number; readonly perInsert: number }[] = [];
  const first = 8_000;
  const last = 130_000;
  for (let count = 0, next = first; count < last;) {
    const from = count;
    const before = entry(build, "dictPlaced")() >>> 0;
    // If all segments were split at the same size, nearly all records would move within a range like this.
    next = Math.ceil(next * 1.05);
    for (; count < next; count++) for (const table of tables) table.set(`member:${count}`, count);
    const placed = ((entry(build, "dictPlaced")() >>> 0) - before) / tables.length;
    if (from > 0) stretches.push({ at: from, perInsert: placed / (count - from) });
  }
  const worst = stretches.reduce((a, b) => (b.perInsert > a.perInsert ? b : a));
  const mean = stretches.reduce((sum, { perInsert }) => sum + perInsert, 0) / stretches.length;
  expect(mean).toBeLessThan(4);
  expect({ worst, fair: worst.perInsert < 8 }).toEqual({ worst, fair: true });
  for (const table of tables) {
    expect(table.sound()).toBe(true);
    table.free();
  }
});
