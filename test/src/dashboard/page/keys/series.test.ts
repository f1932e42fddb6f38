import { expect, test } from "bun:test";
import { dayMs, extentOf } from "../../../../../src/dashboard/page/keys/series.ts";

const nowMs = 1000 * dayMs;
const day = (count: number) => BigInt(count * dayMs);

test.each([
  ["all samples", [day(9), day(3), day(2000)], Infinity, [day(3), day(2000), true]],
  ["a sensor that has stopped", [day(1), day(9)], dayMs, [day(8), day(9), false]],
  ["times that count from 0", [0n, 50n], dayMs, [0n, 50n, false]],
  ["a clock that is a day ahead", [day(1), day(1001)], dayMs, [day(1000), day(1001), false]],
  ["only the future", [day(2000), day(2009)], dayMs, [day(2008), day(2009), false]],
  ["a stray sample in the future", [day(1), day(2000)], dayMs, [day(999), day(1000), true]],
])("the span for %s", (_, ends, spanMs, [from, to, runsIntoFuture]) => {
  expect(extentOf(ends, spanMs, nowMs)).toEqual({ from, to, runsIntoFuture });
});
