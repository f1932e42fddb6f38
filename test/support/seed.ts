/** Seeds of random tests. `ATOLL_SEED` sets both, to repeat a run or to try another. */
const given = process.env["ATOLL_SEED"];

/** The same in every run, so that `npm test` has one result for one commit. */
export const testSeed = Number(given ?? 749_326_901);

/** New in every run: soaks search for faults. */
export const soakSeed = Number(given ?? Date.now() % 0x7fffffff);
