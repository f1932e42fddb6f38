/** Rounds sizes to whole megabytes, for the values of `maxmemory` that Atoll suggests. */

/** Rounds a size down to whole megabytes. */
export function inWholeMegabytes(bytes: number): number {
  return bytes - (bytes % 2 ** 20);
}

/** Returns the highest value of `maxmemory` in whole megabytes that is within this size, such as `153mb`. */
export function maxmemoryText(bytes: number): string {
  return `${Math.floor(bytes / 2 ** 20)}mb`;
}
