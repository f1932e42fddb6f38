import { expect, spyOn, test } from "bun:test";
import * as fs from "node:fs";
import { SystemClock } from "../../../src/io/clock.ts";

test("whole and fractional readings have one origin, more than a year after 0", () => {
  const clock = new SystemClock();
  const readings = [Math.floor(clock.monotonicMs()), clock.steadyMs(), clock.monotonicMs()];
  expect(readings).toEqual(readings.toSorted((left, right) => left - right));
  expect(readings[0]).toBeGreaterThan(366 * 86_400_000);
  expect(clock.steadyMs() + clock.wallOffsetMs).toBeLessThanOrEqual(
    clock.wallMs(clock.monotonicMs()),
  );
});

test("without the machine's uptime, the clock does not follow the site's", () => {
  const clock = new SystemClock();
  const read = spyOn(fs, "readFileSync").mockReturnValue("");
  try {
    expect(clock.follow(0)).toBeUndefined();
  } finally {
    read.mockRestore();
  }
  expect(clock.nowMs()).toBeGreaterThan(Date.UTC(2020, 0));
  expect(clock.follow(0)).toBeGreaterThan(Date.UTC(2020, 0) / 2);
});
