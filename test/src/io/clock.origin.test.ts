import { expect, test } from "bun:test";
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
