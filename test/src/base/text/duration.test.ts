import { expect, test } from "bun:test";
import { durationText } from "../../../../src/base/text/duration.ts";

test("a duration has its two largest units", () => {
  expect([-1, 59, 7500, 86_400_000].map(durationText)).toEqual([
    "0 s",
    "59 s",
    "2 h 5 min",
    "1,000 d",
  ]);
});
