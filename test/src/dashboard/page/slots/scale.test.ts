import { expect, test } from "bun:test";
import { outlierStep, scaleOf, stepOf } from "../../../../../src/dashboard/page/slots/scale.ts";

const keys = (count) => Array.from({ length: 16_384 }, (_, slot) => ({ keys: count(slot) }));

test("an even cluster has one colour, and outliers of any size stand out", () => {
  const special = { 5: 0, 6: 50, 7: 30_000, 8: 1_000_000 };
  const slots = keys((slot) => special[slot] ?? 580 + (slot % 40));
  slots[9] = undefined;
  const scale = scaleOf(slots, "keys");
  expect([5, 6, 7, 8, 9].map((slot) => stepOf(scale, slot))).toEqual([
    0,
    1,
    outlierStep,
    outlierStep,
    undefined,
  ]);
  expect(new Set(slots.slice(10).map((_, at) => stepOf(scale, 10 + at)))).toEqual(new Set([2]));
  expect([scale.top.slice(0, 3), scale.top.length]).toEqual([[8, 7, 39], 10]);
});

test("a single key is no outlier, and traffic needs a rate", () => {
  const slots = keys((slot) => (slot === 3 ? 1 : 0));
  const scale = scaleOf(slots, "keys");
  expect([stepOf(scale, 3), scale.top]).toEqual([1, [3]]);
  slots[4] = { keys: 0, rate: { bytesIn: 5, bytesOut: 7 } };
  expect(scaleOf(slots, "traffic")).toMatchObject({ sum: 12, top: [4] });
});
