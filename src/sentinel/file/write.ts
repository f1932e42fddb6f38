import type { Context } from "../context.ts";

/** Whole lines, without their ends. */
export function sentinelLines(_context: Context): { key: string; text: string }[] {
  return [];
}

/** `words` are those after `sentinel`. An old line whose key no new line has is dropped. */
export function keyOfLine(words: readonly string[]): string {
  return words.join(" ");
}
