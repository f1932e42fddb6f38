/** Tells commands which Redis version the server reports, and which built-in modules it announces for that version. */
import { Redis } from "../../assembly/settings.ts";
import { type BuiltInModule, builtInModules } from "../base/redis/built-in-modules.ts";
import { redisVersion, versionNumber } from "../base/version.ts";
import type { Configuration } from "./configuration.ts";

/** Returns the Redis version that clients see. A sentinel has the commands of Redis 7.0 only, and says so. */
export function reportedVersion(configuration: Configuration): string {
  if (configuration.mode === "sentinel") return redisVersion;
  return configuration.get("reported-redis-version");
}

/** Old commands behave as in the reported version. The engine's twin is `assembly/base/reported-version.ts`. */
export function reportsAtLeast(configuration: Configuration, version: Redis): boolean {
  const text = reportedVersion(configuration);
  if (text !== parsed.text) parsed = { text, number: versionNumber(text) };
  return parsed.number >= version;
}

/** Returns what the lists of modules and of ACL categories name. The commands work with any reported version. */
export function announcedModules(configuration: Configuration): readonly BuiltInModule[] {
  return reportsAtLeast(configuration, Redis.V7_2) ? builtInModules : [];
}

let parsed = { text: "", number: 0 };
