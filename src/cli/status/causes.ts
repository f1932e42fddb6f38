/**
 * The lines of `atoll status` that stand above the verdict on a site: its notes, and the advice that its reason leaves
 * out.
 */
import { type Cause, causeWithAdvice } from "../../health/cause.ts";
import { adviceLines } from "../../health/site.ts";

export function causeLines(causes: readonly Cause[] = [], notes: readonly Cause[] = []): string[] {
  return [
    ...notes.map((note) => `Note             ${causeWithAdvice(note)}`),
    ...adviceLines(causes).map((line) => `What to do       ${line}`),
  ];
}
