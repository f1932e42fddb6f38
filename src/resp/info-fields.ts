/** Reads the replies of INFO and CLUSTER INFO, from Atoll, Redis and Valkey. */

export function infoText(info: string, field: string): string | undefined {
  // No regular expression: the dashboard reads thousands of fields at a time.
  const name = `${field}:`;
  const start = info.startsWith(name) ? 0 : info.indexOf(`\n${name}`) + 1;
  if (!info.startsWith(name, start)) return undefined;
  const end = info.indexOf("\n", start);
  return info.slice(start + name.length, end < 0 ? undefined : end).trimEnd();
}

/** Returns undefined if the field is missing or has no number. */
export function infoNumber(info: string, field: string): number | undefined {
  const value = Number(infoText(info, field) || Number.NaN);
  return Number.isFinite(value) ? value : undefined;
}

/** Returns `major * 100 + minor`. Atoll and Valkey have a version for "redis" too, which is for client libraries. */
export function infoVersion(
  info: string,
  product: "atoll" | "valkey" | "redis",
): number | undefined {
  const version = infoText(info, `${product}_version`);
  if (version === undefined) return undefined;
  const [, major = 0, minor = 0] = /^(\d+)\.(\d+)/.exec(version) ?? [];
  return Number(major) * 100 + Number(minor);
}

/** Reads lines such as `role:master`, or with "=" the parts of a value. Texts without the separator are left out. */
export function infoPairs(texts: readonly string[], separator: ":" | "="): Map<string, string> {
  const pairs = new Map<string, string>();
  for (const text of texts) {
    const at = text.indexOf(separator);
    if (at > 0) pairs.set(text.slice(0, at), text.slice(at + 1));
  }
  return pairs;
}

/** Reads a value such as `calls=3,usec=20`. */
export function infoParts(value = ""): Map<string, string> {
  return infoPairs(value.split(","), "=");
}

/** Returns the title and the fields of each section, in the server's order. */
export function infoSections(info: string): [title: string, fields: Map<string, string>][] {
  return `\r\n${info}`
    .split("\r\n# ")
    .slice(1)
    .map((section) => {
      const [title = "", ...lines] = section.split("\r\n");
      return [title, infoPairs(lines, ":")];
    });
}

export interface DatabaseInfo {
  readonly database: number;
  readonly keys: number;
  readonly expires: number;
  readonly averageTtlMs: number;
}

/** Returns the databases that the section Keyspace lists. */
export function infoDatabases(info: string): DatabaseInfo[] {
  const section = info.slice(Math.max(0, info.lastIndexOf("# Keyspace")));
  const lines = section.matchAll(/^db(\d+):keys=(\d+)(?:,expires=(\d+))?(?:,avg_ttl=(\d+))?/gm);
  return Array.from(lines, ([, database, keys, expires = 0, averageTtlMs = 0]) => ({
    database: Number(database),
    keys: Number(keys),
    expires: Number(expires),
    averageTtlMs: Number(averageTtlMs),
  }));
}

export function infoKeyCount(info: string): number {
  return infoDatabases(info).reduce((sum, { keys }) => sum + keys, 0);
}

/** Returns the replicas that a server lists, unchecked. Tools such as `redis-cli --rdb` have the port 0. */
export function infoReplicas(info: string): { host: string; port: number }[] {
  const lines = info.matchAll(/^slave\d+:ip=([^,\r\n]*),port=(\d+)/gm);
  return Array.from(lines, ([, host = "", port]) => ({ host, port: Number(port) }));
}
