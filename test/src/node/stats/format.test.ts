import { expect, test } from "bun:test";
import { humanBytes, safeName } from "../../../../src/node/stats/format.ts";

test("bytes get the largest unit that fits", () => {
  const sizes = [1023, 1024, 1.5 * 2 ** 20, 2 ** 30, 2 ** 50];
  expect(sizes.map(humanBytes)).toEqual(["1023B", "1.00K", "1.50M", "1.00G", "1.00P"]);
});

test("a name cannot break a line of INFO", () => {
  expect(safeName("a:b\r\n#c|d")).toBe("a_b___c|d");
});
