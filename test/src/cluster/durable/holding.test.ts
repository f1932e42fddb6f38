import { expect, test } from "bun:test";
import {
  allSlots,
  bitmapOf,
  type Holding,
  holdingText,
  noSlots,
  parseHolding,
  slotsIn,
} from "../../../../src/cluster/durable/holding.ts";
import { countSlots, slotNumbers, slotSet } from "../../../../src/cluster/slots/slot-bitmap.ts";

const move = { peer: 2, term: 7, version: 9, slots: "10-19:30-30" };

test.each<[string, Holding]>([
  ["", noSlots],
  ["0-16383", allSlots],
  ["0-5460:6000-6000", { slots: "0-5460:6000-6000" }],
  ["/awaited.2.7.9.10-19:30-30", { slots: "", move: { ...move, stage: "awaited" } }],
  ["0-99/offered.2.7.9.10-19:30-30", { slots: "0-99", move: { ...move, stage: "offered" } }],
  ["0-9/given.2.7.9.10-19:30-30", { slots: "0-9", move: { ...move, stage: "given" } }],
])("the text %j is written and read", (text, holding) => {
  expect(holdingText(holding)).toBe(text);
  expect(parseHolding(text)).toEqual(holding);
});

test.each([
  "5",
  "5-",
  "9-5",
  "0-16384",
  "0-5:",
  "0-5:5-9",
  "6-9:0-4",
  "0-5 6-9",
  "0-5\n",
  "0-5/",
  "0-5/taken.1.1.1.0-0",
  "0-5/given.1.1.0-0",
  "0-5/given.1.1.1.",
  "0-5/given.-1.1.1.0-0",
  "0-5/given.1.1.1.3-2",
  "0-5/given.1.1.1.0-16384",
  "0-5/given.1.1234567890123456.1.0-0",
])("the text %j is refused", (text) => {
  expect(parseHolding(text)).toBeUndefined();
});

test("equal sets of slots have equal texts", () => {
  expect(slotsIn(slotSet([16_383, 2, 0, 1, 7]))).toBe("0-2:7-7:16383-16383");
  expect(slotsIn(bitmapOf("0-3:4-9"))).toBe("0-9");
  expect(slotsIn(slotSet([]))).toBe("");
});

test("a holding with every second slot survives its text", () => {
  const slots = slotSet(Array.from({ length: 8192 }, (_, index) => 2 * index));
  const parsed = parseHolding(holdingText({ slots: slotsIn(slots) }));
  expect(bitmapOf(parsed.slots)).toEqual(slots);
});

test("bitmaps stay right when there are more than the cache holds", () => {
  const all = bitmapOf(allSlots.slots);
  expect(bitmapOf(allSlots.slots)).toBe(all);
  for (let slot = 0; slot < 600; slot++)
    expect(slotNumbers(bitmapOf(`${slot}-${slot}`))).toEqual([slot]);
  expect([all, bitmapOf(allSlots.slots)].map(countSlots)).toEqual([16_384, 16_384]);
});
