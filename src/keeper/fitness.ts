/**
 * Assesses boxes that answer but may be unhealthy. The keeper's planning uses it to decide which boxes may hold a
 * replica or a primary, and which replicas count towards redundancy.
 */

import { soleVoterOf } from "./site.ts";
import type { Box, BoxNode, Survey } from "./survey.ts";

/**
 * Returns true if the box can hold a replica of this primary: its disk must work, and so must its link to the primary's
 * box.
 */
export function mayHoldCopy(survey: Survey, box: Box, primary: BoxNode | undefined): boolean {
  const isCut = primary !== undefined && survey.areCut(box, primary.box);
  return box.report.diskTrouble === undefined && !isCut;
}

/**
 * Returns true if the replica counts towards its shard's redundancy. A replica that is still synchronizing counts until
 * it has taken too long.
 */
export function counts(survey: Survey, replica: BoxNode, primary: BoxNode): boolean {
  return mayHoldCopy(survey, replica.box, primary) && !survey.isOverdue(replica.box, replica.port);
}

/**
 * Rates how unsuitable a box is for a shard's primary, where 0 is best. Among the boxes that hold the shard, one with
 * the lowest rating gets the primary. `hasIt` is true if the primary is on this box now.
 */
export function handicapOf(survey: Survey, box: Box, hasIt: boolean): number {
  if (box.report.diskTrouble !== undefined) return 4;
  // A primary on any other box would make a small site depend on two boxes.
  if (survey.isSmall) return Number(box.member !== soleVoterOf(survey.site));
  // A wrong clock is harmless while the nodes use the site's agreed time. But they would not know that time if the box
  // started without the other boxes.
  if (box.report.clockTrouble !== undefined) return 3;
  // If this box has a broken link to another box, the replicas and plain ports on that box could not reach a primary
  // here.
  if (isAtCut(survey, box)) return 2;
  return !hasIt && isDoubted(survey, box) ? 1 : 0;
}

function isAtCut({ cuts }: Survey, { member }: Box): boolean {
  return cuts.some((cut) => cut.includes(member));
}

export function isDoubted({ boxes }: Survey, { member }: Box): boolean {
  return boxes.some(({ report }) => report.doubtedIds?.includes(member.id));
}

/**
 * Returns the boxes that answer but cannot keep their copies up to date, because of a bad disk, a broken link or a
 * stuck node. While there is such a box, the keeper neither drops nor moves any copy.
 */
export function ailingBoxes(survey: Survey): Box[] {
  return survey.boxes.filter(
    (box) =>
      box.report.diskTrouble !== undefined ||
      isAtCut(survey, box) ||
      box.report.nodes.some(({ port }) => survey.isOverdue(box, port)),
  );
}
