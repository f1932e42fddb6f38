import { expect, spyOn, test } from "bun:test";
import { Backoff } from "../../../src/remote/backoff.ts";

test("a skipped pause still doubles the next one, until a reset", () => {
  using _clock = spyOn(performance, "now").mockReturnValue(1);
  const backoff = new Backoff(100);
  const next = () => {
    backoff.begin(500);
    return backoff.leftMs;
  };
  expect([next(), next()]).toEqual([100, 200]);
  backoff.skip();
  expect([backoff.leftMs, next(), next()]).toEqual([-1, 400, 500]);
  backoff.reset();
  expect(next()).toBe(100);
});
