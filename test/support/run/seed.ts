/** Seeds of random tests. `ATOLL_SEED` sets both, to repeat a run or to try another. */
import { Prng } from "../../../src/base/prng.ts";

const given = process.env["ATOLL_SEED"];

/** The same in every run, so that `npm test` has one result for one commit. */
export const testSeed = Number(given ?? 749_326_901);

/** New in every run: soaks search for faults. */
export const soakSeed = Number(given ?? Date.now() % 0x7fffffff);

/** Returns a generator of unsigned 32-bit integers. Failure messages should contain the seed. */
export function seeded(seed: number): () => number {
  const prng = new Prng(seed);
  return () => prng.uint32();
}
