import { expect, test } from "bun:test";
import { backOff } from "../../../src/base/backoff.ts";

test("a pause doubles up to its maximum, after any number of failures", () => {
  expect([100, 400].map((pauseMs) => backOff(pauseMs, 500))).toEqual([200, 500]);
  expect([0, 2, 3, 5000].map((count) => backOff(100, 500, count))).toEqual([100, 400, 500, 500]);
});
