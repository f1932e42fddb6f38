/** `ATOLL_FULL=1` gives long tests their full size, as `.ci/run` does. Without it, `npm test` is quicker. */
const isFull = process.env["ATOLL_FULL"] === "1";

export function effort(usual: number, full: number): number {
  return isFull ? full : usual;
}
