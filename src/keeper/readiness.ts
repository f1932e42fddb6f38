/**
 * Whether this box's own copies are current, so that a rolling update may go on to the next box.
 *
 * A load balancer uses the same answer, so the failure of another box must not change it, and one cause must not make all boxes
 * unready. Therefore, once the box was ready, these replicas do not count:
 * - one whose primary does not serve;
 * - one that the keeper has made since, until it is current for the first time;
 * - one that only lags or has a bad disk, if the box serves a primary. With several shards, that can happen to all at once.
 */
import { common } from "./ranges.ts";
import { sizeOf } from "./shape.ts";
import type { BoxNode, Survey } from "./survey.ts";

/** Longer than a round that waits for a silent node and a silent box. */
const verdictMsMax = 10_000;

export class Readiness {
  private observedMs = Number.POSITIVE_INFINITY;
  private problem: string | undefined = "the box has not joined its site yet";
  private wasReady = false;
  /** The nodes that have held a current copy in this run. */
  private readonly countedPorts = new Set<number>();

  /** Returns undefined if the box is ready. */
  problemAt(nowMs: number): string | undefined {
    const isOld = nowMs - this.observedMs > verdictMsMax;
    return isOld ? "the box has not looked at its nodes for some time" : this.problem;
  }

  /** Heartbeats have shown that the last survey is still true. */
  confirm(nowMs: number): void {
    this.observedMs = nowMs;
  }

  observe(survey: Survey, nowMs: number): void {
    this.observedMs = nowMs;
    const own = survey.nodes.filter(({ box }) => box.report === survey.own);
    for (const node of own) {
      if (node.isSynchronized || node.slots.length > 0) this.countedPorts.add(node.port);
      else if (node.primaryId === undefined) this.countedPorts.delete(node.port);
    }
    const counts = ({ port }: { port: number }): boolean =>
      !this.wasReady || this.countedPorts.has(port);
    const [problem] = [
      // Unless it sees all slots served, it cannot tell whether the others have failed, or go on without it.
      survey.isMajority() || (survey.isServed && survey.owners.every(serves))
        ? []
        : "the box does not reach the majority of the boxes",
      survey.own.absent.filter(counts).map(({ port, reason }) => `node ${port} is ${reason}`),
      own.filter(counts).flatMap((node) => this.problemOf(node, survey) ?? []),
    ].flat();
    this.problem = problem;
    this.wasReady ||= problem === undefined;
  }

  private problemOf(node: BoxNode, survey: Survey): string | undefined {
    const { port, slots, primaryId } = node;
    if (primaryId !== undefined) {
      const hasPrimary = survey.owners.some((owner) => owner.id === primaryId && serves(owner));
      // The box's own report knows only the link. The survey adds the lag that the primary has seen.
      const onlyLags = survey.own.nodes.some((own) => own.port === port && own.isSynchronized);
      const isNeeded = survey.owners.some((owner) => owner.box === node.box && serves(owner));
      const isExcused = this.wasReady && (!hasPrimary || (onlyLags && isNeeded));
      if (isExcused) return undefined;
      if (survey.own.diskTrouble !== undefined) return `replica ${port} cannot write its files`;
      return node.isSynchronized ? undefined : `replica ${port} is not current`;
    }
    if (this.wasReady) return undefined;
    if (slots.length === 0)
      return isOwedCopy(node, survey) ? `node ${port} has no copy yet` : undefined;
    // A primary that has just started may have been replaced meanwhile.
    const hasRival = survey.owners.some(
      (other) => other !== node && common(other.slots, slots).length > 0,
    );
    return serves(node) && !hasRival ? undefined : `primary ${port} does not serve yet`;
  }
}

function serves({ isOk, durable }: BoxNode): boolean {
  return isOk && (durable === undefined || durable.state === "confirming");
}

/** Returns true if a shard lacks a copy that the box of this empty node could hold. */
function isOwedCopy({ box }: BoxNode, survey: Survey): boolean {
  if (box.member.isWitness) return false;
  const members = [...survey.boxes, ...survey.awaited].map(({ member }) => member);
  const { replicas } = sizeOf(survey.site.shape, members);
  // Unlike in `shardOf`, an ailing copy counts: the trouble of another box must not keep this one unready.
  const lacksCopy = (owner: BoxNode): boolean => {
    const copies = [owner, ...survey.followersOf(owner.id)];
    return copies.length <= replicas && copies.every((copy) => copy.box !== box);
  };
  return survey.unserved.length > 0 || survey.owners.some(lacksCopy);
}
