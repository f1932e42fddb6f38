/** Where later versions of Redis and Valkey accept more than Redis 7.0.15, Atoll's errors list that, too. */
const longerLists: readonly (readonly [old: string, now: string])[] = [
  ["nosave, now, force", "nosave, now, force, safe, failover"],
  ["notice, warning", "notice, warning, nothing"],
  ["volatile-ttl, ", "volatile-ttl, volatile-lrm, "],
  ["allkeys-random, ", "allkeys-random, allkeys-lrm, "],
  ["on-empty-db, swapdb", "on-empty-db, swapdb, flushdb, flush-before-load"],
  ["between 1 and 128", "between 1 and 256"],
];

/** Returns an error text of Redis 7.0.15 as Atoll has it. */
export function withLaterValues(text: string): string {
  return longerLists.reduce((result, [old, now]) => result.replace(old, now), text);
}

/** Lines that the recorded Redis 7.0.15 has refused. Atoll takes them: directives.later-versions.test.ts. */
export const validInLaterVersions = ["activedefrag yes", "loglevel nothing", "io-threads 129"];
