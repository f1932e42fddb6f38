/** Makes the next read of a file come from the disk instead of the kernel's page cache. */
import { systemFunctionsOnDemand } from "../system-library.ts";

const POSIX_FADV_DONTNEED = 4;

const library = systemFunctionsOnDemand({
  posix_fadvise: { args: ["i32", "i64", "i64", "i32"], returns: "i32" },
});

/**
 * Drops the cached pages that lie wholly in this range, except for those that are still to be written. Returns false
 * if the system cannot do that.
 */
export function dropCachedPages(descriptor: number, start: number, length: number): boolean {
  return library()?.posix_fadvise(descriptor, start, length, POSIX_FADV_DONTNEED) === 0;
}
