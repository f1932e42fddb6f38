/**
 * The invariants of the site simulation. They inspect the actual nodes and disks, not the keeper's view. That view is
 * one polling round old, so the rules about replicas and the pause are waived just after a change that the keeper
 * cannot know about yet.
 */
import { hostBytesKept } from "../../../src/base/limits.ts";
import type { AdminCommand } from "../../../src/cluster/events.ts";
import type { OperatorRequest, Step } from "../../../src/keeper/effects.ts";
import { turnMsMin } from "../../../src/keeper/limits.ts";
import { countOf } from "../../../src/keeper/ranges.ts";
import { sizeOf, usualNodeCount } from "../../../src/keeper/shape.ts";
import { type BoxRecord, type Member, soleVoterOf } from "../../../src/keeper/site.ts";
import { BrokenInvariant } from "../checks.ts";
import type { Network } from "../network.ts";
import type { Box, BoxNode } from "./node.ts";

/** The time in which news reaches every box that can be reached: two rounds with calls that time out. */
const newsMs = 1000;

/** The part of the world that the rules look at. */
interface Scene {
  readonly nowMs: number;
  readonly lastFaultMs: number;
  readonly slotBytes: number;
  readonly network: Network;
  readonly boxes: readonly Box[];
  readonly nodes: readonly BoxNode[];
  noteFault(): void;
  boxAt(host: string): Box | undefined;
  nodeOf(id: string | undefined): BoxNode | undefined;
}

export function demand(isKept: boolean, breach: () => string): void {
  if (!isKept) throw new BrokenInvariant(breach());
}

export class Rules {
  /** The number of steps so far, with the changes of members and of the number of nodes. */
  stepCount = 0;
  /** The IDs of the boxes that were asked to leave, or that an operator has given up. */
  readonly released = new Set<string>();
  /** Since when a node pauses the keeper. */
  pausedMs = Number.POSITIVE_INFINITY;
  /** The IDs of the boxes under whose name one with an empty disk has joined. */
  private readonly replaced = new Set<string>();
  private mayLoseData = false;
  /** By box: when the majority last answered it. */
  private readonly heardMs = new Map<Box, number>();

  constructor(private readonly world: Scene) {}

  noteRequest(box: Box, request: OperatorRequest): void {
    const { id, site } = box.keeper!.record!;
    if (request.kind === "leave") this.released.add(id);
    if (request.kind === "stay") this.released.delete(id);
    if (request.kind !== "dismiss") return;
    this.world.noteFault();
    this.mayLoseData ||= request.losesData;
    for (const member of site.members) if (member.state === "gone") this.released.add(member.id);
  }

  noteRound(box: Box): void {
    if (hearsMajority(box)) this.heardMs.set(box, this.world.nowMs);
  }

  checkRecord(box: Box, record: BoxRecord): void {
    const { boxes } = this.world;
    const { id, members } = record.site;
    demand((box.siteId ?? id) === id, () => `${box.name} changes its site`);
    if (box.record === undefined || box.record.isApplicant) {
      const { name } = members.find((member) => member.id === record.id) as Member;
      for (const member of boxes.flatMap((other) => other.record?.site.members ?? [])) {
        if (member.name === name) this.replaced.add(member.id);
      }
    }
    for (const other of boxes) {
      const hasSlots = other.nodes.some(({ slotCount }) => slotCount > 0);
      const isRival = other.siteId !== id && other.settings.list === box.settings.list && hasSlots;
      demand(!isRival, () => `${box.name} and ${other.name} have two sites from one list`);
      const member = members.find((each) => each.id === other.record?.id);
      if (member === undefined) continue;
      demand(other.siteId === id, () => `${box.name} has a member of another site`);
      const isForgotten =
        member.state === "gone" && !this.released.has(member.id) && !this.replaced.has(member.id);
      demand(!isForgotten, () => `${box.name} forgets ${other.name}, which nobody has given up`);
    }
    if (record.nodeCount !== (box.record ?? record).nodeCount) this.stepCount++;
  }

  checkCommand(node: BoxNode, command: AdminCommand): void {
    if (command.kind === "meet") {
      const other = this.world.boxAt(command.ip);
      const isStranger = (other?.siteId ?? node.box.siteId) !== node.box.siteId;
      demand(!isStranger || !this.isCalm, () => `${node.name} meets a node of another site`);
    }
    if (command.kind !== "forget") return;
    const other = this.world.nodeOf(command.nodeId) as BoxNode;
    const member = node.box.record?.site.members.find(({ id }) => id === other.box.record?.id);
    // A box may die before any other has heard of it. The operator then gives up its name.
    const isGivenUp = ({ name, state }: Member): boolean =>
      state === "gone" &&
      other.box.record?.site.members.some(
        (own) => own.id === other.box.record?.id && own.name === name,
      ) === true;
    const isUnheard =
      member === undefined && !other.up && node.box.record?.site.members.some(isGivenUp);
    const isGone = other.isDeleted || member?.state === "gone" || isUnheard === true;
    demand(isGone, () => `${node.name} forgets ${other.name}, whose box is a member`);
    if (!node.state.find(other.id)?.slotCount) return;
    const mayLose = this.mayLoseData || node.box.record?.site.wasWhole === false;
    demand(mayLose, () => `${node.name} forgets ${other.name} with its slots`);
  }

  /** The kernel would kill a node if the copies, their runtimes and the box's own process did not fit. */
  checkMemory(box: Box): void {
    const holders = box.nodes.filter(({ up, isEmptyPrimary }) => up && !isEmptyPrimary);
    const fits = holders.length === 0 || loadOf(holders) <= box.memoryBytes * (7 / 8);
    demand(fits, () => `${box.name} has no memory for its ${holders.length} copies`);
  }

  /** A box that leaves takes nothing with it. */
  checkEnd(box: Box): void {
    if (this.world.lastFaultMs > 0) return;
    const node = box.nodes.find(({ isEmptyPrimary }) => !isEmptyPrimary);
    demand(node === undefined, () => `${box.name} leaves with the data of ${node?.name}`);
  }

  checkStep(box: Box, step: Step): void {
    const { boxes, nowMs } = this.world;
    const what = `${box.name} begins "${step.kind}"`;
    this.stepCount++;
    demand(hearsMajority(box), () => `${what} in a minority`);
    for (const other of boxes) {
      if (other.step === undefined || other.siteId !== box.siteId) continue;
      // Nobody can tell a box that is cut off from a dead one, and the site must not wait for that for ever.
      const isCutOff = nowMs - (this.heardMs.get(other) ?? 0) > turnMsMin - newsMs;
      demand(other !== box && isCutOff, () => `${what} while ${other.name} takes a step`);
    }
    const isPaused = nowMs - this.pausedMs > newsMs && step.kind !== "restart";
    demand(!isPaused, () => `${what} while the keeper is paused`);
    if (step.kind === "restart") {
      if (this.isCalm) this.checkRestart(box);
      return;
    }
    const node = box.nodes.find(({ port }) => port === step.port);
    // Its folder was deleted after the poll, and the step is going to fail.
    if (node === undefined) return;
    if (step.kind === "replicate") this.checkReplicate(node, step.primaryId);
    if (step.kind === "setAside") this.checkAside(node);
    if (step.kind === "release") this.checkRelease(node);
    if (step.kind === "move" && this.isCalm) this.checkMove(node, step);
    if (step.kind === "claim") this.checkClaim(node, step);
    if (step.kind === "failover" && this.isCalm && nowMs - node.switchedMs > newsMs) {
      demand(node.isSynchronized, () => `${node.name} takes over before it is synchronized`);
    }
  }

  /** Nothing has happened that the keeper may not know of. */
  private get isCalm(): boolean {
    const { nowMs, lastFaultMs, network, boxes } = this.world;
    const lastCutMs = Math.max(...boxes.map((box) => network.lastCutMs(box)));
    return nowMs - Math.max(lastFaultMs, lastCutMs) > newsMs && network.loss === 0;
  }

  private checkReplicate(node: BoxNode, primaryId: string): void {
    const twin = node.box.nodes.find(
      (other) => other !== node && [other.id, other.primaryId].includes(primaryId),
    );
    const isLower =
      node.box.record?.site.reshaping?.stage === "copies" && node.port < (twin?.port ?? 0);
    demand(twin === undefined || isLower, () => `${node.name} joins the shard of ${twin?.name}`);
    const bytes = (this.world.nodeOf(primaryId)?.slotCount ?? 0) * this.world.slotBytes;
    demand(bytes <= node.box.freeBytes, () => `${node.name} has no memory for its copy`);
  }

  private checkAside(node: BoxNode): void {
    const slots = node.peers.reduce((sum, { up, slotCount }) => sum + (up ? slotCount : 0), 0);
    demand(slots >= 16_384 || !this.isCalm, () => `${node.name} may have the last copy`);
  }

  private checkRelease(node: BoxNode): void {
    const primary = this.world.nodeOf(node.primaryId);
    const slots = [...node.data.values.keys()].filter(
      (slot) => node.state.owners[slot]?.id === node.primaryId,
    );
    // A node that does not run has its keys on its disk.
    const isLast = (slot: number): boolean =>
      !node.peers.some((other) => other !== node && other.holds(slot));
    const isJustLost = this.world.nowMs - this.world.lastFaultMs <= newsMs;
    demand(!slots.some(isLast) || isJustLost, () => `${node.name} gives up the last copy`);
    if (primary === undefined || primary.slotCount === 0 || !node.isSynchronized) return;
    const { reshaping } = (node.box.record as BoxRecord).site;
    const wanted = reshaping?.stage === "copies" ? reshaping.replicasMin : wantedReplicas(node.box);
    const isEnough = copiesOf(primary, node).size > wanted;
    const holders = node.box.nodes.filter(({ isEmptyPrimary }) => !isEmptyPrimary);
    const isExtra = holders.length > usualNodeCount((node.box.record as BoxRecord).site);
    const givesWay = isExtra && loadOf(holders) > node.box.memoryBytes * 0.65;
    demand(
      isEnough || givesWay || !this.isCalm,
      () => `without ${node.name} its shard has too few replicas`,
    );
  }

  private checkMove(source: BoxNode, step: Extract<Step, { kind: "move" }>): void {
    const target = this.world.nodeOf(step.targetId) as BoxNode;
    const copies = copiesOf(target);
    const isEnough = copies.size > Math.min(wantedReplicas(source.box), copiesOf(source).size - 1);
    demand(isEnough, () => `slots move to ${target.name}, which has too few replicas`);
    const bytes = countOf(step.slots) * this.world.slotBytes;
    for (const box of copies) {
      const fits = bytes <= box.freeBytes && target.usedBytes + bytes <= box.nodeLimitBytes;
      demand(fits, () => `slots move to ${box.name}, which has no memory for them`);
    }
  }

  private checkClaim(node: BoxNode, { slots }: Extract<Step, { kind: "claim" }>): void {
    const members = node.box.record?.site.members.filter(({ state }) => state !== "gone") ?? [];
    const owner = this.world.nodes.find(
      (other) =>
        !other.isDeleted &&
        members.some(({ id }) => id === other.box.record?.id) &&
        slots.some(({ first }) => other.state.owners[first] === other.state.myself),
    );
    demand(owner === undefined, () => `${node.name} claims slots of ${owner?.name}`);
  }

  private checkRestart(box: Box): void {
    for (const node of box.nodes) {
      const primary = this.world.nodeOf(node.primaryId) ?? node;
      const isEnough = primary.slotCount === 0 || copiesOf(primary).size > wantedReplicas(box);
      demand(isEnough, () => `${box.name} restarts while ${primary.name} lacks a replica`);
    }
  }
}

/** Returns the memory of these nodes' processes, with some fragmentation. */
function loadOf(nodes: readonly BoxNode[]): number {
  return nodes.reduce((sum, { usedBytes }) => sum + usedBytes * 1.15 + hostBytesKept, 0);
}

/** Returns the boxes that have the primary or a synchronized replica of it. */
export function copiesOf(primary: BoxNode, except?: BoxNode): Set<Box> {
  const replicas = primary.peers.filter(
    (node) => node !== except && node.isSynchronized && node.primaryId === primary.id,
  );
  return new Set([primary, ...replicas].map(({ box }) => box));
}

/** Returns the number of replicas that the members want which are going to stay. */
export function wantedReplicas({ record }: Box): number {
  const { shape, members } = (record as BoxRecord).site;
  const staying = members.filter(
    (member) => member.state === "member" && !members.some((next) => hasTakenPlace(next, member)),
  );
  return sizeOf(shape, staying).replicas;
}

function hasTakenPlace(next: Member, old: Member): boolean {
  return next !== old && next.joinedAs === old.name && next.generation >= old.generation;
}

/** The box has just had answers from more than half of the members that it knows. */
function hearsMajority({ record, answers }: Box): boolean {
  if (record === undefined) return false;
  const ids = [record.id, ...answers.flatMap((each) => ("report" in each ? each.report.id : []))];
  const members = record.site.members.filter(({ state }) => state !== "gone");
  const voter = soleVoterOf(record.site);
  if (voter !== undefined) return ids.includes(voter.id);
  const heard = members.filter(({ id }) => ids.includes(id));
  const silent = members.filter(
    (member) => !heard.includes(member) && !heard.some((next) => hasTakenPlace(next, member)),
  );
  return heard.length > silent.length;
}
