/** Reads fields from the replies of INFO and CLUSTER INFO. */

export function infoText(info: string, field: string): string | undefined {
  // No regular expression: the dashboard reads thousands of fields at a time.
  const name = `${field}:`;
  const start = info.startsWith(name) ? 0 : info.indexOf(`\n${name}`) + 1;
  if (!info.startsWith(name, start)) return undefined;
  const end = info.indexOf("\n", start);
  return info.slice(start + name.length, end < 0 ? undefined : end).trimEnd();
}

/** Returns the value of `used_memory`, or of `db0:keys`, which is part of a line. */
export function infoNumber(info: string, field: string): number | undefined {
  const match = new RegExp(`^${field}[:=](-?\\d+)`, "m").exec(info);
  return match === null ? undefined : Number(match[1]);
}
