import { expect, test } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import { assign } from "../../../src/keeper/assignment.ts";

const items = [0, 1, 2, 3];
const places = [0, 1, 2];

test("no other assignment is cheaper", () => {
  for (let seed = 0; seed < 30; seed++) {
    const prng = new Prng(seed);
    const costs = items.map(() => places.map(() => prng.below(10)));
    const cost = (item: number, place: number): number => costs[item]![place]!;
    const total = (chosen: number[][]): number => {
      const counts = places.map(() => 0);
      const prices = chosen.flatMap((own, item) =>
        own.map((at) => cost(item, at) + 3 * counts[at]!++),
      );
      return prices.reduce((sum, price) => sum + price);
    };
    // Each item gets two places, and so leaves out one.
    const all = Array.from({ length: 3 ** 4 }, (_, code) =>
      items.map((item) => places.filter((at) => at !== Math.floor(code / 3 ** item) % 3)),
    );
    const given = assign({ items, places, countEach: 2, cost, crowding: (_, count) => 3 * count });
    expect(total([...given.values()].map((own) => [...own]))).toBe(Math.min(...all.map(total)));
  }
});

test("an item gets fewer places if no more are possible", () => {
  const cost = (_: number, place: number) => (place === 1 ? 0 : undefined);
  const given = assign({ items: [0], places, countEach: 2, cost, crowding: () => 0 });
  expect(given.get(0)).toEqual(new Set([1]));
});
