/** From the state of the site to at most one step. The more a step does for the safety of the data, the earlier it is. */
import { rangesText } from "../resp/node-lines.ts";
import { Arrangement, isFree, release } from "./arrange.ts";
import { areSeatsClaiming, isAbandoned } from "./chores.ts";
import { nextMove } from "./moves.ts";
import { bytesNeeded, place, type Shard, shardOf } from "./placement.ts";
import { countOf } from "./ranges.ts";
import { type Size, shapeProblem, sizeOf } from "./shape.ts";
import type { Member } from "./site.ts";
import type { Box, BoxNode, Survey } from "./survey.ts";
import { megabytes, type Task, type Verdict } from "./verdict.ts";

export function decide(survey: Survey): Verdict {
  if (survey.twins !== undefined) {
    return `${survey.twins} run copies of the same folder; stop one, and start it with an empty folder`;
  }
  if (!survey.isMajority()) return "no step without the majority of the boxes";
  const moving = survey.nodes.find(({ isMoving }) => isMoving);
  if (moving !== undefined) return `${moving.shown} moves slots`;
  const step = replaceBox(survey);
  if (step !== undefined) return step;
  return survey.isServed ? new Keeping(survey).next() : coverSlots(survey);
}

/** Returns true if each slot has its primary and its replicas. */
export function isWhole(survey: Survey): boolean {
  if (!survey.isComplete || !survey.isServed) return false;
  const { replicas } = sizeOf(survey.site.shape, staying(survey));
  return survey.owners.every((owner) => {
    const copies = [...shardOf(survey, owner).copies.values()];
    return copies.filter((node) => node === owner || node.isSynchronized).length > replicas;
  });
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

/** The old nodes stay known while they have slots: their replicas need them for the election. */
function replaceBox(survey: Survey): Task | undefined {
  const old = survey.silent.find(({ successor }) => successor !== undefined);
  if (old === undefined || !(survey.isServed || survey.isUnused)) return undefined;
  const action = { kind: "dismiss", memberId: old.member.id } as const;
  return { box: old.successor!, action, text: `let ${old.shown} take the place of its lost nodes` };
}

function coverSlots(survey: Survey): Verdict {
  const { unserved, unowned, nodes, owners } = survey;
  if (unserved.length === 0)
    return "two primaries have the same slots, until one learns of the other";
  if (survey.isComplete) {
    const orphan = survey.orphans.find(({ primaryId }) => isAbandoned(survey, primaryId!));
    if (orphan !== undefined) return release(orphan);
    if (areSeatsClaiming(survey) && unowned.length > 0) return "the boxes take their slots";
    const node =
      owners.toSorted(bySlots)[0] ??
      nodes.find((each) => !each.box.member.isWitness && isFree(survey, each));
    if (unowned.length > 0 && node !== undefined) {
      const action = { kind: "claim", port: node.port, slots: unowned } as const;
      return {
        box: node.box,
        action,
        text: `give ${node.shown} ${countOf(unowned)} slots that have no owner`,
      };
    }
  }
  return survey.isUnused && !survey.isComplete ? undefined : loss(survey);
}

/** If nothing can return any more, it also says what an operator can do. */
function loss(survey: Survey): string {
  const { unserved, orphans, heir, silent, boxes, lostOwnerIds } = survey;
  const slots =
    unserved.length > 3 ? `${countOf(unserved)} slots` : `the slots ${rangesText(unserved)}`;
  // Just after a move, the source's report may be newer than the target's.
  if (lostOwnerIds.length === 0 && survey.isComplete) return `${slots} change their primary`;
  if (lostOwnerIds.length > 0 && survey.unattendedIds.length === lostOwnerIds.length) {
    return `${slots} are still served, by nodes whose box is silent`;
  }
  const fact = orphans.some(({ primaryId }) => lostOwnerIds.includes(primaryId!))
    ? `${slots} have no primary until a replica takes over`
    : `no answering node has a copy of ${slots}`;
  if (survey.absences().length > 0) return fact;
  return heir === undefined
    ? `${fact}; atoll leave --box ${(silent[0] ?? boxes[0]!).shown} --lose-data lets them begin again without keys`
    : `${fact}; if none does, send CLUSTER FAILOVER TAKEOVER to ${heir.shown}`;
}

function bySlots(left: BoxNode, right: BoxNode): number {
  return countOf(left.slots) - countOf(right.slots);
}

/** The steps for a site that serves all slots. */
class Keeping {
  private readonly size: Size;
  private readonly hosts: Box[];
  private readonly leaving: Box[];
  private readonly shards: Shard[];

  constructor(private readonly survey: Survey) {
    const members = staying(survey);
    this.size = sizeOf(survey.site.shape, members);
    this.hosts = survey.boxes.filter(({ member }) => !member.isWitness);
    this.leaving = survey.boxes.filter(({ member }) => !members.includes(member));
    this.shards = survey.owners.map((owner) => shardOf(survey, owner));
  }

  next(): Verdict {
    if (!this.survey.isComplete) return this.repair();
    return this.shards.length > this.size.shards ? this.dissolve() : this.arrange();
  }

  /** While a box or a node is missing, nothing is moved and nothing is given up. */
  private repair(): Verdict {
    const reasons = this.hosts.flatMap(({ report }) => report.absent.map(({ reason }) => reason));
    // The last step may have added this node for the next one.
    if (reasons.includes("starting")) return undefined;
    const plan = this.plan(this.shards, this.hosts, false);
    const spread = this.disagreement() === undefined ? plan.spread() : undefined;
    if (spread !== undefined || reasons.includes("loading")) return spread;
    const copy = plan.synchronization() ?? this.protect(plan);
    return typeof copy === "object" ? { ...copy, isForAbsence: true } : copy;
  }

  /** Empties the shards that are too many: those of leaving boxes, and else the smallest. */
  private dissolve(): Verdict {
    const stays = ({ box }: BoxNode): number => Number(!this.leaving.includes(box));
    const shards = this.shards.toSorted(
      ({ primary: left }, { primary: right }) =>
        stays(right!) - stays(left!) || bySlots(right!, left!),
    );
    const plan = this.plan(shards, this.hosts, false);
    return (
      this.secure(plan) ??
      this.releaseStray([]) ??
      plan.shortage() ??
      nextMove(shards, shards.length - this.size.shards)
    );
  }

  private arrange(): Verdict {
    const { survey, size } = this;
    const totalBytes = this.shards.reduce((sum, { bytes }) => sum + bytes, 0);
    const needed = bytesNeeded((totalBytes * (1 + size.replicas)) / size.hosts);
    const isNew = (box: Box): boolean =>
      survey.nodes.every((node) => node.box !== box || isFree(survey, node));
    const growth = survey.site.shape.shards === undefined ? size.shards - this.shards.length : 0;
    const small = this.hosts
      .filter((box) => !this.leaving.includes(box) && isNew(box) && box.report.freeBytes < needed)
      .slice(0, growth);
    const count = size.shards - small.length;

    // A primary without slots that has a replica is a new shard, for which an earlier step has prepared.
    const prepared = survey.nodes
      .filter(({ id, slots, primaryId, box }) => {
        const isEmptyPrimary = slots.length === 0 && primaryId === undefined;
        return isEmptyPrimary && !this.leaving.includes(box) && survey.followersOf(id).length > 0;
      })
      .slice(0, count - this.shards.length);
    const bytes = totalBytes / count;
    const shards = [...this.shards, ...prepared.map((node) => shardOf(survey, node, bytes))];
    while (shards.length < count) shards.push({ primary: undefined, copies: new Map(), bytes });

    const plan = this.plan(
      shards,
      this.hosts.filter((box) => !small.includes(box)),
      true,
    );
    const [refused] = small.map(
      ({ shown, report }) =>
        `the share of ${shown} needs ${megabytes(needed)}, but it has ${megabytes(report.freeBytes)} free`,
    );
    return (
      this.secure(plan) ??
      this.releaseStray(prepared) ??
      plan.relocate() ??
      plan.shortage() ??
      nextMove(plan.shards) ??
      plan.shrink(size.nodesPerHost) ??
      this.depart(isNew) ??
      refused
    );
  }

  private plan(shards: readonly Shard[], hosts: readonly Box[], movesCopies: boolean): Arrangement {
    const replicas = Math.min(this.size.replicas, hosts.length - 1);
    const placed = place(shards, { hosts, leaving: this.leaving, replicas, movesCopies });
    return new Arrangement(this.survey, placed, replicas);
  }

  /** Returns undefined when the site is fit for steps that only improve it. */
  private secure(plan: Arrangement): Verdict {
    const [disagreement, synchronization] = [this.disagreement(), plan.synchronization()];
    return (
      (synchronization === undefined ? this.protect(plan) : undefined) ??
      disagreement ??
      (synchronization === undefined ? restart(this.survey) : undefined) ??
      plan.spread() ??
      synchronization
    );
  }

  /** A replica that has not heard of a failover yet only seems to be missing. */
  private protect(plan: Arrangement): Verdict {
    return this.survey.isAgreed ? plan.protect() : undefined;
  }

  private disagreement(): string | undefined {
    const { nodes, isAgreed } = this.survey;
    const open = nodes.find(({ hasOpenSlots }) => hasOpenSlots);
    if (open !== undefined) return `${open.shown} has an open slot; atoll cluster fix closes it`;
    const odd = nodes.find(({ isOk }) => !isOk);
    if (odd !== undefined) return `the cluster is not ok for ${odd.shown} yet`;
    return isAgreed ? undefined : "the nodes do not agree about the slots yet";
  }

  /** Frees a replica whose primary has no slots, and is to get none. */
  private releaseStray(prepared: readonly BoxNode[]): Task | undefined {
    const { nodes, owners } = this.survey;
    const primaries = [...owners, ...prepared].map(({ id }) => id);
    const stray = nodes.find(
      ({ primaryId }) => primaryId !== undefined && !primaries.includes(primaryId),
    );
    return stray && release(stray);
  }

  private depart(isEmpty: (box: Box) => boolean): Verdict {
    const [box] = this.leaving;
    if (box !== undefined) {
      if (!isEmpty(box)) return `no other box has the memory for the data of ${box.shown}`;
      return { box, action: { kind: "depart" }, text: `let ${box.shown} leave` };
    }
    const held = this.survey.boxes.find(({ member }) => member.state === "leaving");
    return held && `${held.shown} cannot leave before another box has joined`;
  }
}

export function restart(survey: Survey): Verdict {
  const box = survey.boxes.find(({ report }) => report.wantsRestart);
  if (box === undefined) return undefined;
  const isReady = isWhole(survey) && survey.nodes.every(({ isOk, isMoving }) => isOk && !isMoving);
  if (!isReady) return `${box.shown} restarts when each shard has its replicas`;
  return { box, action: { kind: "restart" }, text: `restart ${box.shown}` };
}
