/** Formats bytes as INFO's `_human` fields: `1.50M` (bytesToHuman in Redis's server.c). */
export function humanBytes(bytes: number): string {
  if (bytes < 1024) return `${bytes}B`;
  let value = bytes;
  for (const unit of ["K", "M", "G", "T", "P"]) {
    value /= 1024;
    if (value < 1024 || unit === "P") return `${value.toFixed(2)}${unit}`;
  }
  return `${bytes}B`;
}

/** Replaces characters of a name that would break the lines of INFO commandstats and errorstats by `_`. */
export function safeName(name: string): string {
  return name.replace(/[#:\n\r]/g, "_");
}
