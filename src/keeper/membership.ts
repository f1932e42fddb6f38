/** The changes that a box makes to the members in its record. */

import { staying } from "./decide.ts";
import type { BoxReport } from "./report.ts";
import { shapeProblem, sizeOf } from "./shape.ts";
import { type BoxRecord, type Member, type Site, withMember } from "./site.ts";
import type { SilentBox, Survey } from "./survey.ts";

export function firstRecord({ id, isWitness }: BoxReport, name: string, found: Site): BoxRecord {
  const generation = Math.max(0, ...found.members.map((member) => member.generation)) + 1;
  const entry = {
    id,
    name,
    joinedAs: name,
    generation,
    isWitness,
    version: 1,
    state: "member",
  } as const;
  const site = withMember(found, entry);
  const boxes = [
    ...(site.wasWhole ? [] : site.seats),
    ...site.members.filter(({ state }) => state === "member"),
  ];
  const { nodesPerHost } = sizeOf(site.shape, [
    ...new Map(boxes.map((box) => [box.name, box])).values(),
  ]);
  return { id, site, nodeCount: isWitness ? 1 : nodesPerHost, hasEnded: false };
}

export function changeMember(site: Site, id: string, change: Partial<Member>): Site {
  const member = site.members.find((each) => each.id === id)!;
  return withMember(site, { ...member, ...change, version: member.version + 1 });
}

/** Returns why the site cannot do without this member, or undefined. */
export function removalProblem(survey: Survey, id: string): string | undefined {
  const problem = shapeProblem(
    survey.site.shape,
    staying(survey).filter((member) => member.id !== id),
  );
  return problem && `let another box join first: ${problem}`;
}

/** Returns the silent box that an operator means, or why it cannot be given up. */
export function findDismissed(
  survey: Survey,
  name: string,
  losesData: boolean,
): SilentBox | string {
  const isMeant = ({ member, shown }: Pick<SilentBox, "member" | "shown">): boolean =>
    [member.name, shown].includes(name);
  const box = survey.silent.find(isMeant);
  if (box === undefined) {
    return survey.boxes.some(isMeant)
      ? `${name} answers; run atoll leave on that box`
      : `the site has no box ${name}`;
  }
  if (!survey.isMajority())
    return "this box does not reach the majority of the boxes; let more boxes join first";
  const problem = box.successor === undefined ? removalProblem(survey, box.member.id) : undefined;
  if (problem !== undefined || survey.unserved.length === 0) return problem ?? box;
  const heir = survey.orphans.find(({ hasKeys }) => hasKeys);
  if (heir !== undefined) {
    return `${heir.shown} has the data of a lost primary; wait for its election, or send it CLUSTER FAILOVER TAKEOVER`;
  }
  return losesData
    ? box
    : "some slots have no copy on an answering box; with --lose-data they begin again without keys";
}
