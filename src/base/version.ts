/** The Redis version whose file formats Atoll follows. Atoll's tools, sentinels and RDB files report this version. */
export const redisVersion = "7.0.15";

/** The version that clients of a data server see, unless `reported-redis-version` sets another. */
export const defaultReportedVersion = "7.4.0";

/** Returns `major.minor.patch` as one number with a byte for each part, as in Lua's `redis.REDIS_VERSION_NUM`. */
export function versionNumber(version: string): number {
  return version.split(".").reduce((number, part) => number * 256 + Number(part), 0);
}

/** Returns true for three numbers up to 255, with dots between them. */
export function isVersion(text: string): boolean {
  const parts = text.split(".");
  return parts.length === 3 && parts.every((part) => /^(?:0|[1-9]\d*)$/.test(part) && +part < 256);
}

/** Atoll's own version. A test checks that package.json has the same. */
export const atollVersion = "0.6.0";

/** The release before this one. It is the only earlier release that runs beside this one, for a rolling upgrade. */
export const previousRelease = "0.5.0";

/** The first release whose sites can be durable with any number of boxes, and can leave that mode again. */
export const modeSwitchRelease = "0.6.0";
/** The first release in which the boxes are also the voters of a single shard that was never reshaped. */
export const boxVotersRelease = "0.6.0";
/** The first release whose boxes read deflated reports. */
export const deflatedReportsRelease = "0.6.0";

/** Returns true if `release` is `wanted` or a later one. It may have a suffix, as in "0.6.0, commit 1a2b3c4d". */
export function isAtLeast(release: string, wanted: string): boolean {
  const [number = ""] = release.split(",");
  return isVersion(number) && versionNumber(number) >= versionNumber(wanted);
}

/** Returns the release that `atoll --version` has printed. All releases end that line in the same way. */
export function releaseIn(line: string): string | undefined {
  return /\(Atoll (\d+\.\d+\.\d+)\)/.exec(line)?.[1];
}

/** The build defines this. It does not exist when the sources run. */
declare const BUILT_FROM_COMMIT: string | undefined;

/** The first 8 digits of the commit, with `-dirty` if the sources differed from it; or `unknown`. */
export const atollCommit = typeof BUILT_FROM_COMMIT === "string" ? BUILT_FROM_COMMIT : "unknown";

/** The commit in the form of Redis, which tools parse: 8 digits, and 1 for changed sources. */
export const gitSha = atollCommit === "unknown" ? "00000000" : atollCommit.slice(0, 8);
export const gitDirty = atollCommit.endsWith("-dirty") ? 1 : 0;
