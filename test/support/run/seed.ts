/** Seeds of random tests. `ATOLL_SEED` sets all of them, to repeat a run or to try another. */
import { Prng } from "../../../src/base/prng.ts";

/** Returns the seed that the user has chosen, or else the test's own. */
export function seedOr(usual: number): number {
  return Number(process.env["ATOLL_SEED"] ?? usual);
}

/** The same in every run, so that `npm test` has one result for one commit. */
export const testSeed = seedOr(749_326_901);

/** New in every run: soaks search for faults. */
export const soakSeed = seedOr(Date.now() % 0x7fffffff);

/** Returns a generator of unsigned 32-bit integers. Failure messages should contain the seed. */
export function seeded(seed: number): () => number {
  const prng = new Prng(seed);
  return () => prng.uint32();
}
