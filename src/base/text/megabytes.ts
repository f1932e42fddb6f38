/**
 * Formats a size in megabytes for display. The rounded forms give whole megabytes: use `"rounded up"` for a
 * requirement, and `"rounded down"` for an allowance.
 */
export function megabytes(
  bytes: number,
  form: "tenths" | "rounded up" | "rounded down" = "tenths",
): string {
  const count = bytes / 2 ** 20;
  if (form === "tenths") return `${count.toFixed(1)} MB`;
  return `${form === "rounded up" ? Math.ceil(count) : Math.floor(count)} MB`;
}

/** Rounds a size down to whole megabytes. */
export function inWholeMegabytes(bytes: number): number {
  return bytes - (bytes % 2 ** 20);
}

/** Returns the highest value of `maxmemory` in whole megabytes that is within this size, such as `153mb`. */
export function maxmemoryText(bytes: number): string {
  return `${Math.floor(bytes / 2 ** 20)}mb`;
}
