/** Checks a cluster: all nodes agree, no slot is in migration, each slot has one owner. `fix` also repairs it. */

import { SLOT_COUNT } from "../../../base/redis/hash-slot.ts";
import { judgeCoverage } from "../../../deployment/findings/slots.ts";
import { describeNode, type ManagedNode } from "../../../remote/managed-node.ts";
import { doAgree, failoverOf, type Views, viewsOf } from "../manager/join.ts";
import type { ClusterManager } from "../manager/manager.ts";
import type { ClusterTool } from "../manager/tool.ts";
import { fixCoverage } from "./fix-coverage.ts";
import { fixOpenSlot } from "./fix-open-slot.ts";
import { checkOwners } from "./fix-owners.ts";

/** Returns false if there is a problem that was not repaired. */
export async function checkCluster(
  manager: ClusterManager,
  { isQuiet = false } = {},
): Promise<boolean> {
  let isOk = checkAgreement(manager, await viewsOf(manager), isQuiet ? [] : manager.nodes);

  manager.log("info", ">>> Check for open slots...\n");
  const openSlots = reportOpenSlots(manager);
  if (openSlots.length > 0) {
    isOk = false;
    manager.log("error", `[WARNING] The following slots are open: ${openSlots.join()}.\n`);
    if (manager.isFixing) isOk = await fixAll(manager, openSlots);
  }

  const covered = checkCoverage(manager, manager.nodes);
  if (covered.size < SLOT_COUNT) isOk = manager.isFixing && (await fixCoverage(manager, covered));
  if (!manager.clusterOptions.has("search-multiple-owners")) return isOk;
  return (await checkOwners(manager)) && isOk;
}

/** Prints the title, the nodes in `listed`, and whether all nodes agree. */
export function checkAgreement(
  tool: ClusterTool,
  views: Views,
  listed: readonly ManagedNode[],
): boolean {
  tool.log("info", `>>> Performing Cluster Check (using node ${tool.nodes[0]?.address})\n`);
  for (const node of listed) tool.print(describeNode(node));
  const isOk = doAgree(views);
  if (isOk) tool.log("success", "[OK] All nodes agree about slots configuration.\n");
  else tool.report("[ERR] Nodes don't agree about configuration!");
  return isOk;
}

/** Prints whether all slots have one of `nodes` as their owner. Returns the slots that have. */
export function checkCoverage(tool: ClusterTool, nodes: readonly ManagedNode[]): Set<number> {
  tool.log("info", ">>> Check slots coverage...\n");
  const { covered, isComplete } = judgeCoverage(nodes.map(({ slots }) => slots));
  if (isComplete) tool.log("success", `[OK] All ${SLOT_COUNT} slots covered.\n`);
  else tool.report(`[ERR] Not all ${SLOT_COUNT} slots are covered by nodes.\n`);
  return covered;
}

/** For one shard, says whether it fails over by itself. That is no part of the result. */
export async function checkFailover(manager: ClusterManager): Promise<void> {
  const verdict = await failoverOf(manager);
  if (verdict === undefined) return;
  if (verdict.isAutomatic) manager.log("success", `[OK] ${verdict.text}\n`);
  else if (!verdict.isOff) manager.warnOnce(verdict.text);
  // Programs read the output for such clusters, so it stays that of redis-cli.
  else if (manager.options.isOwnCommand) manager.output.printError(`${verdict.text}\n`);
}

function reportOpenSlots(manager: ClusterManager): number[] {
  const open = new Set<number>();
  const report = (node: ManagedNode, state: "migrating" | "importing"): void => {
    const slots = [...node[state].keys()];
    if (slots.length === 0) return;
    manager.report(`[WARNING] Node ${node.address} has slots in ${state} state ${slots.join()}.`);
    for (const slot of slots) open.add(slot);
  };
  for (const node of manager.nodes) {
    report(node, "migrating");
    report(node, "importing");
  }
  return [...open];
}

async function fixAll(manager: ClusterManager, slots: readonly number[]): Promise<boolean> {
  for (const slot of slots) if (!(await fixOpenSlot(manager, slot))) return false;
  return true;
}
