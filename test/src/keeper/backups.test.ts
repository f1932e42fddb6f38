import { expect, test } from "bun:test";
import { checkSiteConfig } from "../../../src/box/share/check.ts";
import { BackupSchedule } from "../../../src/keeper/backups.ts";
import { healthOf } from "../../../src/keeper/health.ts";
import { type Boxes, type Details, next, surveyOf, usual } from "./sites.ts";

const HOUR = 3_600_000;
const failure = { error: "it is full", hasProgressed: false };
const success = (savedMs: number) => ({ savedMs, number: 1, hasProgressed: false });

function threeBoxes() {
  const all = { a: new BackupSchedule(), b: new BackupSchedule(), c: new BackupSchedule() };
  for (const each of Object.values(all))
    each.follow({ id: "plan", intervalMs: HOUR, target: "", accessWords: [], words: [] });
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
  expect(site.c.status).toEqual({ state: "ok", ageSeconds: 2, number: 1, note: "" });
});

test("a witness makes none, and none begins while slots move, or move while one reads", () => {
  const { round } = threeBoxes();
  expect(round(0, {}, { nodes: { "c:7000": { isMoving: true } } })).toBe("");
  expect(round(0, { a: "- witness", b: "X", c: "x" })).toBe("b");
  const uneven = { ...usual, a: "X=100 z" };
  const backup = (isReading: boolean) => ({
    boxes: { b: { backup: { planId: "", failures: 0, isReading } } },
  });
  expect(next(uneven, backup(true))).toBe("b is reading the data for a backup");
  expect(next(uneven, backup(false))).toStartWith("move");
});

test("a site without a recent backup is not healthy, and a time from the future does not count", () => {
  const { a, b, round } = threeBoxes();
  const reasonAt = (nowMs: number) => {
    round(nowMs);
    return healthOf(surveyOf(usual), { status: b.status, risks: [] }).reason;
  };
  a.onEnded(success(9 * HOUR), 0);
  expect(reasonAt(0)).toBe("no backup is known yet");
  a.onEnded(success(0), 0);
  expect([1.5 * HOUR, 1.6 * HOUR].map(reasonAt)).toEqual(["", "the backup is overdue"]);
});

/** Box a has made the first backup, and b tries to open it. */
function afterFirstBackup() {
  const site = threeBoxes();
  const opened = { number: 1, madeMs: 50 };
  site.round(0);
  site.a.onEnded({ ...success(50), ...opened }, 50);
  site.round(60);
  for (const box of [site.a, site.c]) {
    expect(box.beginsCheck(60)).toBe(true);
    box.onChecked(opened, 60);
  }
  const reasonAt = (nowMs: number) => {
    site.round(nowMs);
    return healthOf(surveyOf(usual), site.a).reason;
  };
  const check = (nowMs: number, result) => {
    expect(site.b.beginsCheck(nowMs)).toBe(true);
    site.b.onChecked(result, nowMs);
    return reasonAt(nowMs);
  };
  return { ...site, opened, reasonAt, check };
}

test("each box opens each backup, and looks again after an hour", () => {
  const { a, b, opened, reasonAt, check, round } = afterFirstBackup();
  expect(reasonAt(70)).toBe("b has not yet checked that it can open the newest backup");
  expect(check(70, opened)).toBe("");
  expect([a.beginsCheck(HOUR), b.beginsCheck(HOUR)]).toEqual([false, false]);
  expect(afterFirstBackup().a.beginsCheck(HOUR + 60)).toBe(true);
  round(HOUR + 50);
  a.onEnded(success(HOUR + 50), HOUR + 50);
  round(HOUR + 60);
  expect([b.beginsCheck(HOUR + 60), b.beginsCheck(HOUR + 70)]).toEqual([true, false]);
});

test.each([
  [{ error: "it has another key" }, "it has another key"],
  [
    { number: 1, madeMs: 49 },
    "it finds only an older backup in its target. All boxes must use the same shared folder",
  ],
  [
    { number: 7, madeMs: 10 },
    "it finds only an older backup in its target. All boxes must use the same shared folder",
  ],
])("a box that finds %j is a risk until it opens the backup", (result, reason) => {
  const { a, b, opened, check } = afterFirstBackup();
  const risk = `b cannot open the newest backup: ${reason}`;
  expect(check(70, result)).toBe(risk);
  expect(a.status).toMatchObject({ state: "failing", note: risk });
  expect(b.beginsCheck(5069)).toBe(false);
  expect(check(5070, { error: "no answer", isUnanswered: true })).toContain("cannot open");
  expect(b.beginsCheck(15_069)).toBe(false);
  expect(check(15_070, opened)).toBe("");
});

test("a target that does not answer is a risk before the first success, or after half an interval", () => {
  const { a, check, opened, round } = afterFirstBackup();
  const silence = { error: "no answer", isUnanswered: true };
  const risk = "b cannot open the newest backup: no answer";
  expect([check(70, silence), check(6000, opened)]).toEqual([risk, ""]);
  a.onEnded({ ...success(20_000), ...opened }, 20_000);
  round(20_000);
  expect([check(20_000, silence), a.status.state]).toEqual(["", "failing"]);
  expect(check(20_000 + HOUR / 2, silence)).toBe(risk);
});

test("a damaged backup is a risk until it is replaced", () => {
  const { b, opened, check, reasonAt } = afterFirstBackup();
  expect(check(70, opened)).toBe("");
  b.onEnded({ ...failure, damaged: 1 }, HOUR);
  expect(reasonAt(80)).toContain("Backup 1 is damaged");
  expect(check(HOUR + 70, opened)).toContain("Backup 1 is damaged");
  const replaced = afterFirstBackup();
  replaced.b.onEnded({ ...failure, damaged: 1 }, 60);
  expect(replaced.check(70, { number: 2, madeMs: 65 })).toBe("");
});

test("a new target may begin with a lower number", () => {
  expect(afterFirstBackup().check(70, { number: 0, madeMs: 60 })).toBe("");
});

test.each([
  ["backup-keep 3", "need backup-target"],
  ["backup-target usb", "line 1: backup-target needs a path that begins with /"],
  ["backup-target s3://id:key@bucket", "Put access keys and the endpoint in"],
  ["backup-interval 6 h", "takes one value"],
  ["backup-intervall 6h", "Did you mean 'backup-interval'?"],
  ["backup-keep 0", "a whole number of at least 1"],
])("the site's text may not have %s", (line, cause) => {
  expect(checkSiteConfig(line)).toContain(cause);
});
