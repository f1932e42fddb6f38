import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { forAll, stepsOf } from "./property.ts";
import { testSeed } from "./seed.ts";

test("a failure names the seed, the fewest steps that cause it, and the error", async () => {
  const run = forAll(1, stepsOf(fc.nat(9), 200), (steps) => {
    if (steps.includes(7)) throw new Error("a seven");
  });
  await expect(run).rejects.toThrow(
    `To repeat: ATOLL_SEED=${testSeed}\nInput: [7]\nError: a seven`,
  );
});

test("every run of a model has all its steps", async () => {
  await forAll(50, stepsOf(fc.nat(), 100), (steps) => expect(steps).toHaveLength(100));
});
