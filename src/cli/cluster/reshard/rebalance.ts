/** `rebalance`: moves slots until each node has its share. */

import {
  sharesOf,
  type Transfer,
  transfersOf,
  usualThreshold,
} from "../../../base/redis/slot-shares.ts";
import type { ManagedNode } from "../../../remote/managed-node.ts";
import { fixed } from "../../client/modes/numbers.ts";
import { checkCluster } from "../check/check.ts";
import { addressIn } from "../manager/addresses.ts";
import { untilNodesAgree } from "../manager/join.ts";
import { warnOfKeeper } from "../manager/keeper.ts";
import type { ClusterManager } from "../manager/manager.ts";
import { dataPrimaries } from "../manager/witnesses.ts";
import { reportLibraries } from "../move/libraries.ts";
import { moveSlots } from "../move/move-slots.ts";
import { warnOfSecondShard } from "../move/second-shard.ts";
import { chooseSlots } from "./reshard.ts";

export async function rebalance(
  manager: ClusterManager,
  args: readonly string[],
): Promise<boolean> {
  await manager.load(addressIn(manager, args));
  if (!manager.clusterOptions.has("simulate")) await warnOfKeeper(manager);
  const weights = readWeights(manager);
  if (weights === undefined) return false;
  const usesEmpty = manager.clusterOptions.has("use-empty-masters");
  const nodes = (await dataPrimaries(manager)).filter(({ slots }) => usesEmpty || slots.size > 0);
  await checkCluster(manager, { isQuiet: true });
  if (manager.errors.length > 0) {
    return manager.refuse("*** Please fix your cluster problems before rebalancing\n");
  }
  const totalWeight = nodes.reduce((sum, node) => sum + (weights.get(node) ?? 1), 0);
  if (totalWeight === 0) manager.fail("*** At least one node must have a weight above 0.\n");
  const threshold = manager.number("threshold", usualThreshold);
  const shares = sharesOf(
    nodes.map((node) => ({ node, slotCount: node.slots.size, weight: weights.get(node) ?? 1 })),
    threshold,
  );
  if (shares === undefined) {
    manager.log(
      "warning",
      `*** No rebalancing needed! All nodes are within the ${fixed(threshold)}% threshold.\n`,
    );
    return true;
  }
  manager.log(
    "info",
    `>>> Rebalancing across ${nodes.length} nodes. Total weight = ${fixed(totalWeight)}\n`,
  );
  if (manager.options.verbose) {
    for (const { node, surplus } of shares) {
      manager.output.print(`${node.address} balance is ${surplus} slots\n`);
    }
  }
  if (!(await transferAll(manager, transfersOf(shares)))) return false;
  if (!manager.clusterOptions.has("simulate")) await untilNodesAgree(manager);
  return true;
}

/** Reads `id=weight ...`. The first letters of an ID are enough. */
function readWeights(manager: ClusterManager): Map<ManagedNode, number> | undefined {
  const weights = new Map<ManagedNode, number>();
  for (const text of manager.clusterOptions.get("weight")?.split(" ") ?? []) {
    const [name = "", weight = ""] = text.split("=");
    const node = manager.nodes.find(({ id }) => id.startsWith(name.toLowerCase()));
    if (node === undefined) {
      manager.log("error", `*** No such master node ${name}\n`);
      return undefined;
    }
    // A typing error must not count as 0, which takes all slots from the node.
    const value = weight === "" ? Number.NaN : Number(weight);
    if (name === "" || !Number.isFinite(value) || value < 0) {
      manager.fail(
        `*** Invalid weight '${text}': give a node ID, '=' and a number of at least 0.\n`,
      );
    }
    weights.set(node, value);
  }
  return weights;
}

async function transferAll(
  manager: ClusterManager,
  transfers: readonly Transfer<ManagedNode>[],
): Promise<boolean> {
  const { output, clusterOptions } = manager;
  manager.progressLines?.expect(transfers.reduce((sum, { count }) => sum + count, 0));
  for (const { source, target, count } of transfers) {
    await warnOfSecondShard(manager, target);
    await reportLibraries(manager, source, target);
    output.print(`Moving ${count} slots from ${source.address} to ${target.address}\n`);
    const moves = chooseSlots([source], count);
    const isSimulated = clusterOptions.has("simulate");
    if (isSimulated) output.print("#".repeat(moves.length));
    else if (!(await moveSlots(manager, moves, target, false))) return false;
    // A progress bar has ended its line.
    if (isSimulated || !output.isTerminal) output.print("\n");
  }
  return true;
}
