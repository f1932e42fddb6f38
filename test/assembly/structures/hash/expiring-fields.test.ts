/** The work that expired fields cause in a large hash. It is counted in records that are read. */
import { expect, test } from "bun:test";
import { open } from "../../../support/engine/expiring-fields.ts";
import { sound, startVerifyEngine } from "../../../support/engine/harness.ts";
import { entry } from "../../../support/engine/unit-module.ts";

const FIELDS = 100_000;
/** The fields expire over ten minutes. */
const STEP_MS = 6;
const SLICE = 64;

const instance = await startVerifyEngine();
const { engine } = instance;
const session = open(instance);
const startMs = session.nowMs;
const numberOf = (field: unknown): number => Number(String(field).slice(1));

function fill(count: number): void {
  session.nowMs = startMs;
  session.call("FLUSHALL");
  for (let index = 0; index < count; index++) {
    const atMs = startMs + (index + 1) * STEP_MS;
    session.call("HSETEX", "h", "PXAT", atMs, "FIELDS", 1, `f${index}`, "v");
  }
  session.journalText();
}

function letExpire(count: number): void {
  session.nowMs = startMs + count * STEP_MS + 1;
}

function recordsReadBy(work: () => void): number {
  const before = entry(instance.build, "dictVisited")();
  work();
  return entry(instance.build, "dictVisited")() - before;
}

/** Runs slices for as long as the cron does. Returns their number. */
function runCycle(): number {
  let slices = 0;
  do engine.expireCycle(session.nowMs, SLICE);
  while (++slices < FIELDS && engine.expireCycleHasFieldsLeft);
  return slices;
}

test("the cycle keeps up with 100 000 fields, and reads only the neighbours of those that are due", () => {
  fill(FIELDS);
  // The first pass corrects the bounds that the regions have inherited while the hash grew.
  letExpire(583);
  expect(recordsReadBy(runCycle)).toBeLessThan(3 * FIELDS);
  expect(session.call("HLEN", "h")).toBe(FIELDS - 583);
  for (let due = 600; due < 1000; due += 17) {
    letExpire(due);
    expect(recordsReadBy(runCycle)).toBeLessThan(17 * 100);
    expect(session.call("HLEN", "h")).toBe(FIELDS - due);
  }
  expect(sound(instance)).toBe(true);
});

test("HRANDFIELD and HSCAN read few fields although some have expired", () => {
  fill(20_000);
  letExpire(5000);
  for (const [count, ...words] of [[1], [10, 10], [10, -10]] as [number, ...number[]][]) {
    const fields: unknown[] = [];
    const read = recordsReadBy(() => {
      for (let call = 0; call < 100; call++)
        fields.push(...[session.call("HRANDFIELD", "h", ...words)].flat());
    });
    expect(read).toBeLessThan(200 * count);
    expect(fields).toHaveLength(100 * count);
    expect(Math.min(...fields.map(numberOf))).toBeGreaterThanOrEqual(5000);
  }
  expect(recordsReadBy(() => session.call("HSCAN", "h", 0))).toBeLessThan(200);
});

test("HRANDFIELD finds the last fields among expired ones", () => {
  fill(3000);
  letExpire(2998);
  const last = ["f2998", "f2999"];
  expect(last).toContain(session.call("HRANDFIELD", "h") as string);
  expect((session.call("HRANDFIELD", "h", 5) as string[]).sort()).toEqual(last);
  expect([...new Set(session.call("HRANDFIELD", "h", -50) as string[])].sort()).toEqual(last);
  letExpire(3000);
  expect(session.call("HRANDFIELD", "h")).toBeNull();
  expect(session.call("HRANDFIELD", "h", 5)).toEqual([]);
  expect(session.call("HRANDFIELD", "h", -5)).toEqual([]);
});

test("HLEN counts held fields without reading the others again", () => {
  fill(20_000);
  letExpire(10);
  engine.exports.holdExpired(0, session.nowMs);
  expect(session.call("HLEN", "h")).toBe(19_990);
  expect(recordsReadBy(() => expect(session.call("HLEN", "h")).toBe(19_990))).toBeLessThan(1000);
  engine.exports.holdExpired(0, 0);
  expect(sound(instance)).toBe(true);
});

test("a copy expires on time, and so does a field that gets an earlier time during a search", () => {
  fill(3000);
  session.call("COPY", "h", "copy");
  session.call("DEL", "h");
  letExpire(1000);
  for (let index = 2000; index < 2100; index++) {
    engine.expireCycle(session.nowMs, 1);
    session.call("HPEXPIRE", "copy", 1, "FIELDS", 1, `f${index}`);
    expect(sound(instance)).toBe(true);
  }
  session.nowMs += 2;
  runCycle();
  expect(session.call("HLEN", "copy")).toBe(1900);
});

test("a pass ends although several databases have fields that are about to expire", () => {
  session.call("FLUSHALL");
  session.nowMs = Math.ceil(startMs / 512) * 512;
  for (const database of [1, 0]) {
    session.call("SELECT", database);
    for (let index = 0; index < 1000; index++)
      session.call("HSETEX", `h${index}`, "PX", 100, "FIELDS", 1, "f", "v");
  }
  for (let round = 0; round < 3; round++) expect(runCycle()).toBeLessThan(100);
});
