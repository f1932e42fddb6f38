import { expect, test } from "bun:test";
import { checkText } from "../../../src/box/share/check.ts";
import { BackupSchedule } from "../../../src/keeper/backups.ts";
import { healthOf } from "../../../src/keeper/health.ts";
import { type Boxes, type Details, next, surveyOf, usual } from "./sites.ts";

const HOUR = 3_600_000;
const failure = { error: "it is full", hasProgressed: false };
const success = (savedMs: number) => ({ savedMs, number: 1, hasProgressed: false });

function threeBoxes() {
  const all = { a: new BackupSchedule(), b: new BackupSchedule(), c: new BackupSchedule() };
  for (const each of Object.values(all))
    each.follow({ id: "plan", intervalMs: HOUR, target: "", words: [] });
  /** Returns the boxes that begin. All look at the same moment. */
  const round = (nowMs: number, changes: Boxes = {}, details: Details = {}): string => {
    const site = { ...usual, ...changes };
    const boxes = Object.fromEntries(
      Object.entries(all).map(([id, { report }]) => [id, { backup: report }]),
    );
    const begins = (id: string) =>
      !site[id].includes("silent") &&
      all[id].round(surveyOf({ [id]: "", ...site }, { boxes, ...details }), nowMs, 0);
    return [..."abc"].filter(begins).join();
  };
  return { ...all, round };
}

test("one box makes each backup, and another when that one is gone", () => {
  const { a, round } = threeBoxes();
  expect([round(0), round(1)]).toEqual(["a", ""]);
  a.onEnded(success(0), 2);
  expect([round(HOUR - 1), round(HOUR)]).toEqual(["", "a"]);
  expect(round(HOUR + 1, { a: "x z silent", b: "Y X" })).toBe("b");
});

test("after failures all try in turn, with pauses; a cut upload stays with its box", () => {
  const site = threeBoxes();
  for (const id of "abc") {
    expect(site.round(0)).toBe(id);
    site[id].onEnded(failure, 0);
  }
  expect([site.round(9999), site.round(10_000)]).toEqual(["", "a"]);
  site.a.onEnded({ ...failure, hasProgressed: true }, 10_000);
  expect([site.round(14_999), site.round(15_000)]).toEqual(["", "a"]);
  site.a.onEnded(success(15_000), 15_000);
  site.round(16_000);
  site.round(17_000);
  expect(site.c.standing).toEqual({ state: "ok", ageSeconds: 2, number: 1, note: "" });
});

test("a witness makes none, and none begins while slots move, or move while one reads", () => {
  const { round } = threeBoxes();
  expect(round(0, {}, { nodes: { "c:7000": { isMoving: true } } })).toBe("");
  expect(round(0, { a: "- witness", b: "X", c: "x" })).toBe("b");
  const uneven = { ...usual, a: "X=100 z" };
  const backup = (isReading: boolean) => ({
    boxes: { b: { backup: { planId: "", failures: 0, isReading } } },
  });
  expect(next(uneven, backup(true))).toBe("b reads the data for a backup");
  expect(next(uneven, backup(false))).toStartWith("move");
});

test("a site without a recent backup is not healthy, and a time from the future does not count", () => {
  const { a, b, round } = threeBoxes();
  const reasonAt = (nowMs: number) => {
    round(nowMs);
    return healthOf(surveyOf(usual), b.standing).reason;
  };
  a.onEnded(success(9 * HOUR), 0);
  expect(reasonAt(0)).toBe("no backup is known yet");
  a.onEnded(success(0), 0);
  expect([1.5 * HOUR, 1.6 * HOUR].map(reasonAt)).toEqual(["", "the backup is overdue"]);
});

test.each([
  ["backup-keep 3", "need backup-target"],
  ["backup-target usb", "line 1: backup-target needs a path that begins with /"],
  ["backup-target s3://id:key@bucket", "Keys and the server belong in"],
  ["backup-interval 6 h", "takes one value"],
  ["backup-intervall 6h", "Did you mean 'backup-interval'?"],
  ["backup-keep 0", "a whole number from 1 on"],
])("the site's text may not have %s", (line, cause) => {
  expect(checkText(line)).toContain(cause);
});
