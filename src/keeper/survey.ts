/**
 * A `Survey` is a snapshot of the whole site, which one box builds from the reports of one round. The keeper's rules
 * and its health check work from it.
 */

import { addressText, splitAddress } from "../base/net/address.ts";
import type { Death } from "../base/redis/deaths.ts";
import { SLOT_COUNT } from "../base/redis/hash-slot.ts";
import { type Absence, absenceCause, mismatches, silences } from "../health/box-phrases.ts";
import { type Cause, cause, causeText, usualCause } from "../health/cause.ts";
import { type Remedy, remedy } from "../health/remedy.ts";
import { causesOrQuote } from "../health/wire.ts";
import type { SlotRange } from "../resp/node-lines.ts";
import type { SiteInstructions } from "../resp/site-instructions.ts";
import type { BoxLine } from "./effects.ts";
import { boxesMax, boxesMin } from "./limits.ts";
import { common, countOf, without } from "./ranges.ts";
import {
  type AbsentNode,
  type Answer,
  type Applicant,
  type BoxReport,
  deathsIn,
  type NodeReport,
} from "./report.ts";
import { emptyStartOf, type Member, type Site, shortName, soleVoterOf, succeeds } from "./site.ts";

/** A member box that answered in this round, or this box itself. */
export interface Box {
  readonly member: Member;
  readonly report: BoxReport;
  /** The box's name as it is shown in messages. */
  readonly shown: string;
  /**
   * The IP address at which other boxes reach the box. For the local box, it is undefined while no other box is
   * connected.
   */
  readonly ip: string | undefined;
  /** The time at which the box's report arrived. */
  readonly receivedMs?: number | undefined;
}

export interface SilentBox {
  readonly member: Member;
  readonly shown: string;
  readonly silence: Absence;
  /** The replacement of this unreachable box, if a box with an empty disk has joined under the same name. */
  readonly successor: Box | undefined;
}

export interface BoxNode extends NodeReport {
  readonly box: Box;
  readonly shown: string;
}

export interface MissingNode extends AbsentNode {
  readonly box: Box;
  readonly shown: string;
}

export interface Replica extends BoxNode {
  readonly primaryId: string;
}

/**
 * Special keys in the set of overdue waits. `ELECTION` means that no replica was elected in time, and `CUT` that a link
 * between two boxes has stayed broken.
 */
export const ELECTION = "election";
export const CUT = "cut";

export function nodeKey({ member }: Box, port: number): string {
  return `${member.id} ${port}`;
}

export class Survey {
  /** The boxes that answer, including this one. They are sorted by ID, so that all boxes make the same decisions. */
  readonly boxes: Box[] = [];
  readonly silent: SilentBox[];
  /** The applicants that have answered this box, which may be one itself. */
  readonly heardApplicants: Applicant[];
  readonly nodes: BoxNode[];
  /** The primaries with slots. */
  readonly owners: BoxNode[];
  readonly replicas: Replica[];
  /** The nodes of boxes whose release is too old. They get no part in the cluster. */
  readonly refusedNodeIds: string[];
  /** If two running boxes have the same ID, their addresses, formatted for a message. */
  readonly twins: string | undefined;
  /** The broken links: pairs of running boxes in which at least one gets no answer from the other. */
  readonly cuts: readonly (readonly Member[])[];

  constructor(
    readonly site: Site,
    readonly own: BoxReport,
    answers: readonly Answer[],
    private readonly overdue: ReadonlySet<string> = new Set(),
  ) {
    const others = answers.flatMap((answer) =>
      "report" in answer && answer.report.site?.id === site.id && answer.report.runId !== own.runId
        ? answer
        : [],
    );
    const ownIp = others[0]?.ownIp ?? (this.isSmall ? ipOfName(own, answers) : undefined);
    const missing: Member[] = [];
    for (const member of site.members.filter(({ state }) => state !== "gone")) {
      const shown = shortName(member.name, own.port);
      const found = others.filter(({ report }) => report.id === member.id);
      const self = { report: own, ip: ownIp, receivedMs: undefined };
      const box = member.id === own.id ? self : found[0];
      if (box === undefined) missing.push(member);
      else
        this.boxes.push({
          member,
          shown,
          report: box.report,
          ip: box.ip,
          receivedMs: box.receivedMs,
        });
      const twin = found.find(({ report }) => report.runId !== box?.report.runId);
      if (twin !== undefined) this.twins = `${twin.ip} and ${box?.ip}`;
    }
    this.silent = missing.map((member) => ({
      member,
      shown: shortName(member.name, own.port),
      silence: silenceOf(
        answers.find(({ contact }) => contact === member.name),
        site,
      ),
      successor: this.boxes.find((box) => succeeds(box.member, member)),
    }));
    const reports = answers.flatMap((answer) => ("report" in answer ? answer.report : []));
    this.heardApplicants = distinct(
      [own, ...reports].flatMap((report) => applicantOf(report, site)),
    );
    this.cuts = this.findCuts();
    this.nodes = this.boxes.flatMap((box) =>
      this.nodesOf(box).map((node) => ({ ...node, box, shown: nodeName(box, node.port) })),
    );
    // A box that has been upgraded and has moved leaves its last refusal behind at its old address.
    this.refusedNodeIds = answers
      .flatMap((answer) => ("silence" in answer && answer.refusedNodeIds) || [])
      .filter((id) => !this.nodes.some((node) => node.id === id));
    this.owners = this.nodes.filter(({ slots }) => slots.length > 0);
    this.replicas = this.nodes.filter((node): node is Replica => node.primaryId !== undefined);
  }

  get deaths(): Death[] {
    return this.boxes.flatMap(({ report }) => deathsIn(report));
  }

  /**
   * Returns a box's nodes, with `isSynchronized` corrected by what their primaries report. A replica still reports its
   * link as up for a minute after its cable is pulled, so only the primary knows whether it is current.
   */
  private nodesOf({ report }: Box): NodeReport[] {
    const primaries = this.boxes.flatMap((box) => box.report.nodes);
    return report.nodes.map((node) => {
      if (!node.isSynchronized) return node;
      const primary = primaries.find(({ id }) => id === node.primaryId);
      // A primary checks its replicas' progress only while it accepts writes, so its `currentIds` are meaningful only
      // then.
      const isAsking = primary?.isOk && primary.slots.length > 0;
      const isBehind = isAsking && !primary.site.currentIds.includes(node.id);
      const isUncounted = primary?.durable?.currentIds.includes(node.id) === false;
      return isBehind || isUncounted ? { ...node, isSynchronized: false } : node;
    });
  }

  /**
   * Finds the pairs of running boxes whose link is broken. Both boxes of a pair, and those that reach both, must get
   * the same result, or they would undo each other's steps.
   */
  private findCuts(): Member[][] {
    const { boxes, silent, own } = this;
    const hears = ({ member, report }: Box, { id }: Member): boolean | undefined => {
      if (member.id === own.id) return boxes.some((box) => box.member.id === id);
      const isKnown = report.site?.members.some((each) => each.id === id && each.state !== "gone");
      return isKnown && report.silentIds ? !report.silentIds.includes(id) : undefined;
    };
    const running = [...boxes, ...silent]
      .map(({ member }) => member)
      .filter((member) => boxes.some((box) => hears(box, member)));
    const misses = (one: Member, other: Member): boolean =>
      boxes.some((box) => box.member === one && hears(box, other) === false);
    return running.flatMap((one, at) =>
      running
        .slice(at + 1)
        .filter((other) => misses(one, other) || misses(other, one))
        .map((other) => [one, other]),
    );
  }

  /** Returns true if that box has this one in its record of the site. */
  isRecordedBy({ report }: Box): boolean {
    return report.site?.members.some(({ id }) => id === this.own.id) === true;
  }

  areCut(one: Box, other: Box): boolean {
    return (
      one !== other &&
      this.cuts.some((cut) => cut.includes(one.member) && cut.includes(other.member))
    );
  }

  /** Returns true if the keeper has waited too long for this node to start, to load, or to become a current copy. */
  isOverdue(box: Box, port: number): boolean {
    return this.overdue.has(nodeKey(box, port));
  }

  /**
   * True if the broken links in `cuts` can be trusted. A box that has just died briefly looks like a broken link,
   * because some boxes notice its death before others.
   */
  get isCutCertain(): boolean {
    return this.silent.length === 0 || this.overdue.has(CUT);
  }

  get isElectionOverdue(): boolean {
    return this.overdue.has(ELECTION);
  }

  /** The boxes that do not answer and have not been replaced by a new box. */
  get awaited(): SilentBox[] {
    return this.silent.filter(({ successor }) => successor === undefined);
  }

  /** The empty boxes that wait for a majority or an operator (`admission.ts`). */
  get applicants(): Applicant[] {
    if (!this.site.wasWhole || this.isMajority()) return [];
    const reported = this.boxes.flatMap(({ report }) =>
      report === this.own ? [] : (report.applicants ?? []),
    );
    return distinct([...reported, ...this.heardApplicants]).filter(
      ({ id }) => !this.site.members.some((member) => member.id === id),
    );
  }

  /** True while one box votes alone. */
  get isSmall(): boolean {
    return soleVoterOf(this.site) !== undefined;
  }

  /** True if this box has the only vote, and no other box with data answers. */
  get servesAlone(): boolean {
    const { site, own, boxes } = this;
    if (soleVoterOf(site)?.id !== own.id) return false;
    return boxes.every(({ member }) => member.id === own.id || member.isWitness);
  }

  /** True if a recovery has removed boxes, and those that it has admitted in their place have not joined. */
  get lacksBoxes(): boolean {
    if (this.isSmall) return false;
    return this.site.recovery !== undefined && this.boxes.length + this.silent.length < boxesMin;
  }

  /** The names of the founding boxes that have not yet recorded themselves as members of the new site. */
  get emptySeats(): string[] {
    const { seats, members, wasWhole } = this.site;
    const names = wasWhole ? [] : seats.map(({ name }) => name);
    return names.filter((name) => !members.some(({ joinedAs }) => joinedAs === name));
  }

  /**
   * Returns true if these boxes are a majority of the site. An unreachable member counts towards the total until it
   * is removed, or replaced by a box with an empty disk. In a small site, the box that votes is the majority.
   */
  isMajority(boxes: readonly Pick<Box, "member">[] = this.boxes): boolean {
    const voter = soleVoterOf(this.site);
    if (voter !== undefined) return boxes.some(({ member }) => member === voter);
    return boxes.length * 2 > this.boxes.length + this.awaited.length + this.emptySeats.length;
  }

  /**
   * True if all member boxes and all their nodes answer. In that case, any other node that the cluster knows belongs to
   * no box.
   */
  get isComplete(): boolean {
    const lacksNodes = this.boxes.some(({ report }) => report.absent.length > 0);
    return this.silent.length === 0 && this.emptySeats.length === 0 && !lacksNodes;
  }

  /**
   * True while the site is still being created and holds no keys. In that state, lost slots are reassigned without
   * asking an operator.
   */
  get isUnused(): boolean {
    return !this.site.wasWhole && !this.nodes.some(({ hasKeys }) => hasKeys);
  }

  /** The slots that no reachable node owns. */
  get unserved(): SlotRange[] {
    return without(
      [{ first: 0, last: SLOT_COUNT - 1 }],
      this.owners.flatMap(({ slots }) => slots),
    );
  }

  /** The slots for which no reachable node knows an owner. */
  get unowned(): SlotRange[] {
    return this.nodes.map(({ unowned }) => unowned).reduce<SlotRange[]>(common, this.unserved);
  }

  /** True if every slot is owned by exactly one reachable node. */
  get isServed(): boolean {
    const claimed = countOf(this.owners.flatMap(({ slots }) => slots));
    return claimed === SLOT_COUNT && this.unserved.length === 0;
  }

  /** True if all reachable nodes agree about the owner of every slot. */
  get isAgreed(): boolean {
    return this.nodes.every(({ layout }) => layout === this.nodes[0]?.layout);
  }

  /** The replicas of primaries that do not answer. */
  get orphans(): Replica[] {
    const ids = this.nodes.map(({ id }) => id);
    return this.replicas.filter(({ primaryId }) => !ids.includes(primaryId));
  }

  /** The IDs of the slot-owning primaries that are not among the nodes that answer. */
  get lostOwnerIds(): string[] {
    const known = new Set(this.boxes.flatMap(({ report }) => report.ownerIds ?? []));
    return [...known].filter((id) => !this.nodes.some((node) => node.id === id));
  }

  /** One cause for each primary that does not serve its own files. */
  get fileRefusals(): Cause[] {
    return this.nodeCauses().filter(({ code }) => code === "files-refused");
  }

  /**
   * True if the site has served, but no node has a key or knows who owns a slot: the folders of all nodes are lost. It
   * becomes false once an operator has accepted that.
   */
  get hasLostAllNodes(): boolean {
    const { site, nodes } = this;
    if (!site.wasWhole || !this.isComplete || countOf(this.unowned) < SLOT_COUNT) return false;
    return !nodes.some(({ id, hasKeys }) => hasKeys || site.abandoned.includes(emptyStartOf(id)));
  }

  /**
   * The primaries in `lostOwnerIds` that other nodes can still reach. They are running, although their box process does
   * not answer.
   */
  get unattendedIds(): string[] {
    const reached = this.boxes.flatMap(({ report }) => report.reachedIds ?? []);
    return this.awaited.length === 0 ? [] : this.lostOwnerIds.filter((id) => reached.includes(id));
  }

  /** The replicas that could replace a lost slot-owning primary, with the highest replication offset first. */
  get candidates(): Replica[] {
    const { lostOwnerIds } = this;
    return this.orphans
      .filter(({ primaryId }) => lostOwnerIds.includes(primaryId))
      .sort((left, right) => (right.offset ?? 0) - (left.offset ?? 0));
  }

  /**
   * The best replica to replace a lost primary: the first of `candidates` that has keys or is a member of a durable
   * shard.
   */
  get heir(): BoxNode | undefined {
    return this.candidates.find(
      ({ id, hasKeys, durable }) => hasKeys || durable?.memberIds.includes(id),
    );
  }

  /** The nodes that do not answer, on the boxes that do. */
  get absentNodes(): MissingNode[] {
    return this.boxes.flatMap((box) =>
      box.report.absent.map((node) => ({ ...node, box, shown: nodeName(box, node.port) })),
    );
  }

  /** The nodes that cannot load their files. */
  get damaged(): MissingNode[] {
    return this.absentNodes.filter(({ damage }) => damage !== undefined);
  }

  followersOf(id: string): Replica[] {
    return this.replicas.filter(({ primaryId }) => primaryId === id);
  }

  /**
   * If this box has a Sentinel port, returns the data that it needs: the ports of all nodes, and the number of boxes.
   */
  sentinelInstructions(): Pick<SiteInstructions, "nodePorts" | "boxCount"> {
    if (!this.own.nodes.some(({ site }) => site.sentinelPort)) return {};
    const nodePorts = this.nodes.map(({ id, site }) => ({
      id,
      plainPort: site.plainPort ?? 0,
      sentinelPort: site.sentinelPort ?? 0,
    }));
    return { nodePorts, boxCount: this.boxes.length + this.awaited.length };
  }

  lines(): BoxLine[] {
    const lineOf = ({ id, name, isWitness, state }: Member): BoxLine => {
      const box = this.boxes.find((each) => each.member.id === id);
      const { absent = [], diskTrouble, clockTrouble } = box?.report ?? {};
      const nodes = box === undefined ? [] : this.nodesOf(box);
      const troubles = [diskTrouble ?? [], clockTrouble ?? []].flat();
      const silence = this.silent.find((box) => box.member.id === id)?.silence;
      const isOwn = id === this.own.id;
      const isLeaving = state === "leaving";
      return {
        name,
        isOwn,
        isWitness,
        isLeaving,
        ...(id === soleVoterOf(this.site)?.id && { isSoleVoter: true }),
        isApplicant: false,
        release: box?.report.release,
        troubles,
        silence,
        nodes,
        absent,
        ownSettings: box?.report.ownSettings,
        ownDirectives: box?.report.shared.ownDirectives,
        ownUsers: box?.report.shared.ownUsers,
      };
    };
    const waiting = this.applicants.map(
      ({ id, name, isWitness }): BoxLine => ({
        name,
        isOwn: id === this.own.id,
        isWitness,
        isLeaving: false,
        isApplicant: true,
        nodes: [],
        absent: [],
      }),
    );
    return [...this.boxes, ...this.silent]
      .map(({ member }) => lineOf(member))
      .concat(waiting)
      .sort((left, right) => left.name.localeCompare(right.name, "en", { numeric: true }));
  }

  /**
   * Describes the settings in which other boxes differ from this one. That is not an error, because operators change
   * these settings one box at a time.
   */
  differences(): string[] {
    const { own } = this;
    return this.boxes.flatMap(({ report, shown }) => {
      const { nodeTimeoutMs, hasOwnPassword } = report;
      const hasClients = !report.isWitness && !own.isWitness;
      return [
        nodeTimeoutMs === own.nodeTimeoutMs
          ? []
          : `${shown} has --node-timeout ${nodeTimeoutMs}, but this box has ${own.nodeTimeoutMs}`,
        hasClients && hasOwnPassword !== own.hasOwnPassword
          ? `clients need a different password on ${shown} than on this box`
          : [],
        report.sentinelName === own.sentinelName
          ? []
          : `${shown} has ${sentinelText(report)}, but this box has ${sentinelText(own)}`,
      ].flat();
    });
  }

  /** Returns the problems that the boxes have found on single nodes. */
  nodeCauses(): Cause[] {
    return this.nodes.flatMap(({ shown, causes, warning }) =>
      causesOrQuote(
        causes?.map((each) => ({ ...each, subject: shown })),
        warning ? `${shown} ${warning}` : "",
      ),
    );
  }

  /** Returns a cause for each missing box and node. */
  absenceCauses(): Cause[] {
    const seats = this.emptySeats.map((name) => shortName(name, this.own.port));
    return [
      ...this.awaited.map(({ shown, silence }) => absenceCause(shown, silence)),
      ...seats.map((subject) => usualCause("box-awaited", { subject })),
      ...(this.lacksBoxes ? [usualCause("boxes-too-few", {})] : []),
      ...this.absentNodes.map(missingNodeCause),
    ];
  }

  /** Describes each missing box and node. If a box is missing, a count such as "2 of 3 boxes" comes first. */
  absences(): string[] {
    const missingCount = this.awaited.length + this.emptySeats.length;
    const count = `${this.boxes.length} of ${this.boxes.length + missingCount} boxes`;
    return [...(missingCount > 0 ? [count] : []), ...this.absenceCauses().map(causeText)];
  }
}

/** Returns the address at which a box reaches itself under its name. */
function ipOfName({ name, runId }: BoxReport, answers: readonly Answer[]): string | undefined {
  const answer = answers.find(({ contact }) => contact === name);
  return answer && "report" in answer && answer.report.runId === runId ? answer.ip : undefined;
}

function applicantOf({ id, name, isWitness, appliesTo }: BoxReport, site: Site): Applicant[] {
  return appliesTo === site.id && name !== undefined ? [{ id, name, isWitness }] : [];
}

function distinct(applicants: readonly Applicant[]): Applicant[] {
  return [...new Map(applicants.map((each) => [each.id, each])).values()].slice(0, boxesMax);
}

function sentinelText({ sentinelName }: BoxReport): string {
  return sentinelName ? `a Sentinel port for the name ${sentinelName}` : "no Sentinel port";
}

/** Damaged files get no remedy here, because the keeper replaces them by itself unless they may be the last copy. */
function missingNodeCause({ shown: subject, reason, damage, isStarved }: MissingNode): Cause {
  if (damage !== undefined) return cause("node-damaged", { subject });
  if (isStarved) return usualCause("node-starved", { subject, boxes: "that box" });
  return usualCause(`node-${reason}`, { subject });
}

export function repairOf({ box, damage }: MissingNode): Remedy<"examine-files">[] {
  return damage ? [remedy("examine-files", { box: box.shown, command: damage.command })] : [];
}

function silenceOf(answer: Answer | undefined, site: Site): Absence {
  if (answer === undefined) return silences.mute;
  if ("silence" in answer) return answer.silence;
  const other = answer.report.site;
  if (other === undefined) return mismatches.emptied;
  return other.id === site.id ? mismatches.otherBox : mismatches.otherSite;
}

function nodeName({ member }: Box, port: number): string {
  return addressText(splitAddress(member.name).host, port);
}
