import type { Context } from "../context.ts";

/** A line is the words after `sentinel`. Returns the line that is wrong, if there is one. */
export function loadLines(
  _context: Context,
  _lines: readonly (readonly string[])[],
): { index: number; reason: string } | undefined {
  return undefined;
}
