/** Measures the processor time and resource usage of the calling thread. */
import { FFIType, ptr } from "bun:ffi";
import { systemFunctions } from "../system-library.ts";

/** CLOCK_THREAD_CPUTIME_ID of clock_gettime(2) and RUSAGE_THREAD of getrusage(2). */
const threadClock = 3;
const thisThread = 1;

/** Offsets in 32-bit words: `struct timespec` is {i64 s, i64 ns}, and `struct rusage` has i64 fields. */
const nanosecondsWord = 2;
const minorFaultsWord = 16;
const rusageWords = 36;

/** Resources that the calling thread has used so far. */
export interface ThreadUsage {
  /** Returns user and system processor time, exact to the nanosecond. */
  cpuMs(): number;
  /** Returns the number of minor page faults: pages that were provided at their first use. */
  pageFaults(): number;
}

/**
 * Returns the functions that measure the calling thread. `process.threadCpuUsage` is not precise enough: it changes
 * only with the kernel's clock tick (4 ms at 250 Hz), so a turn could include the time of earlier ones.
 */
export function loadThreadUsage(): ThreadUsage {
  const symbols = systemFunctions({
    clock_gettime: { args: [FFIType.i32, FFIType.ptr], returns: FFIType.i32 },
    getrusage: { args: [FFIType.i32, FFIType.ptr], returns: FFIType.i32 },
  });
  if (symbols === undefined) return { cpuMs: roughCpuMs, pageFaults: () => 0 };
  // Has its own ArrayBuffer, because the memory of a small typed array may move.
  const words = new Uint32Array(new ArrayBuffer(rusageWords * 4));
  const address = ptr(words);
  const word = (index: number): number => words[index] as number;
  return {
    cpuMs: () => {
      symbols.clock_gettime(threadClock, address);
      return word(0) * 1000 + word(nanosecondsWord) / 1e6;
    },
    pageFaults: () => {
      symbols.getrusage(thisThread, address);
      return word(minorFaultsWord);
    },
  };
}

function roughCpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}
