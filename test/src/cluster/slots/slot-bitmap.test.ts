/** Compares bitmaps of slots with a Set. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import {
  addSlot,
  countSlots,
  emptySlots,
  hasSlot,
  removeSlot,
  slotRanges,
  slotRangesText,
} from "../../../../src/cluster/slots/slot-bitmap.ts";
import { between, forAll, stepsOf } from "../../../support/run/property.ts";

test("slot bitmaps match a Set", async () => {
  const lengths = fc.oneof(fc.constant(1), between(1, 20), between(1, 2000));
  await forAll(20, stepsOf(fc.tuple(fc.nat(16_383), lengths, fc.nat(4)), 200), (ranges) => {
    const slots = emptySlots();
    const model = new Set<number>();
    for (const [first, length, action] of ranges) {
      for (let slot = first; slot < Math.min(16_384, first + length); slot++) {
        (action < 3 ? addSlot : removeSlot)(slots, slot);
        model[action < 3 ? "add" : "delete"](slot);
      }
    }
    expect(countSlots(slots)).toBe(model.size);
    const listed = slotRanges(slots).flatMap(([first, last]) =>
      Array.from({ length: last - first + 1 }, (_, i) => first + i),
    );
    expect(listed).toEqual([...model].sort((left, right) => left - right));
    expect(hasSlot(slots, 16_383)).toBe(model.has(16_383));
  });
  expect(slotRangesText(emptySlots())).toBe("");
  expect(slotRangesText(emptySlots().fill(255))).toBe("0-16383");
});
