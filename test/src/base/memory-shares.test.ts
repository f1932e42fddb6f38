import { expect, test } from "bun:test";
import { boxEngineBudget, dataCeiling, engineBudget } from "../../../src/base/memory-shares.ts";

test.each([
  [512, 1, 416, 332],
  [512, 2, 192, 153],
  [64, 2, 16, 12],
])(
  "%d MB for %d servers gives each a budget of %d MB, and %d MB of data",
  (size, count, ...both) => {
    expect([engineBudget, dataCeiling].map((part) => part(size << 20, count) >> 20)).toEqual(both);
  },
);

test.each([
  [512, 1, 416],
  [512, 2, 192],
  [320, 1, 196],
  [320, 2, 82],
  [128, 1, 53],
])(
  "a box of %d MB with %d nodes keeps room for their runtimes and a tool",
  (size, count, budget) => {
    expect(boxEngineBudget(size << 20, count) >> 20).toBe(budget);
  },
);
