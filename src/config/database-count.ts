/** Says how many databases a server starts with, and whether that is too many. */
import { bytesPerDatabase, databasesMax } from "../base/limits.ts";
import { dataCeiling } from "../base/memory-shares.ts";
import type { Configuration } from "./configuration.ts";

/**
 * Cluster nodes have `cluster-databases`. With 1, clients can use only database 0, but files with keys in others must
 * still load, so that the start can end with the message of Redis.
 */
export function databaseCount(configuration: Configuration): number {
  const clusterDatabases = configuration.get("cluster-databases");
  const isShared = configuration.get("cluster-enabled") && clusterDatabases > 1;
  return isShared ? clusterDatabases : configuration.get("databases");
}

/**
 * The directives accept any number that Redis accepts, so that their errors stay the same. Only a number that leaves no
 * memory for data is refused, so a server that has worked with release 0.5.0 still starts.
 */
export function databaseProblems(configuration: Configuration, machineBytes: number): string[] {
  const count = databaseCount(configuration);
  const dataBytes = Math.max(configuration.get("maxmemory"), dataCeiling(machineBytes, 1));
  const countMax = Math.min(databasesMax, Math.floor(dataBytes / bytesPerDatabase));
  if (count <= countMax) return [];
  return [`${count} databases would take too much memory. Set far fewer than ${countMax}.`];
}
