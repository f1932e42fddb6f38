/** A box that has a site: its record, and the rules by which members change their names, leave, and are given up. */

import { assert } from "../base/assert.ts";
import { BACKS_UP_CONFIGURATION } from "./backup-plan.ts";
import { stalledOwner } from "./durable.ts";
import type { Answer } from "./report.ts";
import { shapeProblem } from "./shape.ts";
import { isNewerText, learned, noText, type SharedText } from "./shared-state.ts";
import { type BoxRecord, type Member, mergeSites, type Site, withMember } from "./site.ts";
import type { SilentBox, Survey } from "./survey.ts";

/** Each change makes a new record, by which the keeper sees that it has to be saved. */
export class Membership {
  constructor(public record: BoxRecord) {}

  get site(): Site {
    return this.record.site;
  }

  /** The box makes its first record with its own entry, and refuses a file without it. */
  get own(): Member {
    return memberOf(this.site, this.record.id);
  }

  /** Every change of the site is a merge, so none can take back what another box has learned. */
  merge(other: Site): void {
    assert(other.id === this.site.id, "sites do not merge");
    const site = mergeSites(this.site, other);
    if (site !== this.site) this.record = { ...this.record, site };
  }

  get shared(): SharedText {
    return this.record.shared ?? noText;
  }

  setShared(shared: SharedText): void {
    assert(!isNewerText(this.shared, shared), "no text and no promise is taken back");
    if (shared === this.shared) return;
    this.record = { ...this.record, shared };
    // A box of release 0.3.0 drops this line when it applies a file. That must not resume the backups of password hashes.
    if (shared.text.split("\n").includes(`${BACKS_UP_CONFIGURATION} no`))
      this.merge({ ...this.site, backsUpConfiguration: false });
  }

  learnText(answers: readonly Answer[]): void {
    const reports = answers.flatMap(
      (answer) =>
        ("report" in answer && answer.report.site?.id === this.site.id && answer.report.shared) ||
        [],
    );
    this.setShared(reports.reduce(learned, this.shared));
  }

  setState(id: string, state: Member["state"]): void {
    assert(id === this.record.id || state === "gone", "a box changes only its own entry");
    this.merge(changeMember(this.site, id, { state }));
  }

  /** A record has the ID of the run that has made it. */
  takeName(name: string, runId: string, list: readonly string[]): void {
    const { own } = this;
    const isProvisional = own.id === runId && own.joinedAs === own.name && !list.includes(own.name);
    this.merge(renamed(this.site, own, name, isProvisional && list.includes(name)));
  }

  setVoter(voterId: string | undefined): void {
    if (voterId === undefined || voterId === this.own.voterId) return;
    this.merge(changeMember(this.site, this.record.id, { voterId }));
  }

  addNodes(count: 1 | -1): void {
    this.record = { ...this.record, nodeCount: this.record.nodeCount + count };
  }

  end(): void {
    assert(this.own.state === "gone", "only a box that is gone ends");
    this.record = { ...this.record, hasEnded: true };
  }
}

function memberOf({ members }: Site, id: string): Member {
  const member = members.find((each) => each.id === id);
  assert(member !== undefined, "no entry is ever removed from a site");
  return member;
}

function changeMember(site: Site, id: string, change: Partial<Member>): Site {
  const member = memberOf(site, id);
  return withMember(site, { ...member, ...change, version: member.version + 1 });
}

/**
 * A box that comes to an address with its files takes nobody's place there, and no earlier box takes its own. `isLate`: it
 * has not moved, but had to join under its address, because its call to its own name was not answered in time.
 */
export function renamed(site: Site, member: Member, name: string, isLate = false): Site {
  if (name === member.name) return site;
  const isSeat = site.seats.some((seat) => seat.name === name);
  const joinedAs = site.wasWhole ? (isLate ? name : "") : isSeat ? name : member.joinedAs;
  return changeMember(site, member.id, { name, joinedAs, generation: nextGeneration(site) });
}

export function nextGeneration({ members }: Site): number {
  return Math.max(0, ...members.map(({ generation }) => generation)) + 1;
}

/** Returns true if each member and each of its nodes has TLS now. */
export function canEncrypt({ isComplete, boxes, nodes }: Survey): boolean {
  return (
    isComplete &&
    boxes.every(({ report }) => report.shared) &&
    nodes.every(({ site }) => site?.hasTls)
  );
}

/** Returns the members without those that may leave. Of several, only so many may that a site remains. */
export function staying({ site, boxes, awaited }: Survey): Member[] {
  let members = [...boxes, ...awaited].map(({ member }) => member);
  for (const leaver of members.filter(({ state }) => state === "leaving")) {
    const rest = members.filter((member) => member !== leaver);
    if (shapeProblem(site.shape, rest) === undefined) members = rest;
  }
  return members;
}

/** Returns why the site cannot do without this member, or undefined. */
export function removalProblem(survey: Survey, id: string): string | undefined {
  const problem = shapeProblem(
    survey.site.shape,
    staying(survey).filter((member) => member.id !== id),
  );
  return problem && `let another box join first: ${problem}`;
}

export type Dismissal =
  | { readonly kind: "granted"; readonly site: Site }
  | { readonly kind: "refused"; readonly reason: string };

/** Returns the site without the silent box that an operator means, or why that cannot be given up. */
export function dismissal(survey: Survey, name: string, losesData: boolean): Dismissal {
  const refuse = (reason: string): Dismissal => ({ kind: "refused", reason });
  const isMeant = ({ member, shown }: Pick<SilentBox, "member" | "shown">): boolean =>
    [member.name, shown].includes(name);
  const { site, heir, lostOwnerIds } = survey;
  const box = survey.silent.find(isMeant);
  if (box === undefined && !survey.boxes.some(isMeant)) {
    return refuse(`the site has no box ${name}`);
  }
  // A box that answers can hand over its data first. But it may have lost the folder of one node.
  if (box === undefined && !(losesData && survey.isComplete && lostOwnerIds.length > 0)) {
    return refuse(`${name} answers; run atoll leave on that box`);
  }
  // Otherwise each side of a split network could give up the other, and become a majority.
  if (!survey.isMajority()) {
    return refuse("this box does not reach the majority of the boxes; let more boxes join first");
  }
  // The rest must still survive the loss of a box. With a successor, their number stays the same.
  const isRemoval = box !== undefined && box.successor === undefined;
  const problem = isRemoval ? removalProblem(survey, box.member.id) : undefined;
  if (problem !== undefined) return refuse(problem);
  const rest = box === undefined ? site : changeMember(site, box.member.id, { state: "gone" });
  if (stalledOwner(survey) && !losesData) {
    return refuse(
      `the site confirms no writes, and ${name} may have confirmed ones that the others lack; start it again, or give them up with --lose-data`,
    );
  }
  if (survey.unserved.length === 0) return { kind: "granted", site: rest };
  // Their slots would get a second primary.
  if (survey.unattendedIds.length > 0) {
    return refuse(
      "the nodes of a silent box still serve slots; start that box again, or stop them there with atoll down",
    );
  }
  // Data that still exists is never given up, even with --lose-data.
  if (heir !== undefined) {
    return refuse(
      `${heir.shown} has the data of a lost primary; wait for its election, or run atoll recover`,
    );
  }
  if (losesData) return { kind: "granted", site: { ...rest, abandoned: lostOwnerIds } };
  return refuse(
    "some slots have no copy on an answering box; with --lose-data they begin again without keys",
  );
}
