/** Implements the generic value operations (count, size, free, copy) for lists. A list is always a quicklist. */
import { copyQuicklist, freeNodes, Quicklist, quicklistBytes } from "./quicklist";

/** Returns the number of elements. */
export function listCount(_encoding: u32, ptr: usize): u32 {
  return Quicklist.at(ptr).count;
}

/**
 * Returns the bytes allocated for the value. For large values, estimates them from the first `samples` nodes (0:
 * all).
 */
export function listBytes(_encoding: u32, ptr: usize, samples: u32): usize {
  return quicklistBytes(ptr, samples);
}

/**
 * Frees up to `budget` nodes and returns how many. A result below `budget` means that the whole value is freed.
 * Freeing a node costs as much as freeing one element of another type.
 */
export function listFreeSome(_encoding: u32, ptr: usize, budget: u32): u32 {
  return freeNodes(ptr, budget);
}

/** Returns a deep copy, or 0 when memory is short. */
export function listCopy(_encoding: u32, ptr: usize): usize {
  return copyQuicklist(ptr);
}
