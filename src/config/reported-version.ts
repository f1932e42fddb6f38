import { redisVersion } from "../base/version.ts";
import type { Configuration } from "./configuration.ts";

/** Returns the Redis version that clients see. A sentinel has the commands of Redis 7.0 only, and says so. */
export function reportedVersion(configuration: Configuration): string {
  if (configuration.mode === "sentinel") return redisVersion;
  return configuration.get("reported-redis-version");
}
