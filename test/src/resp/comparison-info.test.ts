import { expect, test } from "bun:test";
import { clauseOf } from "../../../src/health/cause.ts";
import {
  comparisonCause,
  comparisonLines,
  comparisonReport,
  comparisonText,
  readComparison,
} from "../../../src/resp/comparison-info.ts";

const equal = {
  isOn: true,
  isRunning: false,
  isOverdue: false,
  lastMs: 60_000,
  versions: [["a", "b"]],
  differingCount: 0,
  doFunctionsDiffer: false,
};
const different = { ...equal, versions: [["a", "b"], ["c"]], differingCount: 1 };
const failing = { ...equal, lastMs: undefined, versions: [], isOverdue: true, failure: "it rains" };

test("INFO is read as it was written", () => {
  for (const status of [equal, { ...different, repairedId: "c" }, failing])
    expect(readComparison(comparisonLines(status).join("\r\n"))).toEqual(status);
  expect(readComparison("role:master\r\n")).toBeUndefined();
});

test("a difference and lasting failures are risks", () => {
  expect(comparisonCause(equal)).toBeUndefined();
  expect(clauseOf(comparisonCause(different))).toContain("run atoll verify");
  expect(clauseOf(comparisonCause(failing))).toContain("because it rains");
});

test("the status has the oldest time, and counts the nodes that were left out", () => {
  const text = (...statuses) =>
    comparisonText(
      statuses.map((each) => each && comparisonReport(each)),
      5,
    );
  expect(text(equal, undefined)).toBe(
    "2 of 5 nodes compared at 1970-01-01 00:01 UTC; no difference",
  );
  expect(text(equal, { ...different, lastMs: 0 })).toBe(
    "5 nodes compared at 1970-01-01 00:00 UTC; some differ",
  );
  expect(text(failing)).toBe("not compared yet");
  expect(text({ ...equal, isOn: false })).toContain("is off");
});
