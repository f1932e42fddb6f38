/**
 * The keeper's state for a box that belongs to a site: its stored record, and the rules for renaming members and
 * letting them leave.
 */

import { assert } from "../base/assert.ts";
import { BACKS_UP_CONFIGURATION } from "./backup-plan.ts";
import { recordedMemoryTolerance } from "./limits.ts";
import { afterRecovery, isOutranked } from "./recovery.ts";
import type { Answer, BoxReport } from "./report.ts";
import { siteFlaw, targetShape } from "./reshape/record.ts";
import { shapeAfterLoss, shapeFlaw } from "./shape.ts";
import { isNewerConfig, learned, noConfig, type SharedConfig } from "./shared-state.ts";
import {
  type BoxRecord,
  type Member,
  mergeSites,
  recoveryRankOf,
  type Site,
  soleVoterOf,
  withMember,
} from "./site.ts";
import type { Survey } from "./survey.ts";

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

  /** The site as the other boxes know it. */
  get publicSite(): Site {
    const { site, id, isApplicant } = this.record;
    return isApplicant ? { ...site, members: site.members.filter((each) => each.id !== id) } : site;
  }

  /** Takes over what the other boxes' copies of the site record have to add. */
  learnSite(answers: readonly Answer[]): void {
    // Recoveries come first, because they decide which of the other copies count.
    for (const { site: other } of this.trusted(answers)) {
      if (other === undefined || recoveryRankOf(other) <= recoveryRankOf(this.site)) continue;
      const site = afterRecovery(this.site, other, this.own, this.record.isApplicant === true);
      this.record = { ...this.record, site };
    }
    for (const { site, id } of this.trusted(answers)) {
      if (site !== undefined && id !== this.record.id) this.merge(site);
    }
  }

  private trusted(answers: readonly Answer[]): BoxReport[] {
    return answers
      .flatMap((answer) => ("report" in answer ? answer.report : []))
      .filter((report) => this.trusts(report));
  }

  private trusts(report: BoxReport): boolean {
    return report.site?.id === this.site.id && !isOutranked(this.site, report);
  }

  get shared(): SharedConfig {
    return this.record.shared ?? noConfig;
  }

  setShared(shared: SharedConfig): void {
    assert(!isNewerConfig(this.shared, shared), "no text and no promise is taken back");
    if (shared === this.shared) return;
    this.record = { ...this.record, shared };
    // Also remember `backup-configuration no` in the site record. Applying a file without that line must not put
    // password hashes back into the backups.
    if (shared.text.split("\n").includes(`${BACKS_UP_CONFIGURATION} no`))
      this.merge({ ...this.site, backsUpConfiguration: false });
  }

  learnConfig(answers: readonly Answer[]): void {
    const reports = this.trusted(answers).map(({ shared }) => shared);
    this.setShared(reports.reduce(learned, this.shared));
  }

  /** A caller that knows of another recovery is left to the next round, which merges the records first. */
  learnConfigOfCaller(caller: BoxReport): void {
    if (this.trusts(caller) && recoveryRankOf(caller.site) === recoveryRankOf(this.site))
      this.setShared(learned(this.shared, caller.shared));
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

  setHeldSlots(heldSlots: Member["heldSlots"]): void {
    if (String(heldSlots) !== String(this.own.heldSlots))
      this.merge(changeMember(this.site, this.record.id, { heldSlots }));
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

export function changeMember(site: Site, id: string, change: Partial<Member>): Site {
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

/**
 * Returns the members that will remain in the site. A box that has asked to leave is excluded only if the others still
 * form a valid site.
 */
export function staying({ site, boxes, awaited }: Survey): Member[] {
  let members = [...boxes, ...awaited].map(({ member }) => member);
  for (const leaver of members.filter(({ state }) => state === "leaving")) {
    const rest = members.filter((member) => member !== leaver);
    const voter = soleVoterOf(site);
    if (voter ? leaver !== voter : siteFlaw(site, rest) === undefined) members = rest;
  }
  return members;
}

/** Returns why the site cannot do without these members, or undefined. Applicants count as members. */
export function removalProblem(survey: Survey, ...ids: readonly string[]): string | undefined {
  const voter = soleVoterOf(survey.site);
  if (voter !== undefined)
    return ids.includes(voter.id)
      ? "let three other boxes join first: this small site depends on that box"
      : undefined;
  const { site, applicants, boxes } = survey;
  const isReplaced = ({ name }: Member): boolean => applicants.some((each) => each.name === name);
  const rest = [
    ...staying(survey).filter((member) => !ids.includes(member.id) && !isReplaced(member)),
    ...applicants,
  ];
  const target = targetShape(site);
  const isReshaped = site.reshaping !== undefined;
  const areLost = !boxes.some(({ member }) => ids.includes(member.id));
  const shape = areLost ? shapeAfterLoss(target, rest, isReshaped) : target;
  const flaw = shapeFlaw(shape, rest, isReshaped);
  if (flaw === undefined) return undefined;
  // With a fixed number of shards and replicas, a further box with data adds no vote.
  const helps = (isWitness: boolean): boolean =>
    shapeFlaw(shape, [...rest, { isWitness }], isReshaped) === undefined;
  return `let ${helps(true) && !helps(false) ? "a witness" : "another box"} join first: ${flaw}`;
}
