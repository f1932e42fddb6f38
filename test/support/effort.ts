/** `ATOLL_FULL=1` gives tests their full size, and adds the files `*.slow.test.ts`. `.ci/run` sets it. */
export const isFull = process.env["ATOLL_FULL"] === "1";

/** Chooses a size, or a number of seeds. */
export function effort<T>(usual: T, full: T): T {
  return isFull ? full : usual;
}

/** Returns all variants of a test with full effort, and otherwise the first `count`. */
export function firstOf<T>(count: number, variants: readonly T[]): readonly T[] {
  return isFull ? variants : variants.slice(0, count);
}
