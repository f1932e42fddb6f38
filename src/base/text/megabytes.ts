/**
 * Formats a size in megabytes for display. Use `"rounded up"`, which gives whole megabytes, when the size states a
 * requirement.
 */
export function megabytes(bytes: number, form: "tenths" | "rounded up" = "tenths"): string {
  const count = bytes / 2 ** 20;
  return `${form === "tenths" ? count.toFixed(1) : Math.ceil(count)} MB`;
}
