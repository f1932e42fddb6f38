/** The changes that a box makes to the members in its record. */

import { staying } from "./decide.ts";
import type { BoxReport } from "./report.ts";
import { shapeProblem, sizeOf } from "./shape.ts";
import { type BoxRecord, type Member, type Site, withMember } from "./site.ts";
import type { SilentBox, Survey } from "./survey.ts";

export function firstRecord({ id, isWitness }: BoxReport, name: string, found: Site): BoxRecord {
  const generation = nextGeneration(found);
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

/** A box that comes to an address with its files takes nobody's place there, and no earlier box takes its own. */
export function renamed(site: Site, member: Member, name: string): Site {
  if (name === member.name) return site;
  const isSeat = site.seats.some((seat) => seat.name === name);
  const joinedAs = site.wasWhole ? "" : isSeat ? name : member.joinedAs;
  return changeMember(site, member.id, { name, joinedAs, generation: nextGeneration(site) });
}

function nextGeneration({ members }: Site): number {
  return Math.max(0, ...members.map(({ generation }) => generation)) + 1;
}

/** Returns why the site cannot do without this member, or undefined. */
export function removalProblem(survey: Survey, id: string): string | undefined {
  const problem = shapeProblem(
    survey.site.shape,
    staying(survey).filter((member) => member.id !== id),
  );
  return problem && `let another box join first: ${problem}`;
}

/** Returns the site without the silent box that an operator means, or why that cannot be given up. */
export function dismissal(survey: Survey, name: string, losesData: boolean): Site | string {
  const isMeant = ({ member, shown }: Pick<SilentBox, "member" | "shown">): boolean =>
    [member.name, shown].includes(name);
  const { site, heir, lostOwnerIds } = survey;
  const box = survey.silent.find(isMeant);
  if (box === undefined && !survey.boxes.some(isMeant)) return `the site has no box ${name}`;
  // A box that answers may have lost the folder of one node.
  if (box === undefined && !(losesData && survey.isComplete && lostOwnerIds.length > 0)) {
    return `${name} answers; run atoll leave on that box`;
  }
  if (!survey.isMajority()) {
    return "this box does not reach the majority of the boxes; let more boxes join first";
  }
  const isRemoval = box !== undefined && box.successor === undefined;
  const problem = isRemoval ? removalProblem(survey, box.member.id) : undefined;
  if (problem !== undefined) return problem;
  const rest = box === undefined ? site : changeMember(site, box.member.id, { state: "gone" });
  if (survey.unserved.length === 0) return rest;
  if (survey.unattendedIds.length > 0) {
    return "the nodes of a silent box still serve slots; start that box again, or stop them there with atoll down";
  }
  if (heir !== undefined) {
    return `${heir.shown} has the data of a lost primary; wait for its election, or send it CLUSTER FAILOVER TAKEOVER`;
  }
  return losesData
    ? { ...rest, abandoned: lostOwnerIds }
    : "some slots have no copy on an answering box; with --lose-data they begin again without keys";
}
