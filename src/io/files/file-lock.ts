import { FFIType } from "bun:ffi";
import { systemFunctions } from "../system-library.ts";

/** flock(2): exclusive, without waiting. */
const LOCK_EX = 2;
const LOCK_NB = 4;

export type FileLock = (descriptor: number) => boolean;

/**
 * Returns a function that locks an open file for this process while the descriptor is open, and returns false if
 * another process holds the lock. Neither Bun nor Node has flock, so it is called in the C library. Returns undefined
 * if that cannot be loaded.
 */
export function loadFileLock(): FileLock | undefined {
  const symbols = systemFunctions({
    flock: { args: [FFIType.i32, FFIType.i32], returns: FFIType.i32 },
  });
  if (symbols === undefined) return undefined;
  return (descriptor) => symbols.flock(descriptor, LOCK_EX | LOCK_NB) === 0;
}
