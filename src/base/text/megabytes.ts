/** Returns a size for people. What something needs is shown `"rounded up"`, in whole megabytes. */
export function megabytes(bytes: number, form: "tenths" | "rounded up" = "tenths"): string {
  const count = bytes / 2 ** 20;
  return `${form === "tenths" ? count.toFixed(1) : Math.ceil(count)} MB`;
}
