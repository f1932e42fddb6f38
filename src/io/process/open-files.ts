import { closeSync, openSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import type { Logger } from "../../base/log.ts";
import type { Configuration } from "../../config/configuration.ts";
import { codeOf } from "../system-error.ts";

/** Descriptors reserved for files, listeners and the runtime (CONFIG_MIN_RESERVED_FDS). */
const reserved = 32;

/**
 * Reduces `maxclients` to what the limit of open files allows (adjustOpenFilesLimit in Redis's server.c), so that
 * clients never use the descriptors that nodes.conf and snapshots need. The runtime has already raised the soft limit
 * to the hard one. Returns false if there is no descriptor for even one client; the reason is in the log.
 */
export function limitMaxClients(configuration: Configuration, log: Logger): boolean {
  const limit = openFilesMax();
  const available = limit - reserved;
  if (available < 1) {
    log.warning(
      `Your current 'ulimit -n' of ${limit} is not enough for the server to start. Exiting.`,
    );
    return false;
  }
  const wanted = configuration.get("maxclients");
  if (wanted > available) {
    configuration.overwrite("maxclients", BigInt(available));
    log.warning(
      `Current maximum open files is ${limit}. maxclients has been reduced from ${wanted} to ${available} ` +
        "to compensate for low ulimit. If you need higher maxclients increase 'ulimit -n'.",
    );
  }
  configuration.onChange(["maxclients"], () =>
    configuration.get("maxclients") <= available
      ? undefined
      : "The operating system is not able to handle the specified number of clients, " +
        `try with ${available}`,
  );
  return true;
}

/** Returns true if more than `count` descriptors are open beside the reserved ones, or if none is left. */
export function usesMoreDescriptors(count: number): boolean {
  try {
    // A new descriptor has the lowest free number.
    const lowest = openSync("/", "r");
    closeSync(lowest);
    return lowest > count + reserved;
  } catch (reason) {
    return codeOf(reason) === "EMFILE";
  }
}

/** Returns what each open descriptor is, for example `socket:[1234]` (proc(5)). Empty without /proc. */
export function descriptorTargets(): Map<number, string> {
  const targets = new Map<number, string>();
  for (const name of attempt(() => readdirSync("/proc/self/fd")) ?? []) {
    // The descriptor with which the directory was read is closed already.
    const target = attempt(() => readlinkSync(`/proc/self/fd/${name}`));
    if (target !== undefined) targets.set(Number(name), target);
  }
  return targets;
}

/** Returns Infinity if the limit cannot be read. */
function openFilesMax(): number {
  const limits = attempt(() => readFileSync("/proc/self/limits", "latin1")) ?? "";
  return Number(/^Max open files +(\d+)/m.exec(limits)?.[1] ?? Number.POSITIVE_INFINITY);
}
