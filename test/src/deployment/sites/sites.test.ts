import { expect, test } from "bun:test";
import { cells } from "../../../../src/deployment/sites/cells.ts";
import { fairShare } from "../../../../src/deployment/sites/fair-share.ts";
import { parseRecord } from "../../../../src/deployment/sites/record.ts";
import { judgeSite, worstFirst } from "../../../../src/deployment/sites/row.ts";
import { absenceCause, silences } from "../../../../src/health/box-phrases.ts";
import { groupOf } from "../../../../src/health/cause.ts";
import { quietReport } from "../../../support/tools/site-records.ts";

const nowMs = 1_800_000_000_000;
const ago = (seconds: number) => `${nowMs - 1000 * seconds}`;
const health = {
  verdict: "at-risk",
  causes: ["box-clock", "lag"],
  release: "0.4.0",
  backupAgeSeconds: 50,
};

const recordOf = (report = {}, fields = {}) =>
  parseRecord({
    report: JSON.stringify({ ...quietReport, ...report }),
    heard_at: ago(10),
    ...fields,
  });
const rowOf = (report = {}, fields = {}) => judgeSite("a:", recordOf(report, fields), nowMs);

test.each([
  ["ok", {}, { heard_at: ago(900) }],
  ["silent", {}, { heard_at: ago(901) }],
  ["ok", { periodMs: 3_600_000 }, { heard_at: ago(7200) }],
  ["ok", {}, { heard_at: ago(-60) }],
  ["silent", {}, { heard_at: ago(-61) }],
  ["losing", {}, { lost: "3", lost_at: ago(86_399) }],
  ["ok", {}, { lost: "3", lost_at: ago(86_400) }],
  ["ok", { state: "behind", lagSeconds: 600 }, {}],
  ["behind", { state: "behind", lagSeconds: 601 }, {}],
  ["failing", { state: "failing" }, {}],
  ["warning", { reason: "shrinking" }, {}],
  ["warning", { health: { ...health, verdict: "healthy", causes: ["hidden-samples"] } }, {}],
  ["failing", {}, { rival: "other" }],
  ["stopped", { state: "stopped", health: { ...health, verdict: "down" } }, {}],
])("a site is %s with %j and %j", (status, report, fields) => {
  expect(rowOf(report, fields).status).toBe(status);
});

test("a row explains a fresh verdict, drops an old one, and takes no name from the record", () => {
  const fresh = rowOf({ health, prefix: "b:", reason: "no-match" }, { data_at: ago(7000) });
  expect(fresh).toMatchObject({ prefix: "a:", backupAgeSeconds: 60, dataAgeSeconds: 7000 });
  expect(fresh.text).toBe(
    "the site is at risk: a clock is wrong, a replica is at least 8 MiB behind; warning: a pattern matches no key",
  );
  const old = rowOf({ health }, { heard_at: ago(1000) });
  expect(old).toMatchObject({ conditions: ["silent"], verdict: null, causes: [] });
  expect(worstFirst([rowOf(), fresh, old])).toEqual([old, fresh, rowOf()]);
});

test("malformed records are rejected", () => {
  const reports = [
    { periodMs: 86_400_001 },
    { state: "fine" },
    { reason: "\x1b[2J" },
    { waiting: -1 },
    { lagSeconds: "1" },
    { health: null },
    { health: { ...health, release: "1<b>" } },
    { health: { ...health, causes: [["lag"]] } },
  ];
  for (const report of reports) expect(recordOf(report)).toBeUndefined();
  for (const fields of [
    { report: "null" },
    { report: "[" },
    { heard_at: undefined },
    { lost: "1e999" },
  ])
    expect(recordOf({}, fields)).toBeUndefined();
});

test("local reasons become codes", () => {
  for (const silence of [
    silences.mute,
    silences.refused,
    silences.unreachable,
    silences.unresolved,
    "has come back with an empty disk",
  ])
    expect(groupOf(absenceCause("box1", silence))).toBe("box-missing");
});

test("the backlog of a silent site is shown as unknown", () => {
  expect(["behind", "silent"].map((status) => cells.waiting({ status, waiting: 7 }))).toEqual([
    "7",
    null,
  ]);
});

test("invented names crowd out only each other, whatever their shape", () => {
  const honest = Array.from({ length: 50 }, (_, at) => `plant${at}:`);
  for (const radix of [2, 10, 36]) {
    const invented = Array.from({ length: 1000 }, (_, at) => `plant1:${at.toString(radix)}`);
    const kept = fairShare([...invented, ...honest], 100);
    expect(kept).toHaveLength(100);
    expect(kept).toEqual(expect.arrayContaining(honest));
  }
});
