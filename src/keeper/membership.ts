/**
 * The keeper's state for a box that belongs to a site: its stored record, and the rules for renaming members, letting
 * them leave, and removing unreachable ones.
 */

import { assert } from "../base/assert.ts";
import { BACKS_UP_CONFIGURATION } from "./backup-plan.ts";
import { stalledOwner } from "./durable.ts";
import { recordedMemoryTolerance } from "./limits.ts";
import type { Answer, BoxReport } from "./report.ts";
import { shapeFlaw } from "./shape.ts";
import { isNewerText, learned, noText, type SharedText } from "./shared-state.ts";
import { type BoxRecord, type Member, mergeSites, type Site, withMember } from "./site.ts";
import type { SilentBox, Survey } from "./survey.ts";

/**
 * Holds the box's record. Every change creates a new record object, which is how the keeper detects that it must be
 * saved.
 */
export class Membership {
  constructor(public record: BoxRecord) {}

  get site(): Site {
    return this.record.site;
  }

  /**
   * This box's member entry. It always exists: the first record is created with it, and a stored file without it is
   * rejected.
   */
  get own(): Member {
    return memberOf(this.site, this.record.id);
  }

  /**
   * Merges another copy of the site record into ours. Local changes go through here too, so they can never undo
   * something that another box has already learned.
   */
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
    // Also remember `backup-configuration no` in the site record. A box of release 0.3.0 drops that line when it
    // applies a file, which must not put password hashes back into the backups.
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

  /**
   * Updates this box's name in the site record. A box's ID is the run ID of the process that joined, so `own.id ===
   * runId` means that it has not restarted since joining.
   */
  takeName(name: string, runId: string, list: readonly string[]): void {
    const { own } = this;
    const isProvisional = own.id === runId && own.joinedAs === own.name && !list.includes(own.name);
    this.merge(renamed(this.site, own, name, isProvisional && list.includes(name)));
  }

  setVoter(voterId: string | undefined): void {
    if (voterId === undefined || voterId === this.own.voterId) return;
    this.merge(changeMember(this.site, this.record.id, { voterId }));
  }

  /** Records what the memory plan must know about this box while it is switched off. */
  setMemory({ memory, nodes, absent }: BoxReport): void {
    const { own, site } = this;
    if (memory === undefined || own.isWitness) return;
    const memoryBytes = memory.totalBytes;
    const hasCopy = nodes.some(({ slots, primaryId }) => slots.length > 0 || primaryId);
    const isEmpty = absent.length > 0 ? own.isEmpty : (site.wasWhole && !hasCopy) || undefined;
    const change = Math.abs(memoryBytes - (own.memoryBytes ?? 0));
    if (change > memoryBytes * recordedMemoryTolerance || isEmpty !== own.isEmpty)
      this.merge(changeMember(site, own.id, { memoryBytes, isEmpty }));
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
 * Returns the site with the member renamed. A box that moves to an address with its data must not be taken for the
 * replacement of a box that was there before, nor the other way round. `isLate` means that the box has not moved: it
 * joined under its IP address only because the call to its own name was not answered in time.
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

/** Returns true if all boxes and nodes answer and support TLS, so that the site can switch to encryption. */
export function canEncrypt({ isComplete, boxes, nodes }: Survey): boolean {
  return (
    isComplete &&
    boxes.every(({ report }) => report.shared) &&
    nodes.every(({ site }) => site?.hasTls)
  );
}

/**
 * Returns the members that will remain in the site. A box that has asked to leave is excluded only if the others still
 * form a valid site.
 */
export function staying({ site, boxes, awaited }: Survey): Member[] {
  let members = [...boxes, ...awaited].map(({ member }) => member);
  for (const leaver of members.filter(({ state }) => state === "leaving")) {
    const rest = members.filter((member) => member !== leaver);
    if (shapeFlaw(site.shape, rest) === undefined) members = rest;
  }
  return members;
}

/** Returns why the site cannot do without this member, or undefined. */
export function removalProblem(survey: Survey, id: string): string | undefined {
  const { shape } = survey.site;
  const rest = staying(survey).filter((member) => member.id !== id);
  const flaw = shapeFlaw(shape, rest);
  if (flaw === undefined) return undefined;
  // With a fixed number of shards and replicas, a further box with data adds no vote.
  const helps = (isWitness: boolean): boolean =>
    shapeFlaw(shape, [...rest, { isWitness }]) === undefined;
  return `let ${helps(true) && !helps(false) ? "a witness" : "another box"} join first: ${flaw}`;
}

export type Dismissal =
  | { readonly kind: "granted"; readonly site: Site }
  | { readonly kind: "refused"; readonly reason: string };

/**
 * Handles `atoll leave --box`. Returns the site record with the named unreachable box marked as gone, or the reason for
 * refusing.
 */
export function dismissal(survey: Survey, name: string, losesData: boolean): Dismissal {
  const refuse = (reason: string): Dismissal => ({ kind: "refused", reason });
  const isMeant = ({ member, shown }: Pick<SilentBox, "member" | "shown">): boolean =>
    [member.name, shown].includes(name);
  const { site, heir, lostOwnerIds } = survey;
  const box = survey.silent.find(isMeant);
  const running = box === undefined ? survey.boxes.find(isMeant) : undefined;
  if (box === undefined && running === undefined) {
    return refuse(`the site has no box ${name}`);
  }
  // Refuse to remove a box that answers, because it can hand over its data first. But allow `--lose-data` for a lost
  // primary, because the box may have lost one node's directory.
  if (running !== undefined && !(losesData && survey.isComplete && lostOwnerIds.length > 0)) {
    const advice = `${name} is still running; run atoll leave on that box`;
    const obstacle = removalProblem(survey, running.member.id);
    return refuse(obstacle === undefined ? advice : `${advice}, but ${obstacle}`);
  }
  // Require a majority. Otherwise each side of a network partition could remove the other side, and become a majority
  // itself.
  if (!survey.isMajority()) {
    return refuse(
      "this box does not reach the majority of the boxes; start the others, or repair the network. If they are lost, let more boxes join first",
    );
  }
  // The remaining boxes must still be able to survive the loss of one. That needs no check if a new box has replaced
  // this one, because the number of boxes stays the same.
  const isRemoval = box !== undefined && box.successor === undefined;
  const problem = isRemoval ? removalProblem(survey, box.member.id) : undefined;
  if (problem !== undefined) return refuse(problem);
  const rest = box === undefined ? site : changeMember(site, box.member.id, { state: "gone" });
  if (stalledOwner(survey) && !losesData) {
    return refuse(
      `the site confirms no writes, and ${name} may hold confirmed writes that the other boxes lack; start it again, or give those writes up with --lose-data`,
    );
  }
  if (survey.unserved.length === 0) return { kind: "granted", site: rest };
  // Refuse while the nodes of an unreachable box are still running as primaries, because their slots would get a second
  // primary.
  if (survey.unattendedIds.length > 0) {
    return refuse(
      "the nodes of a box that does not answer still serve slots; start that box again, or stop them there with atoll down",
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
    "some slots have no copy on an answering box; add --lose-data to bring those slots back empty",
  );
}
