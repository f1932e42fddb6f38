/**
 * Finds the next step that brings the shards closer to their planned placement, for the rules in `decide.ts`. A replica
 * is dropped only when all planned copies of its shard are in sync.
 */
import { assert } from "../base/assert.ts";
import { nodesPerBoxMax } from "./limits.ts";
import { type MemoryPlan, memoryOf } from "./memory-plan.ts";
import { hasRoomNow, isLive, type Placed } from "./placement.ts";
import type { Box, BoxNode, Replica, Survey } from "./survey.ts";
import { type Task, task, type Wait, wait } from "./verdict.ts";

/** Returns true if the node is an empty primary without replicas, so that it can be reused or removed. */
export function isFree(survey: Survey, node: BoxNode): boolean {
  const isEmpty = node.slots.length === 0 && !node.hasKeys && !node.hasOpenSlots;
  return isEmpty && node.primaryId === undefined && survey.followersOf(node.id).length === 0;
}

export function release({ box, port, primaryId, shown }: Replica): Task {
  return task(box, { kind: "release", port, primaryId }, `empty the spare replica ${shown}`);
}

function stop({ box, port, shown }: BoxNode): Task {
  return task(box, { kind: "removeNode", port }, `stop the spare node ${shown}`);
}

export class Arrangement {
  /**
   * The shards with their planned placement. A new shard gets the first unused node on its `home` box as its primary,
   * if there is one.
   */
  readonly shards: readonly Placed[];
  private free: readonly BoxNode[];

  constructor(
    private readonly survey: Survey,
    private readonly memory: MemoryPlan,
    placed: readonly Placed[],
    private readonly replicas: number,
  ) {
    this.free = survey.nodes.filter((node) => isFree(survey, node));
    this.shards = placed.map((shard) => {
      const primary = shard.primary === undefined ? this.freeOn(shard.home) : undefined;
      if (primary === undefined) return shard;
      this.free = this.free.filter((node) => node !== primary);
      return { ...shard, primary, copies: new Map([[shard.home, primary]]) };
    });
  }

  /** Returns the next step towards adding a replica to a shard that owns slots and has too few replicas. */
  protect(): Task | Wait | undefined {
    return this.addCopy(
      this.shards.filter((shard) => this.lacksReplica(shard) && shard.primary?.slots.length),
    );
  }

  /** Returns a reason to wait if a shard needs another replica, but no box can take it now. */
  shortage(): Wait | undefined {
    const shard = this.shards.find(
      (each) =>
        each.wanted.length <= this.replicas ||
        each.primary === undefined ||
        (this.lacksReplica(each) && this.addCopy([each]) === undefined),
    );
    return (
      shard &&
      wait(`no box has enough memory for a replica of ${shard.primary?.shown ?? "a new shard"}`)
    );
  }

  /**
   * Returns the next failover that moves a primary to its planned box. Primaries on a failing disk go first. After
   * that, the box with the fewest primaries receives one first, so that no box temporarily has more than necessary.
   */
  spread(): Task | undefined {
    const primariesOn = (box: Box): number =>
      this.shards.filter(({ primary }) => primary?.box === box).length;
    const soundness = ({ box }: BoxNode): number => Number(box.report.diskTrouble === undefined);
    const [next] = this.shards
      .filter(isLive)
      .flatMap(({ copies, home, primary }) => {
        const heir = copies.get(home);
        return primary.box !== home && heir?.isSynchronized ? { primary, heir } : [];
      })
      .sort(
        (left, right) =>
          soundness(left.primary) - soundness(right.primary) ||
          primariesOn(left.heir.box) - primariesOn(right.heir.box),
      );
    if (next === undefined) return undefined;
    const { box, port, shown } = next.heir;
    const text = `let ${shown} take over from ${next.primary.shown}`;
    const isUrgent = next.primary.site.refusal === "disk";
    return { ...task(box, { kind: "failover", port }, text), ...(isUrgent && { isUrgent }) };
  }

  /** Returns a reason to wait if one of the planned replicas is still synchronizing. */
  synchronization(): Wait | undefined {
    for (const { wanted, copies, primary } of this.shards.filter(isLive)) {
      const node = wanted
        .map((box) => copies.get(box))
        .find((copy) => copy && copy !== primary && !copy.isSynchronized);
      if (node !== undefined) return wait(`${node.shown} synchronizes with ${primary.shown}`);
    }
    return undefined;
  }

  /**
   * Returns the next step in moving copies to their planned boxes. First each shard gets a node on the box planned for
   * its primary, then surplus replicas are released, and then missing replicas are added.
   */
  relocate(): Task | Wait | undefined {
    assert(
      this.synchronization() === undefined,
      "a copy moves only while the wanted ones are ready",
    );
    const homeless = this.shards.filter(({ home, copies }) => !copies.has(home));
    const step = this.addCopy(homeless.map((shard) => ({ ...shard, wanted: [shard.home] })));
    if (step !== undefined) return step;
    // The box of a homeless shard may have room once the other shards have moved.
    const housed = this.shards.filter((shard) => !homeless.includes(shard));
    for (const { primary, wanted, copies } of housed) {
      assert(primary !== undefined, "a shard with a node has a primary");
      const kept = wanted.map((box) => copies.get(box));
      const spare = this.survey.followersOf(primary.id).find((node) => !kept.includes(node));
      if (spare !== undefined && !kept.includes(undefined)) return release(spare);
    }
    return this.addCopy(housed);
  }

  /**
   * Returns a step that removes the highest-numbered node of a box, if that node is unused and the box runs more than
   * `usual` nodes.
   */
  shrink(usual: number): Task | undefined {
    const [node] = this.spareNodes(usual);
    return node && stop(node);
  }

  /** Like `shrink`, but only for a box whose copies need the memory of that node. */
  relieve(usual: number): Task | undefined {
    const node = this.spareNodes(usual).find(
      ({ box }) => memoryOf(this.memory, box).isTooFullForSpareNode,
    );
    return node && { ...stop(node), isUrgent: true };
  }

  private spareNodes(usual: number): BoxNode[] {
    return this.free.filter(
      ({ port, box: { report } }) =>
        report.nodes.length > usual && port === report.port + report.nodes.length - 1,
    );
  }

  private lacksReplica({ copies }: Placed): boolean {
    return copies.size <= this.replicas;
  }

  private freeOn(box: Box): BoxNode | undefined {
    return this.free.find((node) => node.box === box);
  }

  /**
   * Returns a step towards creating one missing copy. It prefers a box that already has an unused node, because the
   * replica that the new copy replaces then frees a node, which may be reused for the next copy.
   */
  private addCopy(shards: readonly Placed[]): Task | Wait | undefined {
    const missing = shards.flatMap((shard) =>
      shard.wanted
        .filter((box) => !shard.copies.has(box) && hasRoomNow(this.memory, box, shard))
        .map((box) => ({ primary: shard.primary, box, node: this.freeOn(box) })),
    );
    const [next] = [...missing.filter(({ node }) => node !== undefined), ...missing];
    if (next === undefined) return undefined;
    const { primary, box, node } = next;
    if (node !== undefined && primary !== undefined) {
      const action = { kind: "replicate", port: node.port, primaryId: primary.id } as const;
      return task(box, action, `make ${node.shown} a replica of ${primary.shown}`);
    }
    if (box.report.nodes.length >= nodesPerBoxMax)
      return wait(`${box.shown} already runs the maximum number of nodes`);
    return task(box, { kind: "addNode" }, `start another node on ${box.shown}`);
  }
}
