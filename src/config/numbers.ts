/** The number formats of redis.conf. Values are bigint, because several directives go up to 2^64 - 1. */

export const int32Min = -(2n ** 31n);
export const int32Max = 2n ** 31n - 1n;
export const uint32Max = 2n ** 32n - 1n;
const int64Min = -(2n ** 63n);
export const int64Max = 2n ** 63n - 1n;
export const uint64Max = 2n ** 64n - 1n;

/**
 * Parses a number as C's `strtoll` does, but requires that the whole text is a number. Leading blanks, a sign and
 * leading zeros are allowed, the empty text is 0, and numbers beyond 64 bits become the nearest 64-bit value.
 */
export function parseLooseInteger(text: string): bigint | undefined {
  if (text === "") return 0n;
  const match = /^[ \t\n\v\f\r]*([+-]?)([0-9]+)$/.exec(text);
  if (match === null) return undefined;
  const value = match[1] === "-" ? -BigInt(match[2]!) : BigInt(match[2]!);
  return clamp(value, int64Min, int64Max);
}

/** Does the same as `parseLooseInteger` in base 8, but returns undefined for numbers beyond 64 bits. */
export function parseOctal(text: string): bigint | undefined {
  if (text === "") return 0n;
  const match = /^[ \t\n\v\f\r]*([+-]?)([0-7]+)$/.exec(text);
  if (match === null) return undefined;
  const magnitude = BigInt(`0o${match[2]}`);
  const value = match[1] === "-" ? -magnitude : magnitude;
  return value < int64Min || value > int64Max ? undefined : value;
}

const memoryUnits: Readonly<Record<string, bigint>> = {
  "": 1n,
  b: 1n,
  k: 1000n,
  kb: 1024n,
  m: 1000n ** 2n,
  mb: 1024n ** 2n,
  g: 1000n ** 3n,
  gb: 1024n ** 3n,
};

/**
 * Parses a number of bytes with a unit: `1k` is 1000, `1kb` is 1024. As in Redis, the digits may be missing (0),
 * numbers beyond 64 bits count as 2^64 - 1, and the product is taken modulo 2^64.
 */
export function parseMemory(text: string): bigint | undefined {
  const match = /^([0-9]{0,127})([a-z]{0,2})$/i.exec(text);
  if (match === null) return undefined;
  const unit = memoryUnits[match[2]!.toLowerCase()];
  if (unit === undefined) return undefined;
  const count = clamp(BigInt(match[1]!), 0n, uint64Max);
  return BigInt.asUintN(64, count * unit);
}

/** Returns the shortest exact text with a unit, as CONFIG REWRITE writes it: 1gb, 100mb, 16kb, 1000. */
export function formatMemory(bytes: bigint): string {
  for (const unit of ["gb", "mb", "kb"]) {
    const size = memoryUnits[unit]!;
    if (bytes !== 0n && bytes % size === 0n) return `${bytes / size}${unit}`;
  }
  return bytes.toString();
}

function clamp(value: bigint, low: bigint, high: bigint): bigint {
  if (value < low) return low;
  return value > high ? high : value;
}
