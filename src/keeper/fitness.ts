/** Between answering and being silent: which boxes are fit for a copy or a primary, and which copies count. */
import type { Box, BoxNode, Survey } from "./survey.ts";

/** A copy must be stored, and must follow its primary. */
export function mayHoldCopy(survey: Survey, box: Box, primary: BoxNode | undefined): boolean {
  const isCut = primary !== undefined && survey.areCut(box, primary.box);
  return box.report.diskTrouble === undefined && !isCut;
}

/** A replica that is still synchronizing counts, until the keeper has waited too long for it. */
export function counts(survey: Survey, replica: BoxNode, primary: BoxNode): boolean {
  return mayHoldCopy(survey, replica.box, primary) && !survey.isOverdue(replica.box, replica.port);
}

/** Of the boxes that have a shard, one with the least handicap gets its primary. `hasIt`: this box has it now. */
export function handicapOf(survey: Survey, box: Box, hasIt: boolean): number {
  if (box.report.diskTrouble !== undefined) return 4;
  // Its nodes use the site's time. But they would not know it after a start without the others.
  if (box.report.clockTrouble !== undefined) return 3;
  // Replicas and plain ports beyond the broken link cannot reach it.
  if (isAtCut(survey, box)) return 2;
  return !hasIt && isDoubted(survey, box) ? 1 : 0;
}

function isAtCut({ cuts }: Survey, { member }: Box): boolean {
  return cuts.some((cut) => cut.includes(member));
}

export function isDoubted({ boxes }: Survey, { member }: Box): boolean {
  return boxes.some(({ report }) => report.doubtedIds?.includes(member.id));
}

/** Returns the boxes that cannot keep their copies. No copy is given up or moved while there is one. */
export function ailingBoxes(survey: Survey): Box[] {
  return survey.boxes.filter(
    (box) =>
      box.report.diskTrouble !== undefined ||
      isAtCut(survey, box) ||
      box.report.nodes.some(({ port }) => survey.isOverdue(box, port)),
  );
}
