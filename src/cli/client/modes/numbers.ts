/** Formats numbers as the C library does, so that the reports of `atoll cli` match those of redis-cli. */

/** Like `%.2f`: a number exactly between two results is rounded to the even one. `toFixed` rounds it up. */
export function fixed(value: number, digits = 2): string {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? "-nan" : value < 0 ? "-inf" : "inf";
  const isBetween =
    Number.isInteger(value * 2 ** (digits + 1)) && !Number.isInteger(value * 2 ** digits);
  if (!isBetween) return value.toFixed(digits);
  const scaled = value * 10 ** digits;
  const below = Math.floor(scaled);
  return ((below % 2 === 0 ? below : below + 1) / 10 ** digits).toFixed(digits);
}

/** A percentage such as `[05.00%]`. */
export function percentage(part: number, whole: number): string {
  return `${fixed((100 * part) / whole).padStart(5, "0")}%`;
}

/** Bytes as `1.50M`. */
export function humanBytes(bytes: number): string {
  const units = ["K", "M", "G"];
  let size = Math.abs(bytes);
  if (size < 1024) return `${bytes}B`;
  let unit = "";
  while (size >= 1024 && units.length > 0) {
    size /= 1024;
    unit = units.shift() ?? "";
  }
  return `${bytes < 0 ? "-" : ""}${fixed(size)}${unit}`;
}
