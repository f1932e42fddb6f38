/** Checks a cluster: all nodes agree, no slot is in migration, each slot has one owner. `fix` also repairs it. */

import { SLOT_COUNT } from "../../base/hash-slot.ts";
import { parseClusterNodes, slotSignature } from "../cluster-nodes.ts";
import { fixCoverage } from "./fix-coverage.ts";
import { fixOpenSlot } from "./fix-open-slot.ts";
import { checkOwners } from "./fix-owners.ts";
import type { ClusterManager } from "./manager.ts";
import { describeNode, type ManagedNode } from "./node.ts";

/** Returns false if there is a problem that was not repaired. */
export async function checkCluster(
  manager: ClusterManager,
  { isQuiet = false } = {},
): Promise<boolean> {
  const { nodes, output } = manager;
  manager.log("info", `>>> Performing Cluster Check (using node ${nodes[0]?.address})\n`);
  if (!isQuiet) output.print(nodes.map((node) => describeNode(node)).join(""));
  let isOk = await doNodesAgree(manager);
  if (isOk) manager.log("success", "[OK] All nodes agree about slots configuration.\n");
  else manager.report("[ERR] Nodes don't agree about configuration!");

  manager.log("info", ">>> Check for open slots...\n");
  const openSlots = reportOpenSlots(manager);
  if (openSlots.length > 0) {
    isOk = false;
    manager.log("error", `[WARNING] The following slots are open: ${openSlots.join()}.\n`);
    if (manager.isFixing) isOk = await fixAll(manager, openSlots);
  }

  manager.log("info", ">>> Check slots coverage...\n");
  const covered = new Set(nodes.flatMap(({ slots }) => [...slots]));
  if (covered.size === SLOT_COUNT) {
    manager.log("success", `[OK] All ${SLOT_COUNT} slots covered.\n`);
  } else {
    manager.report(`[ERR] Not all ${SLOT_COUNT} slots are covered by nodes.\n`);
    isOk = manager.isFixing && (await fixCoverage(manager, covered));
  }
  if (!manager.clusterOptions.has("search-multiple-owners")) return isOk;
  return (await checkOwners(manager)) && isOk;
}

/** Returns true if all nodes have the same view of who owns which slots. */
export async function doNodesAgree(manager: ClusterManager): Promise<boolean> {
  if (manager.nodes.length <= 1) return true;
  const signatures = new Set<string>();
  for (const node of manager.nodes) {
    const reply = await manager.tryCall(node, "CLUSTER", "NODES");
    signatures.add(slotSignature(parseClusterNodes(reply?.text ?? "")));
  }
  return signatures.size === 1 && !signatures.has("");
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
