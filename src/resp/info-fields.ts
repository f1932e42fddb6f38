/** Reads fields from the replies of INFO and CLUSTER INFO. */

export function infoText(info: string, field: string): string | undefined {
  return new RegExp(`^${field}:(.*)`, "m").exec(info)?.[1];
}

/** Returns the value of `used_memory`, or of `db0:keys`, which is part of a line. */
export function infoNumber(info: string, field: string): number | undefined {
  const match = new RegExp(`^${field}[:=](-?\\d+)`, "m").exec(info);
  return match === null ? undefined : Number(match[1]);
}
