/** Fits the limits on client and HTTP connections into the process's limit on open files. */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import { httpSpareConnectionsMax } from "../../base/limits.ts";
import type { Logger } from "../../base/log.ts";
import type { Configuration } from "../../config/configuration.ts";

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
  const refusal = (name: "maxclients" | "http-max-connections", possible: number) =>
    configuration.get(name) <= possible
      ? undefined
      : "The operating system is not able to handle the specified number of clients, " +
        `try with ${Math.floor(possible)}`;
  configuration.onChange(["maxclients"], () =>
    refusal("maxclients", available - httpShare(configuration)),
  );
  configuration.onChange(["http-max-connections"], () => {
    if (httpShare(configuration) === 0) return undefined;
    const left = available - configuration.get("maxclients") - httpSpareConnectionsMax;
    return refusal("http-max-connections", left / httpFactor(configuration));
  });
  return true;
}

/**
 * Returns the descriptors for each of `http-max-connections`. Without REST and the dashboard the port has few
 * connections, and takes none from the clients. The dashboard may have as many again to other nodes.
 */
function httpFactor(configuration: Configuration): number {
  if (configuration.get("http-port") === 0) return 0;
  return configuration.get("http-dashboard") ? 2 : Number(configuration.get("http-rest"));
}

function httpShare(configuration: Configuration): number {
  const count = httpFactor(configuration) * configuration.get("http-max-connections");
  return count === 0 ? 0 : count + httpSpareConnectionsMax;
}

/**
 * Makes room for the connections of the HTTP port, if it serves REST or the dashboard. If the descriptors are too few
 * for both, HTTP gets what `maxclients` leaves, but at least a quarter of them, and the clients get the rest.
 */
export function reserveForHttp(configuration: Configuration, log: Logger): void {
  if (httpShare(configuration) === 0) return;
  const limit = openFilesMax();
  const available = limit - reserved - httpSpareConnectionsMax;
  const reduce = (name: "maxclients" | "http-max-connections", room: number): void => {
    const wanted = configuration.get(name);
    const possible = Math.max(1, Math.floor(room));
    if (wanted <= possible) return;
    configuration.overwrite(name, BigInt(possible));
    log.warning(
      `Current maximum open files is ${limit}. ${name} has been reduced from ${wanted} to ${possible}, ` +
        "because clients and the HTTP port share them. If you need more, increase 'ulimit -n'.",
    );
  };
  const factor = httpFactor(configuration);
  reduce(
    "http-max-connections",
    Math.max(available - configuration.get("maxclients"), available / 4) / factor,
  );
  reduce("maxclients", available - factor * configuration.get("http-max-connections"));
}

/** Returns what each open descriptor is, for example `socket:[1234]` (proc(5)). Empty without /proc. */
export function descriptorTargets(pid: number | "self" = "self"): Map<number, string> {
  const targets = new Map<number, string>();
  for (const name of attempt(() => readdirSync(`/proc/${pid}/fd`)) ?? []) {
    // The descriptor with which the directory was read is closed already.
    const target = attempt(() => readlinkSync(`/proc/${pid}/fd/${name}`));
    if (target !== undefined) targets.set(Number(name), target);
  }
  return targets;
}

/** Returns Infinity if the limit cannot be read. */
function openFilesMax(): number {
  const limits = attempt(() => readFileSync("/proc/self/limits", "latin1")) ?? "";
  return Number(/^Max open files +(\d+)/m.exec(limits)?.[1] ?? Number.POSITIVE_INFINITY);
}
