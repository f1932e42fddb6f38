/**
 * Stops the runtime from waking a server, a sentinel or a box that has nothing to do. The runtime reads these settings
 * only from the environment at its start, so a process that was started without them starts itself again.
 */
import { reclaimProcFiles } from "./file-capabilities.ts";
import { repeatStart } from "./repeat-start.ts";

/** These variables are not a stable interface of Bun. The test of this file observes the effect of each one. */
const sharedVariables: Readonly<Record<string, string>> = {
  // The timer would collect garbage every second, however little there is. `GrowthGarbage` takes its place.
  BUN_GC_TIMER_DISABLE: "1",
  // Each collection would wake a helper thread for each core, which does not pay for a heap of a few megabytes.
  BUN_JSC_numberOfGCMarkers: "1",
  // A collection would pass back and forth between the main thread and a collector thread, with a wake-up each time.
  BUN_JSC_useConcurrentGC: "0",
  // A thread would keep half a megabyte of empty heap blocks ready, and wake to replace those that were taken.
  BUN_JSC_useWarmUpMarkedBlocks: "0",
  // Under a light load, the last tier of the compiler costs more than it saves. A heavy load still reaches this
  // threshold.
  BUN_JSC_thresholdForFTLOptimizeAfterWarmUp: "1500000",
};

/**
 * The runtime would discard compiled code that has not run for some minutes. That frees little memory, and after a
 * pause a light load would stay interpreted (see `compiler-policy.ts`). This factor turns the minutes into years.
 */
export const quietVariables: Readonly<Record<string, string>> = {
  ...sharedVariables,
  BUN_JSC_codeBlockAgingLeaseMultiplier: "10000000",
};

/**
 * Whenever the runtime's event loop sleeps, a thread of the allocator looks for unused pages, by default up to every
 * 100 ms. A server sleeps in its own loop, so a longer interval would save it no wake-ups, and its memory would return
 * later.
 */
export const quietBoxVariables: Readonly<Record<string, string>> = {
  ...sharedVariables,
  MIMALLOC_PURGE_HOLES_MIN_INTERVAL: "10000",
};

/** Lists the variables that Atoll has added, to tell them from those that the user has set. */
const addedMark = "ATOLL_ADDED_VARIABLES";

/**
 * Returns the variables to add to the environment of a server that this process starts, which saves it the second
 * start.
 */
export function missingQuietVariables(wanted = quietVariables): Record<string, string> {
  const missing = Object.entries(wanted).filter(([name]) => !(name in process.env));
  if (missing.length === 0) return {};
  return { ...Object.fromEntries(missing), [addedMark]: missing.map(([name]) => name).join() };
}

/**
 * Starts the program again with the variables, if that is necessary and possible. When this function returns,
 * `process.env` is the user's environment, so other programs do not inherit the variables. Call it once, before any
 * input is read.
 *
 * `essential` has further variables, without which the process may fail. Those stay in the environment for its
 * children.
 */
export function quietenRuntime(
  wanted = quietVariables,
  essential: Readonly<Record<string, string>> = {},
): void {
  reclaimProcFiles();
  const added = process.env[addedMark];
  if (added !== undefined) {
    for (const name of [...added.split(","), addedMark]) delete process.env[name];
    return;
  }
  const missing = missingQuietVariables(wanted);
  const isEssential = Object.keys(essential).length > 0;
  // The mark alone prevents a third start, because the C library hides some variables from a process with capabilities.
  if (isEssential || addedMark in missing)
    repeatStart({ [addedMark]: "", ...missing, ...essential }, isEssential);
}
