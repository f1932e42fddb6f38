import { expect, test } from "bun:test";
import { poll } from "../../../src/remote/poll.ts";

test("asks until the first yes", async () => {
  let count = 0;
  expect(await poll(async () => ++count >= 3, Number.POSITIVE_INFINITY, 1)).toBe(true);
  expect(count).toBe(3);
});

test("gives up after the time, but asks at least once", async () => {
  expect(await poll(async () => false, 3, 1)).toBe(false);
  expect(await poll(async () => true, -1)).toBe(true);
});
