/**
 * Fits the virtual address space that the runtime, the C library and the engine reserve at startup into the limits of
 * the process.
 */
import type { MemoryBound } from "../../node/stats/memory-limit.ts";
import { addressLimit, committedBytes, isCommitStrict } from "./machine-memory.ts";

/** Above this limit, the runtime has room for its compiler on x64, which reserves 1 GiB. */
const compilerLimitBytes = 3 * 2 ** 30;
/** What must stay free: 40 MiB for a server's scripts and snapshots, and 150 for a tool. */
const keptCommitBytes = 190 * 2 ** 20;
/** The least in which a full engine can save. */
const engineCommitBytesMin = 32 * 2 ** 20;

/**
 * Returns how many addresses the engine may take. It takes them at once, so it leaves half of the machine's to other
 * programs.
 */
export function engineAddresses(
  { source, bytes, shares }: MemoryBound,
  holdsData: boolean,
  committed = committedBytes,
): number {
  if (source !== "overcommit") return bytes;
  const freeBytes = holdsData ? bytes - committed() - keptCommitBytes : 0;
  return Math.max(engineCommitBytesMin, Math.min(bytes / shares / 2, freeBytes));
}

/** Returns true if this limit explains why the runtime cannot compile. */
export function preventsCompiling({ bytes }: MemoryBound): boolean {
  return bytes < compilerLimitBytes && !("BUN_JSC_jitMemoryReservationSize" in process.env);
}

/**
 * Returns the variables that make the reservations smaller, where addresses are short and the environment lacks them.
 * They take effect only at the start of a process, so `quietenRuntime` adds them to its second start.
 */
export function missingReservationVariables(): Record<string, string> {
  const limit = addressLimit();
  const wanted = {
    // glibc reserves 64 MiB for a thread that allocates (mallopt(3)). That may leave none for the stack of the next
    // thread.
    ...(limit?.source === "ulimit-v" &&
      limit.bytes < compilerLimitBytes && { MALLOC_ARENA_MAX: "1" }),
    // The runtime would take 1 GiB for its heap, as much for compiled code, and up to 4 GiB for the shapes of objects.
    ...(isCommitStrict() && {
      MIMALLOC_ARENA_RESERVE: "0",
      BUN_JSC_jitMemoryReservationSize: `${16 << 20}`,
      // It aborts with less.
      BUN_JSC_structureHeapSizeInKB: `${64 << 10}`,
    }),
  };
  return Object.fromEntries(Object.entries(wanted).filter(([name]) => !(name in process.env)));
}
