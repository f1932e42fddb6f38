/** Implements the generic value operations (count, size, free, copy) for lists. */
import { Encoding } from "../../abi";
import { canAllocate, free, usableSize } from "../../base/memory";
import { lpBytes, lpCopy, lpCount } from "../listpack";
import { copyQuicklist, freeNodes, Quicklist, quicklistBytes } from "./quicklist";

/** Returns the number of elements. */
export function listCount(encoding: u32, ptr: usize): u32 {
  return encoding == <u32>Encoding.Listpack ? lpCount(ptr) : Quicklist.at(ptr).count;
}

/**
 * Returns the bytes allocated for the value. For large values, estimates them from the first `samples` nodes (0:
 * all).
 */
export function listBytes(encoding: u32, ptr: usize, samples: u32): usize {
  return encoding == <u32>Encoding.Listpack ? usableSize(ptr) : quicklistBytes(ptr, samples);
}

/**
 * Frees up to `budget` nodes and returns how many. A result below `budget` means that the whole value is freed.
 * Freeing a node costs as much as freeing one element of another type.
 */
export function listFreeSome(encoding: u32, ptr: usize, budget: u32): u32 {
  if (encoding == <u32>Encoding.Quicklist) return freeNodes(ptr, budget);
  free(ptr);
  return 0;
}

/** Returns a deep copy, or 0 when memory is short. */
export function listCopy(encoding: u32, ptr: usize): usize {
  if (encoding == <u32>Encoding.Quicklist) return copyQuicklist(ptr);
  return canAllocate(lpBytes(ptr)) ? lpCopy(ptr, lpBytes(ptr)) : 0;
}
