/**
 * Finds the boxes that run on one machine, for `health.ts`. That is only a note, so that a trial site can be healthy.
 */
import { listed } from "../base/text/format.ts";
import { type Cause, usualCause } from "../health/cause.ts";
import type { Survey } from "./survey.ts";

export function machineNotes({ boxes }: Survey): Cause[] {
  const known = boxes.filter(({ report }) => report.bootId !== undefined);
  return [...Map.groupBy(known, ({ report }) => report.bootId).values()]
    .filter((group) => group.length > 1)
    .map((group) => listed(group.map(({ shown }) => shown).sort()))
    .map((subject) => usualCause("machine-shared", { subject }));
}
