/**
 * Parses and validates the option values of `atoll uplink`, which are also used by the `uplink-*` directives in a
 * site's shared configuration. Each error message is a clause to follow the option's name, and never quotes the value.
 */
import { type Address, addressText, isHostName, withoutBrackets } from "../base/net/address.ts";
import { ipBytes, PORT_MAX } from "../base/net/ip.ts";
import { dayMs, parseDuration } from "../base/text/duration.ts";

export interface Centre extends Address {
  readonly hasTls: boolean;
  readonly database: number;
}

const urlPattern = /^(rediss?):\/\/(\[[^\]]+\]|[^:@/[\]]+)(?::(\d{1,5}))?(?:\/(\d{1,4})?)?$/;

/** Parses a URL of the form `redis[s]://host[:port][/database]`. Returns undefined if it is invalid. */
export function parseCentre(text: string): Centre | undefined {
  const [, scheme, name = "", port = 6379, database = 0] = urlPattern.exec(text) ?? [];
  const host = withoutBrackets(name);
  const isValid =
    (isHostName(host) || ipBytes(host) !== null) && Number(port) >= 1 && Number(port) <= PORT_MAX;
  if (scheme === undefined || !isValid) return undefined;
  return { host, port: Number(port), hasTls: scheme === "rediss", database: Number(database) };
}

/** Returns the address by which an outbox knows its centre. Turning TLS on does not change it. */
export function centreName({ host, port, database }: Centre): string {
  return addressText(host.toLowerCase(), port) + (database === 0 ? "" : `/${database}`);
}

export function centreProblem(text: string): string | undefined {
  if (parseCentre(text) !== undefined) return undefined;
  // redis-cli treats a single word before the @ as a password, so a user name is not allowed in the URL either.
  return /@|password=/i.test(text)
    ? "must not have a password or a user name in it, because others could read them. " +
        "Use the separate settings for the user and the password file"
    : "must look like rediss://centre.example.org:6380, or redis:// without TLS";
}

export function userProblem(text: string): string | undefined {
  return /^[!-~]{1,256}$/.test(text) ? undefined : "needs a user's name in ASCII, without spaces";
}

export function databaseProblem(text: string): string | undefined {
  return /^\d{1,4}$/.test(text) ? undefined : "needs the number of a database";
}

const patternsMax = 16;

export function patternsProblem(patterns: readonly string[]): string | undefined {
  return patterns.length >= 1 && patterns.length <= patternsMax && !patterns.includes("")
    ? undefined
    : `needs 1 to ${patternsMax} patterns such as readings:*`;
}

const rateUnits: Readonly<Record<string, number>> = { k: 1e3, kb: 2 ** 10, m: 1e6, mb: 2 ** 20 };

/** Parses a rate into bytes per second. The units are the same as in redis.conf. */
export function parseRate(text: string): number | undefined {
  const [, count, unit = ""] = /^(\d{1,9})([km]b?)?$/.exec(text.toLowerCase()) ?? [];
  const rate = Number(count) * (rateUnits[unit] ?? 1);
  return rate >= 100 ? rate : undefined;
}

export function rateProblem(text: string): string | undefined {
  return parseRate(text)
    ? undefined
    : "needs a rate of at least 100 bytes per second, such as 20kb";
}

export const timeRange = { bareUnit: "s", minMs: 10, maxMs: dayMs } as const;

/**
 * Parses `uplink-interval`. It accepts only whole numbers up to the unit `h`, like the previous release, whose boxes
 * read the same shared configuration.
 */
export function parseTime(text: string): number | undefined {
  const { bareUnit, minMs, maxMs } = timeRange;
  const ms = /^\d{1,8}(?:ms|[smh])?$/.test(text) ? parseDuration(text, bareUnit) : undefined;
  return ms !== undefined && ms >= minMs && ms <= maxMs ? ms : undefined;
}

export function timeProblem(text: string): string | undefined {
  return parseTime(text) ? undefined : "needs a time from 10ms to 24h, such as 500ms, 30s or 5m";
}

export function lengthProblem(text: string): string | undefined {
  return /^[1-9]\d{0,11}$/.test(text)
    ? undefined
    : "needs a number of entries above 0, such as 1000000";
}

/**
 * Parses a retention, which must be in hours or days. A bare number would be ambiguous, and a user might write `6m` to
 * mean six months.
 */
export function parseRetention(text: string): number | undefined {
  return /^[1-9]\d{0,4}[hd]$/.test(text) ? parseDuration(text, "ms") : undefined;
}

export function retentionProblem(text: string): string | undefined {
  return parseRetention(text)
    ? undefined
    : "needs hours or days with their unit, such as 48h or 365d";
}

export function groupsProblem(text: string): string | undefined {
  return /^\d{1,3}$/.test(text) ? undefined : "needs a number of consumer groups from 0 to 999";
}
