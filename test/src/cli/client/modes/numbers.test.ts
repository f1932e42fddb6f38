/** Numbers in the reports of the client's modes. */
import { expect, test } from "bun:test";
import { fixed, humanBytes, percentage } from "../../../../../src/cli/client/modes/numbers.ts";

test("numbers as the C library prints them", () => {
  // printf("%.2f") of these values.
  const values = [0.125, 0.375, 2.675, 1.005, 100, 12.5, 0.625];
  expect(values.map((value) => fixed(value))).toEqual([
    "0.12",
    "0.38",
    "2.67",
    "1.00",
    "100.00",
    "12.50",
    "0.62",
  ]);
  expect(percentage(1, 30)).toBe("03.33%");
  expect([1023, 1536, 5 * 2 ** 20, -2048].map(humanBytes)).toEqual([
    "1023B",
    "1.50K",
    "5.00M",
    "-2.00K",
  ]);
});
