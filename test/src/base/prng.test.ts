import { expect, test } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";

test("a seed gives one sequence, and the next seed another", () => {
  expect(new Prng(1).bytes(32)).toEqual(new Prng(1).bytes(32));
  expect(new Prng(1).bytes(32)).not.toEqual(new Prng(2).bytes(32));
});

test("choices have the frequency that was asked for", () => {
  const random = new Prng(0);
  const count = (isHit: () => boolean): number =>
    Array.from({ length: 6000 }, isHit).filter(Boolean).length;
  for (const face of [0, 5]) expect(count(() => random.below(6) === face)).toBeWithin(900, 1100);
  expect(count(() => random.below(6) === 6)).toBe(0);
  expect(count(() => random.chance(0.25))).toBeWithin(1400, 1600);
  expect(count(() => random.pick(["a", "b"]) === "b")).toBeWithin(2850, 3150);
});

test("IDs have the given length, and an empty list has nothing to pick", () => {
  expect(new Prng(1).hex(41)).toMatch(/^[0-9a-f]{41}$/);
  expect(() => new Prng(1).pick([])).toThrow(RangeError);
});
