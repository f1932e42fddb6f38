/** `create`: makes a cluster of empty nodes. */
import { infoNumber } from "../client/modes/info.ts";
import { PRIMARIES_MIN, slotShares } from "../create-plan.ts";
import { meet, parseAddress } from "./addresses.ts";
import { checkCluster } from "./check.ts";
import { waitForJoin, waitUntilServed } from "./join.ts";
import { wouldLoseLibraries } from "./libraries.ts";
import type { ClusterManager } from "./manager.ts";
import { describeNode, ManagedNode } from "./node.ts";
import { alternateHosts, assignReplicas, describeScore, improve, rate } from "./placement.ts";

export async function create(manager: ClusterManager, args: readonly string[]): Promise<boolean> {
  for (const text of args) {
    const address = parseAddress(text) ?? manager.fail(`Invalid address format: ${text}\n`);
    const node = new ManagedNode(address.host, address.port);
    if ((await manager.loadNode(node)) === undefined) return false;
    if (!(await isEmpty(manager, node)) || hasKnownId(manager, node)) return false;
    manager.nodes.push(node);
  }
  const withSlots = manager.nodes.filter(({ slots }) => slots.size > 0);
  if (!plan(manager)) return false;
  manager.output.print(manager.nodes.map(describePlanned).join(""));
  for (const node of manager.nodes) {
    const primary = manager.nodeById(node.primaryId ?? "");
    if (primary !== undefined && (await wouldLoseLibraries(manager, node, primary))) return false;
  }
  if (!(await manager.confirm("Can I set the above configuration?"))) return true;
  for (const node of withSlots) if (!(await removeSlots(manager, node))) return false;
  return apply(manager);
}

/** An attempt that was interrupted may have given slots to a node that is otherwise new. */
export async function removeSlots(manager: ClusterManager, node: ManagedNode): Promise<boolean> {
  manager.log("info", `>>> Removing slots of an earlier attempt from ${node.address}\n`);
  return (await manager.call(node, "CLUSTER", "FLUSHSLOTS")) !== undefined;
}

/** Prints an error and returns false if the node has keys or knows other nodes. */
export async function isEmpty(manager: ClusterManager, node: ManagedNode): Promise<boolean> {
  const info = await manager.tryCall(node, "INFO", "keyspace");
  const cluster = await manager.tryCall(node, "CLUSTER", "INFO");
  if (cluster === undefined) return false;
  const knownNodes = infoNumber(cluster.text, "cluster_known_nodes");
  if (!/^db\d+:/m.test(info?.text ?? "") && knownNodes === 1) return true;
  manager.log(
    "error",
    `[ERR] Node ${node.address} is not empty. Either the node already knows other nodes (check with ` +
      "CLUSTER NODES) or contains some key in database 0.\n",
  );
  return false;
}

/** Nodes with the same ID never join. Prints an error and returns true if there is one already. */
export function hasKnownId(manager: ClusterManager, node: ManagedNode): boolean {
  const other = manager.nodeById(node.id);
  if (other === undefined) return false;
  const reason =
    other.address === node.address
      ? `Node ${node.address} is given twice.\n`
      : `Nodes ${other.address} and ${node.address} have the same ID, perhaps from a copied nodes.conf. ` +
        "CLUSTER RESET HARD gives one of them a new ID.\n";
  manager.log("error", `[ERR] ${reason}`);
  return true;
}

function plan(manager: ClusterManager): boolean {
  const { nodes, output } = manager;
  const replicas = Math.trunc(manager.number("replicas", 0));
  if (replicas < 0) manager.fail("[ERR] The number of replicas must not be negative.\n");
  const primaryCount = Math.floor(nodes.length / (replicas + 1));
  if (primaryCount < PRIMARIES_MIN) {
    manager.log(
      "error",
      "*** ERROR: Invalid configuration for cluster creation.\n" +
        "*** Redis Cluster requires at least 3 master nodes.\n" +
        `*** This is not possible with ${nodes.length} nodes and ${replicas} replicas per node.`,
    );
    manager.log("error", `\n*** At least ${PRIMARIES_MIN * (replicas + 1)} nodes are required.\n`);
    return false;
  }
  manager.log("info", `>>> Performing hash slots allocation on ${nodes.length} nodes...\n`);
  const ordered = alternateHosts(nodes);
  const primaries = ordered.slice(0, primaryCount);
  for (const [index, { firstSlot, lastSlot }] of slotShares(primaryCount).entries()) {
    output.print(`Master[${index}] -> Slots ${firstSlot} - ${lastSlot}\n`);
    const count = lastSlot - firstSlot + 1;
    const slots = Array.from({ length: count }, (_, offset) => firstSlot + offset);
    primaries[index]!.slots = new Set(slots);
  }
  let hasExtra = false;
  const assignments = assignReplicas(primaries, ordered.slice(primaryCount), replicas);
  for (const { replica, primary, isExtra } of assignments) {
    if (isExtra && !hasExtra) output.print("Adding extra replicas...\n");
    hasExtra ||= isExtra;
    replica.primaryId = primary.id;
    output.print(`Adding replica ${replica.address} to ${primary.address}\n`);
  }
  if (rate(nodes).score === 0) return true;
  manager.log("info", ">>> Trying to optimize slaves allocation for anti-affinity\n");
  const score = improve(nodes);
  manager.log(score === 0 ? "success" : "warning", `${describeScore(score)}\n`);
  return true;
}

function describePlanned(node: ManagedNode): string {
  if (!node.isReplica) return describeNode(node);
  return `S: ${node.id} ${node.address}\n   replicates ${node.primaryId}\n`;
}

async function apply(manager: ClusterManager): Promise<boolean> {
  const { nodes, primaries } = manager;
  for (const node of primaries) {
    const slots = Array.from(node.slots, String);
    if ((await manager.call(node, "CLUSTER", "ADDSLOTS", ...slots)) === undefined) return false;
  }
  manager.log("info", ">>> Nodes configuration updated\n");
  manager.log("info", ">>> Assign a different config epoch to each node\n");
  for (const [index, node] of nodes.entries()) {
    await manager.tryCall(node, "CLUSTER", "SET-CONFIG-EPOCH", String(index + 1));
  }
  manager.log("info", ">>> Sending CLUSTER MEET messages to join the cluster\n");
  const [first, ...others] = nodes;
  if (first === undefined) return false;
  for (const node of others) if (!(await meet(manager, node, first))) return false;
  if (!(await waitForJoin(manager))) return false;
  for (const node of nodes) {
    if (node.primaryId === undefined) continue;
    const reply = await manager.call(node, "CLUSTER", "REPLICATE", node.primaryId);
    if (reply === undefined) return false;
  }
  await waitUntilServed(manager);
  await manager.load(first.host, first.port);
  await checkCluster(manager);
  return true;
}
