/** Returns unused pages of the engine's memory to the operating system. */

import { FFIType, type Pointer, ptr } from "bun:ffi";
import type { SystemPages } from "../../engine/instantiate.ts";
import { systemFunctionsOnDemand } from "../system-library.ts";

/** The madvise(2) advice that frees pages. They read as zeros when they are next used. */
const MADV_DONTNEED = 4;
const MADV_NOHUGEPAGE = 15;
/** Linux has pages of 4, 16 or 64 KiB on x64 and arm64. A multiple of the largest is a multiple of each. */
const pageBytesMax = 65_536;
const pageSizes = [4096, 16_384, pageBytesMax];

const library = systemFunctionsOnDemand({
  madvise: { args: [FFIType.ptr, FFIType.u64, FFIType.i32], returns: FFIType.i32 },
});

/**
 * Returns pages of the engine's memory to the operating system. WASM memory cannot shrink, but unused pages can be
 * freed. Returns false if that fails: without the C library, the process keeps all memory that it has used.
 */
export function releaseMemory(memory: Uint8Array, address: number, length: number): boolean {
  const symbols = library();
  if (symbols === undefined) return false;
  // The kernel refuses a start inside a page, and rounds the length up, which would zero the bytes after the range.
  const first = ptr(memory, address);
  const start = Math.ceil(first / pageBytesMax) * pageBytesMax;
  const end = Math.floor((first + length) / pageBytesMax) * pageBytesMax;
  return end <= start || symbols.madvise(start as Pointer, end - start, MADV_DONTNEED) === 0;
}

/** The memory for which huge pages are turned off. Memory that has grown has a new view. */
let withSmallPages: Uint8Array | undefined;

/** Releases single pages, which the engine has aligned. */
export const systemPages: SystemPages = {
  sizeIn(memory) {
    // The kernel accepts an empty range only at the start of a page.
    const startsPage = (offset: number): boolean =>
      library()?.madvise(ptr(memory, offset), 0, MADV_DONTNEED) === 0;
    return startsPage(0) ? (pageSizes.find(startsPage) ?? 0) : 0;
  },
  release(memory, address, length) {
    // The kernel would fill the gaps again to form huge pages.
    if (memory !== withSmallPages) library()?.madvise(ptr(memory), memory.length, MADV_NOHUGEPAGE);
    withSmallPages = memory;
    library()?.madvise(ptr(memory, address), length, MADV_DONTNEED);
  },
};
