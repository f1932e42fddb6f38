import { expect, test } from "bun:test";
import { humanBytes, percent, ratio, safeName } from "../../../../src/node/stats/format.ts";

test("bytes get the largest unit that fits", () => {
  const sizes = [1023, 1024, 1.5 * 2 ** 20, 2 ** 30, 2 ** 50];
  expect(sizes.map(humanBytes)).toEqual(["1023B", "1.00K", "1.50M", "1.00G", "1.00P"]);
});

test("shares have two decimals, and are 0 of nothing", () => {
  expect([percent(1, 3), percent(1, 0)]).toEqual(["33.33%", "0.00%"]);
  expect([ratio(2, 3), ratio(1, 0)]).toEqual(["0.67", "0.00"]);
});

test("a name cannot break a line of INFO", () => {
  expect(safeName("a:b\r\n#c|d")).toBe("a_b___c|d");
});
