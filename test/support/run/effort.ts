/** Benchmarks and `npm run bad-days` use the helpers of the tests, too. */
export const isTestRun = /\.(?:test|install|soak)\.ts$/.test(Bun.main);

/** `npm run soak` sets `ATOLL_SOAK=1`. It adds repetitions, seeds, sizes and costly variants to the full run. */
export const isSoak = process.env["ATOLL_SOAK"] === "1";

/** `ATOLL_FULL=1` gives tests their full size, and adds the files `*.slow.test.ts`. `.ci/run` sets it. */
export const isFull = isSoak || process.env["ATOLL_FULL"] === "1";

/** A test file that runs on its own does not wait for the optimizer. Full runs and benchmarks do. */
export const buildQuality = isTestRun && !isFull ? "draft" : "optimized";

/** Chooses a size, or a number of seeds. */
export function effort<T>(usual: T, full: T): T {
  return isFull ? full : usual;
}

/** Chooses a size that is too costly for CI. Benchmarks get that of the soak. */
export function orSoak<T>(usual: T, soak: T): T {
  return isSoak || !isTestRun ? soak : usual;
}

/** Returns all variants of a test with full effort, and otherwise the first `count`. */
export function firstOf<T>(count: number, variants: readonly T[]): readonly T[] {
  return isFull ? variants : variants.slice(0, count);
}
