/** Allocations that the system may refuse, as it does under `ulimit -d` or `-v`. */

/** Returns whether an exception is the runtime's report that it got no memory. */
export function isRefusal(reason: unknown): boolean {
  return reason instanceof RangeError && /out of memory/i.test(reason.message);
}

/** Returns the result of `allocate`, or undefined if there was no memory for it. */
export function unlessRefused<Result>(allocate: () => Result): Result | undefined {
  try {
    return allocate();
  } catch (reason) {
    if (isRefusal(reason)) return undefined;
    throw reason;
  }
}
