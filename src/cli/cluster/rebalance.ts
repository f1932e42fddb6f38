/** `rebalance`: moves slots until each node has its share. */

import { SLOT_COUNT } from "../../base/hash-slot.ts";
import { fixed } from "../client/modes/numbers.ts";
import { addressIn } from "./addresses.ts";
import { checkCluster } from "./check.ts";
import { untilNodesAgree } from "./join.ts";
import { reportLibraries } from "./libraries.ts";
import type { ClusterManager } from "./manager.ts";
import { moveSlots } from "./move-slots.ts";
import type { ManagedNode } from "./node.ts";
import { chooseSlots } from "./reshard.ts";
import { warnOfSecondShard } from "./second-shard.ts";

/** In percent of a node's slots. */
const THRESHOLD = 2;

interface Share {
  readonly node: ManagedNode;
  readonly expected: number;
  /** How many slots the node has too many; negative if it has too few. */
  surplus: number;
}

export async function rebalance(
  manager: ClusterManager,
  args: readonly string[],
): Promise<boolean> {
  await manager.load(addressIn(manager, args));
  const weights = readWeights(manager);
  if (weights === undefined) return false;
  const usesEmpty = manager.clusterOptions.has("use-empty-masters");
  const nodes = manager.primaries.filter(({ slots }) => usesEmpty || slots.size > 0);
  await checkCluster(manager, { isQuiet: true });
  if (manager.errors.length > 0) {
    return manager.refuse("*** Please fix your cluster problems before rebalancing\n");
  }
  const totalWeight = nodes.reduce((sum, node) => sum + (weights.get(node) ?? 1), 0);
  if (totalWeight === 0) manager.fail("*** At least one node must have a weight above 0.\n");
  const shares = nodes.map((node): Share => {
    const expected = Math.trunc((SLOT_COUNT / totalWeight) * (weights.get(node) ?? 1));
    return { node, expected, surplus: node.slots.size - expected };
  });
  const threshold = manager.number("threshold", THRESHOLD);
  if (!shares.some((share) => isBeyond(share, threshold))) {
    manager.log(
      "warning",
      `*** No rebalancing needed! All nodes are within the ${fixed(threshold)}% threshold.\n`,
    );
    return true;
  }
  distributeRest(shares);
  shares.sort((left, right) => left.surplus - right.surplus);
  manager.log(
    "info",
    `>>> Rebalancing across ${nodes.length} nodes. Total weight = ${fixed(totalWeight)}\n`,
  );
  if (manager.options.verbose) {
    for (const { node, surplus } of shares) {
      manager.output.print(`${node.address} balance is ${surplus} slots\n`);
    }
  }
  if (!(await moveSurplus(manager, shares))) return false;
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
      manager.fail(`*** Invalid weight '${text}': give a node ID, '=' and a number from 0 on.\n`);
    }
    weights.set(node, value);
  }
  return weights;
}

function isBeyond({ node: { slots }, expected }: Share, threshold: number): boolean {
  if (threshold <= 0) return false;
  if (slots.size === 0) return expected > 1;
  return Math.abs(100 - (100 * expected) / slots.size) > threshold;
}

/** Shares are rounded down. The nodes that receive slots also get those that remain. */
function distributeRest(shares: readonly Share[]): void {
  let rest = shares.reduce((sum, { surplus }) => sum + surplus, 0);
  while (rest > 0) {
    for (const share of shares) {
      if (share.surplus > 0 || rest <= 0) continue;
      share.surplus--;
      rest--;
    }
  }
}

/** `shares` begins with the nodes that need slots and ends with those that have too many. */
async function moveSurplus(manager: ClusterManager, shares: readonly Share[]): Promise<boolean> {
  const { output, clusterOptions } = manager;
  let to = 0;
  let from = shares.length - 1;
  while (to < from) {
    const target = shares[to]!;
    const source = shares[from]!;
    const count = Math.min(Math.abs(target.surplus), Math.abs(source.surplus));
    if (count > 0) {
      await warnOfSecondShard(manager, target.node);
      await reportLibraries(manager, source.node, target.node);
      output.print(`Moving ${count} slots from ${source.node.address} to ${target.node.address}\n`);
      const moves = chooseSlots([source.node], count);
      const isSimulated = clusterOptions.has("simulate");
      if (isSimulated) output.print("#".repeat(moves.length));
      else if (!(await moveSlots(manager, moves, target.node, false))) return false;
      // A progress bar has ended its line.
      if (isSimulated || !output.isTerminal) output.print("\n");
    }
    target.surplus += count;
    source.surplus -= count;
    if (target.surplus === 0) to++;
    if (source.surplus === 0) from--;
  }
  return true;
}
