/** Says how many databases a server starts with, and whether that is too many. */
import { databasesMax } from "../base/limits.ts";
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

/** The directives accept any number that Redis accepts, so that their errors stay the same. */
export function databaseProblems(configuration: Configuration): string[] {
  const count = databaseCount(configuration);
  if (count <= databasesMax) return [];
  return [`${count} databases would take too much memory. Set at most ${databasesMax}.`];
}
