/** The rules for an operator's request to remove unreachable boxes, by `atoll leave --box` or `atoll recover`. */
import { hasOtherRelease } from "../health/box-phrases.ts";
import { hasEnoughApplicants, withRecovery } from "./admission.ts";
import { stalledOwner } from "./durable.ts";
import { changeMember, removalProblem } from "./membership.ts";
import { emptyStartOf, type Site } from "./site.ts";
import { carryingOnProblem, smallnessAfterLoss } from "./small/carrying-on.ts";
import { withFormerSize } from "./small/intended-size.ts";
import type { SilentBox, Survey } from "./survey.ts";

export type Dismissal =
  | { readonly kind: "granted"; readonly site: Site }
  | { readonly kind: "refused"; readonly reason: string };

/** Returns the site record with the named unreachable boxes marked as gone, or the reason for refusing. */
export function dismissal(
  survey: Survey,
  name: string,
  losesData: boolean,
  others: readonly string[] = [],
  wallMs = 0,
  isAlone = false,
): Dismissal {
  const refuse = (reason: string): Dismissal => ({ kind: "refused", reason });
  const isMeant = ({ member, shown }: Pick<SilentBox, "member" | "shown">): boolean =>
    [member.name, shown].includes(name);
  const { site, heir, lostOwnerIds, silent } = survey;
  const box = silent.find(isMeant);
  const running = box === undefined ? survey.boxes.find(isMeant) : undefined;
  const returned = others.find((other) => !silent.some(({ member }) => member.name === other));
  if (returned !== undefined) return refuse(`${returned} is no longer missing`);
  if (box === undefined && running === undefined) {
    return refuse(`the site has no box ${name}`);
  }
  // Refuse to remove a box that answers, because it can hand over its data first. But allow `--lose-data` for a lost
  // primary, because the box may have lost one node's directory.
  const hasLostNode = survey.isComplete && (lostOwnerIds.length > 0 || survey.hasLostAllNodes);
  if (running !== undefined && !(losesData && hasLostNode)) {
    const advice = `${name} is still running; run atoll leave on that box`;
    const obstacle = removalProblem(survey, running.member.id);
    return refuse(obstacle === undefined ? advice : `${advice}, but ${obstacle}`);
  }
  // Require a majority, or new boxes that make one. Otherwise each side of a network partition could remove the other
  // side, and become a majority itself.
  const isRecovery = !survey.isMajority();
  const refused = silent.find(({ silence }) => hasOtherRelease(silence));
  if (isRecovery && refused !== undefined)
    return refuse(`${refused.shown} is not lost, but ${refused.silence}`);
  if (isRecovery && !isAlone && survey.isSmall)
    return refuse("the only box that votes does not answer; start it, or run atoll recover");
  if (isRecovery && !isAlone && !hasEnoughApplicants(survey)) {
    return refuse(
      "this box does not reach the majority of the boxes; start the others, or repair the network. " +
        "If they are lost, let more boxes join first",
    );
  }
  const isServing = survey.isServed && survey.owners.every(({ isOk }) => isOk);
  if (isRecovery && !isServing && !losesData) {
    return refuse(
      "most boxes do not answer, and they may have newer data; run atoll recover to see what would be lost, " +
        "or add --lose-data to accept any loss",
    );
  }
  // The remaining boxes must still be able to survive the loss of one. That needs no check if new boxes have replaced
  // these, because the number of boxes stays the same.
  const removed = silent.filter((each) => each === box || others.includes(each.member.name));
  const ids = removed.map(({ member }) => member.id);
  const isSmaller = removed.some(({ successor }) => successor === undefined);
  const shortage = isSmaller ? removalProblem(survey, ...ids) : undefined;
  const problem = isAlone ? carryingOnProblem(survey, ids) : shortage;
  if (problem !== undefined) return refuse(problem);
  const next = isAlone ? { ...site, wasWhole: true, small: smallnessAfterLoss(survey) } : site;
  const reduced = ids.reduce(
    (record, id) => changeMember(record, id, { state: "gone" }),
    isRecovery ? withRecovery(next, survey, wallMs) : site,
  );
  const rest = ids.length > 0 ? withFormerSize(survey, reduced) : reduced;
  if (stalledOwner(survey) && !losesData) {
    return refuse(
      `the site confirms no writes, and ${name} may hold confirmed writes that the other boxes lack; ` +
        "start it again, or give those writes up with --lose-data",
    );
  }
  if (survey.unserved.length === 0) return { kind: "granted", site: rest };
  // Refuse while the nodes of an unreachable box are still running as primaries, because their slots would get a second
  // primary.
  if (survey.unattendedIds.length > 0) {
    return refuse(
      "the nodes of a box that does not answer still serve slots; start that box again, " +
        "or stop them there with atoll down",
    );
  }
  // Data that still exists is never given up, even with --lose-data.
  if (heir !== undefined) {
    return refuse(
      `${heir.shown} has the data of a lost primary; wait for its election, or run atoll recover`,
    );
  }
  if (losesData) {
    const emptyStarts = survey.nodes.slice(0, 1).map(({ id }) => emptyStartOf(id));
    return { kind: "granted", site: { ...rest, abandoned: [...lostOwnerIds, ...emptyStarts] } };
  }
  return refuse(
    "some slots have no copy on an answering box; add --lose-data to bring those slots back empty",
  );
}
