/** The Redis version whose behaviour this server follows. Clients and tools see this version. */
export const redisVersion = "7.0.15";

/** Atoll's own version. A test checks that package.json has the same. */
export const atollVersion = "0.1.0";

/** The build defines this. It does not exist when the sources run. */
declare const BUILT_FROM_COMMIT: string | undefined;

/** The first 8 digits of the commit, with `-dirty` if the sources differed from it; or `unknown`. */
export const atollCommit = typeof BUILT_FROM_COMMIT === "string" ? BUILT_FROM_COMMIT : "unknown";

/** The commit in the form of Redis, which tools parse: 8 digits, and 1 for changed sources. */
export const gitSha = atollCommit === "unknown" ? "00000000" : atollCommit.slice(0, 8);
export const gitDirty = atollCommit.endsWith("-dirty") ? 1 : 0;
