/**
 * Decides the answer of a box's `/readyz`: whether its own copies of the data are up to date, so that a rolling update
 * may proceed to the next box.
 *
 * Load balancers use the same answer. So the failure of another box must not change it, and a single cause must not
 * make all boxes unready. Once the box has been ready, it therefore ignores:
 * - a replica whose primary is not serving;
 * - a replica that the keeper has added since then, until it has caught up for the first time;
 * - a replica that merely lags or has a bad disk, if the box also runs a serving primary. With several shards, that can
 *   happen on all boxes at once.
 */
import { common } from "./ranges.ts";
import { sizeOf } from "./shape.ts";
import { presentShape } from "./site.ts";
import type { BoxNode, Survey } from "./survey.ts";

/**
 * The box counts as not ready if its last observation is older than this. It exceeds the duration of a round that times
 * out on both a node and another box.
 */
const verdictMsMax = 10_000;

export class Readiness {
  private observedMs = Number.POSITIVE_INFINITY;
  private problem: string | undefined = "the box has not joined its site yet";
  private wasReady = false;
  /** The ports of the nodes that have held an up-to-date copy since this box process started. */
  private readonly countedPorts = new Set<number>();

  /** Returns why the box is not ready, or undefined if it is ready. */
  problemAt(nowMs: number): string | undefined {
    const isOld = nowMs - this.observedMs > verdictMsMax;
    return isOld ? "the box has not been able to check its nodes recently" : this.problem;
  }

  /** Keeps the current result valid. Called when heartbeats show that nothing has changed since the last round. */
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
      // A box without a majority is ready only if it sees all slots being served. Otherwise it cannot tell whether the
      // other boxes have failed, or are continuing without it.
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
      // In the box's own report, `isSynchronized` reflects only the replication link. In `node`, it also reflects the
      // lag seen by the primary. So a replica that passes only the first test is connected but lagging.
      const onlyLags = survey.own.nodes.some((own) => own.port === port && own.isSynchronized);
      const isNeeded = survey.owners.some((owner) => owner.box === node.box && serves(owner));
      const isExcused = this.wasReady && (!hasPrimary || (onlyLags && isNeeded));
      if (isExcused) return undefined;
      if (survey.own.diskTrouble !== undefined) return `replica ${port} cannot write its files`;
      return node.isSynchronized ? undefined : `replica ${port} is not current`;
    }
    if (this.wasReady) return undefined;
    if (slots.length === 0)
      return isOwedCopy(node, survey) ? `node ${port} has no copy of the data yet` : undefined;
    // A primary that has just restarted may have been replaced while it was down, so check whether another primary
    // claims its slots.
    const hasRival = survey.owners.some(
      (other) => other !== node && common(other.slots, slots).length > 0,
    );
    return serves(node) && !hasRival ? undefined : `primary ${port} is not serving clients yet`;
  }
}

function serves({ isOk, durable }: BoxNode): boolean {
  return isOk && (durable === undefined || durable.state === "confirming");
}

/**
 * Returns true if this empty node should expect data, because some shard is missing a copy that the node's box could
 * hold.
 */
function isOwedCopy({ box }: BoxNode, survey: Survey): boolean {
  if (box.member.isWitness) return false;
  const members = [...survey.boxes, ...survey.awaited].map(({ member }) => member);
  const { replicas } = sizeOf(presentShape(survey.site), members);
  // Unlike `shardOf`, this counts unhealthy replicas too, because a problem on another box must not keep this box
  // unready.
  const lacksCopy = (owner: BoxNode): boolean => {
    const copies = [owner, ...survey.followersOf(owner.id)];
    return copies.length <= replicas && copies.every((copy) => copy.box !== box);
  };
  return survey.unserved.length > 0 || survey.owners.some(lacksCopy);
}
