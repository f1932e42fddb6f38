/**
 * Tells the keeper when it may use a new feature. During a rolling upgrade, the members of a site run two releases.
 * Until all of them have the newer one, nothing new is stored or sent, so that the upgrade can still be taken back.
 */
import { isAtLeast } from "../base/version.ts";
import type { Survey } from "./survey.ts";

/**
 * Returns true if every member runs `release` or a later one, and so has its features. A member that does not answer
 * may have gone back to the previous release, so it counts as lacking them.
 */
export function allMembersRun({ boxes, awaited, emptySeats }: Survey, release: string): boolean {
  if (awaited.length > 0 || emptySeats.length > 0) return false;
  return boxes.every(({ report }) => isAtLeast(report.release ?? "", release));
}
