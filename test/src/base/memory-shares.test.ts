import { expect, test } from "bun:test";
import { dataCeiling, engineBudget } from "../../../src/base/memory-shares.ts";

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
