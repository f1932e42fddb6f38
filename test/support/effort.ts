/** `ATOLL_FULL=1` gives tests their full size, and adds the files `*.slow.test.ts`. `.ci/run` sets it. */
export const isFull = process.env["ATOLL_FULL"] === "1";

/** Chooses a size, a number of seeds, or a list of variants. */
export function effort<T>(usual: T, full: T): T {
  return isFull ? full : usual;
}
