import { expect, test } from "bun:test";
import { sharesOf, transfersOf } from "../../../../src/base/redis/slot-shares.ts";

function plan(counts: number[], weights: number[] = [], threshold?: number): string[] | undefined {
  const holders = counts.map((slotCount, node) => ({
    node,
    slotCount,
    weight: weights[node] ?? 1,
  }));
  const shares = sharesOf(holders, threshold);
  return shares && transfersOf(shares).map((it) => `${it.count} from ${it.source} to ${it.target}`);
}

test("an empty node gets its share from all others", () => {
  expect(plan([5461, 5462, 5461, 0])).toEqual([
    "1366 from 1 to 3",
    "1365 from 2 to 3",
    "1365 from 0 to 3",
  ]);
});

test("the weight 0 takes all slots, also those that remain after rounding", () => {
  expect(plan([4096, 4096, 4096, 4096], [1, 1, 1, 0])).toEqual([
    "1366 from 3 to 0",
    "1365 from 3 to 1",
    "1365 from 3 to 2",
  ]);
});

test("nothing moves within the threshold", () => {
  expect(plan([8292, 8092])).toBeUndefined();
  expect(plan([8292, 8092], [], 1)).toEqual(["100 from 0 to 1"]);
});
