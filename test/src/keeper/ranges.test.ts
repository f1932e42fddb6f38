import { expect, test } from "bun:test";
import { common, countOf, lastOf, without } from "../../../src/keeper/ranges.ts";

const ranges = (...pairs: [number, number][]) => pairs.map(([first, last]) => ({ first, last }));
const two = ranges([0, 9], [20, 29]);

test("sets of slots", () => {
  expect(countOf(two)).toBe(20);
  expect(without(two, ranges([9, 20], [3, 4]))).toEqual(ranges([0, 2], [5, 8], [21, 29]));
  expect(common(two, ranges([5, 24]))).toEqual(ranges([5, 9], [20, 24]));
  expect(lastOf(two, 12)).toEqual(ranges([8, 9], [20, 29]));
  expect(lastOf(two, 10)).toEqual(ranges([20, 29]));
});
