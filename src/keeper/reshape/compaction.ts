/**
 * Moves copies to the lowest ports of their boxes at the end of a change of shape. A box can stop only its last node,
 * because clients rely on its first ports, so an idle node below a copy would keep its process for ever.
 */
import { isFree, release } from "../arrange.ts";
import { handicapOf } from "../fitness.ts";
import { hasRoomNow, isLive, type LiveShard } from "../placement.ts";
import type { Plan } from "../plan.ts";
import type { BoxNode } from "../survey.ts";
import { type Task, task, type Wait, wait } from "../verdict.ts";

/** Lets a second copy on the same box catch up and, beside a primary, take over. The other copy is then a spare one. */
export function finishCompaction({ survey }: Plan): Task | Wait | undefined {
  if (survey.site.reshaping?.stage !== "copies") return undefined;
  for (const owner of survey.owners) {
    for (const node of survey.followersOf(owner.id)) {
      if (!node.isSynchronized) return wait(`${node.shown} synchronizes with ${owner.shown}`);
      if (node.box === owner.box && node.port < owner.port) return promote(node, owner);
    }
  }
  return undefined;
}

export function beginCompaction(plan: Plan): Task | undefined {
  const { reshaping, isDurable } = plan.survey.site;
  // Two members of a durable shard must never share a box.
  if (reshaping?.stage !== "copies" || isDurable) return undefined;
  const tasks = plan.shards.filter(isLive).flatMap((shard) => {
    const hasSpare = shard.copies.size - 1 > Math.max(1, reshaping.replicasMin);
    return [...shard.copies.values()].flatMap((node) => lower(plan, shard, node, hasSpare) ?? []);
  });
  return tasks[0];
}

function lower(plan: Plan, shard: LiveShard, node: BoxNode, hasSpare: boolean): Task | undefined {
  const { primary, copies } = shard;
  const idle = idleNodeBelow(plan, node);
  if (idle === undefined) return undefined;
  if (hasRoomNow(plan.memory, node.box, shard)) {
    const action = { kind: "replicate", port: idle.port, primaryId: primary.id } as const;
    return task(node.box, action, `copy the data of ${node.shown} to ${idle.shown}`);
  }
  if (!hasSpare) return undefined;
  // The box has no room for the shard twice. The keeper replaces a missing replica on the first idle node.
  if (node !== primary) {
    const text = `empty the replica ${node.shown}, so that ${idle.shown} can replace it`;
    return { ...release({ ...node, primaryId: primary.id }), text };
  }
  // With several shards, the keeper would move the primary back in order to spread the primaries.
  const heir = [...copies.values()].find(
    (each) => !idleNodeBelow(plan, each) && handicapOf(plan.survey, each.box, false) === 0,
  );
  return heir && plan.size.shards === 1 ? promote(heir, primary) : undefined;
}

function idleNodeBelow({ survey, size }: Plan, { box, port }: BoxNode): BoxNode | undefined {
  if (port < box.report.port + size.nodesPerHost) return undefined;
  return survey.nodes.find((node) => node.box === box && node.port < port && isFree(survey, node));
}

function promote({ box, port, shown }: BoxNode, primary: BoxNode): Task {
  return task(box, { kind: "failover", port }, `let ${shown} take over from ${primary.shown}`);
}
