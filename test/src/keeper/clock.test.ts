import { expect, test } from "bun:test";
import { SiteClock } from "../../../src/keeper/clock.ts";
import { surveyOf, usual } from "./sites.ts";

const right = Date.UTC(2027, 5, 1);
const hour = 3_600_000;
const year = 365 * 86_400_000;
const ahead = right + year;
const behind = right - hour;
const unset = 9000;

/** Each other box is its clock, or its clock and the time that it keeps; "off"; or "late" without a clock. */
function compare(clock, own, ...others) {
  const boxes = { ...usual };
  const details = {};
  for (const [i, other] of others.entries()) {
    const id = "bc"[i];
    const [wallMs, siteMs] = [other].flat();
    if (other === "off") boxes[id] = `silent ${boxes[id]}`;
    else if (other !== "late") details[id] = { clock: { wallMs, siteMs } };
  }
  clock.setWall(own);
  clock.compare(surveyOf(boxes, { boxes: details }), 0);
  return [clock.offsetMs, clock.trouble(0)];
}

const notSet = "has a clock that is not set";

test.each([
  ["all agree", [right, right + 900, right - 900], right, undefined],
  ["another box is wrong", [right, ahead, right], right, undefined],
  ["this one is ahead", [ahead, right, right], right, "has a clock that is 365 days ahead"],
  ["this one is behind", [right - 5000, right, right], right, "has a clock that is seconds behind"],
  ["this one is alone", [ahead, "off", "off"], undefined, undefined],
  ["two disagree", [ahead, right, "off"], right, "has a clock that is 365 days ahead"],
  [
    "two disagree, and one has kept the time",
    [behind, [right, right], "off"],
    right,
    "has a clock that is minutes behind",
  ],
  ["the others' clocks are not read yet", [ahead, "late", "late"], undefined, undefined],
  ["two are in 1970", [unset, unset, right], right, notSet],
  ["all are in 1970", [unset, unset + 500, unset + 20_000], unset, notSet],
])("at the start: %s", (_, clocks, time, trouble) => {
  expect(compare(new SiteClock(), ...clocks)).toEqual([time, trouble]);
});

test("a clock that jumps is not followed, also without the majority", () => {
  const clock = new SiteClock();
  compare(clock, right, right, right);
  expect(compare(clock, ahead, "off", "off")[0]).toBe(right);
  expect(compare(clock, behind, [right, right], "off")[0]).toBe(right);
  expect(compare(clock, right, [behind, right], "off")).toEqual([right, undefined]);
  expect(clock.reading(5)).toEqual({ wallMs: right + 5, siteMs: right + 5 });
});

test("the site follows when the majority is set, or the first clock leaves 1970", () => {
  const clock = new SiteClock();
  compare(clock, unset, unset, unset);
  expect(compare(clock, unset, [behind, unset], [unset, unset])[0]).toBe(behind);
  expect(compare(clock, behind, [right, behind], [right, behind])[0]).toBe(right);
});

test.each([
  ["its own clock on the box that votes", "a", right, behind],
  ["that clock on the other box", "b", behind, right],
  ["the other clock if the voter's is not set", "a", unset, right],
])("a small site takes %s", (_, boxId, own, wallMs) => {
  const clock = new SiteClock();
  const details = { site: { small: { boxId, shards: 1 } }, boxes: { b: { clock: { wallMs } } } };
  clock.setWall(own);
  clock.compare(surveyOf({ a: "X", b: "x" }, details), 0);
  expect(clock.offsetMs).toBe(right);
});

test("a small site keeps its time when only the clock of the box that votes jumps", () => {
  const clock = new SiteClock();
  const boxes = { b: { clock: { wallMs: right, siteMs: right } } };
  const survey = surveyOf(
    { a: "X", b: "x" },
    { site: { small: { boxId: "a", shards: 1 } }, boxes },
  );
  for (const wallMs of [right, right + 86_400_000]) {
    clock.setWall(wallMs);
    clock.compare(survey, 0);
    expect(clock.offsetMs).toBe(right);
  }
});
