/**
 * Judges a change of the site's secret, for `health.ts`. A change has two passes: each box first gets the new secret as
 * its second one, and later loses the old one. The site is at risk during a pass, because a password then works on some
 * boxes only. Between the passes it is healthy, with a note.
 */
import { type Cause, usualCause } from "../health/cause.ts";
import type { Survey } from "./survey.ts";

/** The entry of a node's `digests` that lists a short hash of each secret, the newest last. */
export const SECRETS_DIGEST = "the secrets that it accepts";

interface Holder {
  readonly shown: string;
  readonly newest: string;
  readonly older: string | undefined;
}

export function secretRisks(survey: Survey): Cause[] {
  const holders = holdersIn(survey);
  const current = withNewestSecret(holders);
  const blame = (
    code: "secret-missing" | "secret-outdated",
    boxes: Holder[],
    model?: Holder,
  ): Cause[] =>
    model ? boxes.map(({ shown }) => usualCause(code, { subject: shown, other: model.shown })) : [];
  const lacking = holders.filter((holder) => !current.includes(holder));
  const withBoth = current.filter(({ older }) => older !== undefined);
  // No box may drop the old secret while another has only that one, because they would lose contact.
  if (lacking.length > 0) return blame("secret-missing", lacking, withBoth[0] ?? current[0]);
  const finished = current.find(({ older }) => older === undefined);
  return blame("secret-outdated", withBoth, finished);
}

export function secretNotes(survey: Survey): Cause[] {
  const hasOlder = holdersIn(survey).some(({ older }) => older !== undefined);
  return hasOlder && secretRisks(survey).length === 0 ? [usualCause("secret-changing", {})] : [];
}

function holdersIn({ boxes }: Survey): Holder[] {
  return boxes.flatMap(({ shown, report }) => {
    const [newest, older] = report.nodes[0]?.digests?.[SECRETS_DIGEST]?.split(",").reverse() ?? [];
    return newest === undefined ? [] : { shown, newest, older };
  });
}

/**
 * Returns the boxes whose last secret no box has superseded. If there are several such secrets, the commonest counts.
 */
function withNewestSecret(holders: readonly Holder[]): Holder[] {
  const leading = holders.filter(({ newest }) => !holders.some(({ older }) => older === newest));
  const groups = Map.groupBy(leading.length > 0 ? leading : holders, ({ newest }) => newest);
  return [...groups.values()].sort((left, right) => right.length - left.length)[0] ?? [];
}
