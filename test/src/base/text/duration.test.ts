import { expect, test } from "bun:test";
import { durationText, parseDuration, shortDuration } from "../../../../src/base/text/duration.ts";

test("a duration has its two largest units", () => {
  expect([-1, 59, 7500, 86_400_000].map(durationText)).toEqual([
    "0 s",
    "59 s",
    "2 h 5 min",
    "1,000 d",
  ]);
});

test.each([
  ["500ms", 500],
  ["1.5s", 1500],
  ["2m", 120_000],
  ["15 min", 900_000],
  ["1d12h", 129_600_000],
  ["0", 0],
])("%s is %d ms, whatever a bare number means", (text, ms) => {
  expect([parseDuration(text, "s"), parseDuration(text, "ms")]).toEqual([ms, ms]);
  expect(parseDuration(shortDuration(ms), "s")).toBe(ms);
});

test("the caller says what a bare number means", () => {
  expect([parseDuration("20", "s"), parseDuration("20", "ms")]).toEqual([20_000, 20]);
});

test.each(["", "s", "-1s", "1h30", "5x", "1e3", "1.2.3", "1M", "0.1ms", "999999999999d"])(
  "%j is no duration",
  (text) => {
    expect(parseDuration(text, "s")).toBeUndefined();
  },
);
