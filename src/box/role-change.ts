/**
 * Tells the operator how a witness can become a box with data, or the reverse, when `folder.ts` refuses to start a box
 * in its other role. Which way works depends on the boxes that would remain.
 */
import { siteFlaw } from "../keeper/reshape/record.ts";
import { type BoxRecord, soleVoterOf } from "../keeper/site.ts";
import { SITE_CONFIG } from "./paths.ts";

const LEAVE_FIRST =
  "To change that, start it as before, run atoll leave, and join again with an empty directory";

/** Returns a sentence without its full stop. */
export function roleChangeAdvice({ id, site }: BoxRecord, isWitness: boolean): string {
  const voter = soleVoterOf(site);
  if (voter?.id === id) return "This small site needs the box in its present role";
  if (voter !== undefined) return LEAVE_FIRST;
  const others = site.members.filter((member) => member.id !== id && member.state === "member");
  const flaw = siteFlaw(site, [...others, { isWitness: !isWitness }]);
  if (flaw !== undefined) return `The site needs this box in its present role: ${flaw}`;
  // A witness has no data to hand over, and a new box with its name takes its place.
  if (isWitness)
    return `To let it hold data, start it without --witness in an empty directory, with a copy of its ${SITE_CONFIG}`;
  if (siteFlaw(site, others) === undefined) return LEAVE_FIRST;
  return (
    "To change that, start it as before, let a witness with another --dir and --port join, " +
    "and then run atoll leave for this box"
  );
}
