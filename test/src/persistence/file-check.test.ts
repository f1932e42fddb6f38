import { expect, test } from "bun:test";
import { FileCheckCore } from "../../../src/persistence/file-check.ts";
import { FileSum } from "../../../src/persistence/file-sum.ts";

const MINUTE = 60_000;
const DAY = 24 * 60 * MINUTE;
const intact = { kind: "intact", isFromDisk: true };
const damaged = { kind: "damaged", reason: "is missing" };

/** A node with one file, on a disk that answers at once. */
class Rig {
  nowMs = 0;
  sum = new FileSum();
  hasFiles = true;
  isRewriting = false;
  effects = [];
  read = () => intact;
  repair = () => this.replace();
  core = new FileCheckCore(
    {
      files: () => (this.hasFiles ? [{ kind: "log", path: "a/base", sum: this.sum }] : undefined),
      omission: () => undefined,
      isRewriting: () => this.isRewriting,
      wallMs: () => this.nowMs,
    },
    0,
  );

  replace() {
    this.sum = new FileSum();
  }

  damage() {
    const { sum } = this;
    this.read = () => (this.sum === sum ? damaged : intact);
  }

  send(event) {
    for (const { kind, file } of this.core.handle(event, this.nowMs)) {
      this.effects.push(kind);
      if (kind === "repair") this.repair();
      const reading = kind === "read" && this.read();
      if (reading) this.send({ kind, file, reading });
    }
  }

  run(ms) {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs; this.nowMs += MINUTE)
      this.send({ kind: "tick" });
    return this.effects.splice(0);
  }
}

test("sound files are read soon after the start, then weekly, and nothing else happens", () => {
  const rig = new Rig();
  expect(rig.run(10 * MINUTE)).toEqual([]);
  for (let week = 0; week < 3; week++) expect(rig.run(7 * DAY)).toEqual(["read"]);
  expect(rig.core.isOverdue(rig.nowMs)).toBe(false);
});

test("damage counts until the rewrite has ended and the new file is read", () => {
  const rig = new Rig();
  rig.damage();
  rig.repair = () => {
    rig.isRewriting = true;
  };
  expect(rig.run(30 * MINUTE)).toEqual(["read", "log", "repair"]);
  expect([rig.core.isRunning, rig.core.damagedFiles]).toEqual([true, 1]);
  rig.replace();
  rig.isRewriting = false;
  expect(rig.run(DAY)).toEqual(["read", "log"]);
  expect(rig.core.damagedFiles).toBe(0);
});

test("a disk that damages every file gets ever fewer rewrites", () => {
  const rig = new Rig();
  rig.read = () => damaged;
  const repairsIn = (ms) => rig.run(ms).filter((kind) => kind === "repair").length;
  expect([repairsIn(DAY), repairsIn(6 * DAY), repairsIn(21 * DAY)]).toEqual([5, 3, 3]);
  expect(rig.core.damagedFiles).toBe(1);
});

test("three findings mark the disk as bad, until the first is 30 days old", () => {
  const rig = new Rig();
  for (const isBad of [false, false, true]) {
    rig.damage();
    rig.run(7 * DAY);
    expect(rig.core.isDiskBad(rig.nowMs)).toBe(isBad);
  }
  expect(rig.core.isDiskBad(31 * DAY)).toBe(false);
});

test("a file that cannot be repaired counts once, and a later rewrite is noticed", () => {
  const rig = new Rig();
  rig.damage();
  rig.repair = () => undefined;
  rig.run(DAY);
  expect([rig.core.damageCount, rig.core.damagedFiles]).toEqual([1, 1]);
  rig.replace();
  rig.run(MINUTE);
  expect(rig.core.damagedFiles).toBe(0);
});

test.each([
  ["replaced faster", (rig) => rig.replace() ?? damaged],
  ["being loaded", (rig) => Object.assign(rig, { hasFiles: false }) && damaged],
  ["base lacks memory", () => ({ kind: "unread", reason: "lacks memory" })],
])("a check that gives up reports neither damage nor success: %s", (failure, read) => {
  const rig = new Rig();
  rig.read = () => read(rig);
  rig.run(15 * DAY);
  expect(rig.core.failure).toContain(failure);
  expect(rig.core).toMatchObject({ damageCount: 0, lastMs: undefined });
  expect(rig.core.isOverdue(rig.nowMs)).toBe(true);
});

test("a read from the cache is reported", () => {
  const rig = new Rig();
  rig.read = () => ({ kind: "intact", isFromDisk: false });
  rig.run(DAY);
  expect(rig.core.failure).toContain("page cache");
});

test("a request starts no second read beside a slow one, and does not use its result", () => {
  const { core } = new Rig();
  const [read] = core.handle({ kind: "request" }, 0);
  expect(core.handle({ kind: "request" }, 1)).toEqual([]);
  expect(core.handle({ ...read, reading: intact }, 2)).toEqual([read]);
});
