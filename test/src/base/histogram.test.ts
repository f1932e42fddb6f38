import { expect, test } from "bun:test";
import { Histogram } from "../../../src/base/histogram.ts";

test.each([4, 10])("with %d bits, a value lies in a bucket of that precision", (bits) => {
  for (let power = 0; power < 30; power++) {
    for (const value of [2 ** power - 1, 2 ** power, Math.floor(1.7 * 2 ** power)]) {
      const histogram = new Histogram(bits);
      histogram.add(value, 3);
      const width = 2 ** Math.max(0, Math.floor(Math.log2(value)) - bits);
      const lowest = value - (value % width);
      expect(histogram.buckets()).toEqual([{ lowest, highest: lowest + width - 1, cumulative: 3 }]);
    }
  }
});

test("percentiles and limits count the values up to them; values out of range count as the nearest", () => {
  const histogram = new Histogram();
  expect(histogram.percentile(50)).toBe(0);
  for (const value of [-5, 3.9, 100, 1e12]) histogram.add(value, 1);
  expect([0, 26, 75, 100].map((percent) => histogram.percentile(percent))).toEqual([
    0,
    3,
    103,
    2 ** 30 - 1,
  ]);
  expect(histogram.cumulative([1, 2, 4, 100])).toEqual([
    [1, 1],
    [4, 2],
    [100, 3],
  ]);
});
