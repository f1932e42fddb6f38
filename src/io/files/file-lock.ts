/** Locks files against other processes with flock(2). */
import { FFIType } from "bun:ffi";
import { systemFunctionsOnDemand } from "../system-library.ts";

/** Flags of flock(2) for an exclusive, non-blocking lock. */
const LOCK_EX = 2;
const LOCK_NB = 4;

/** Neither Bun nor Node has flock. */
const library = systemFunctionsOnDemand({
  flock: { args: [FFIType.i32, FFIType.i32], returns: FFIType.i32 },
});

/**
 * Locks an open file for this process while the descriptor is open. Returns false if another process holds the lock,
 * and undefined if the C library cannot be called.
 */
export function lockFile(descriptor: number): boolean | undefined {
  const system = library();
  return system && system.flock(descriptor, LOCK_EX | LOCK_NB) === 0;
}
