/** `atoll cluster create`: forms a new cluster from empty nodes. */

import { VOTERS_MIN } from "../../../base/redis/votes.ts";
import { ManagedNode } from "../../../remote/managed-node.ts";
import { infoDatabases, infoNumber } from "../../../resp/info-fields.ts";
import { checkCluster, checkFailover } from "../check/check.ts";
import { meetCommand, parseAddress } from "../manager/addresses.ts";
import { untilProtected, untilServed } from "../manager/join.ts";
import type { ClusterManager } from "../manager/manager.ts";
import { wouldLoseLibraries } from "../move/libraries.ts";
import {
  applyPlan,
  countPrimaries,
  PRIMARIES_MIN,
  planReplica,
  planSlots,
  printPlan,
  replicasOfShard,
  TWO_SHARDS,
} from "./formation.ts";
import { alternateHosts, assignReplicas, describeScore, improve, rate } from "./placement.ts";

const SERVED_WITHIN_MS = 5000;
/** By default, a primary waits five seconds before it synchronizes new replicas. */
const PROTECTED_WITHIN_MS = 20_000;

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
  printPlan(manager);
  for (const node of manager.nodes) {
    const primary = manager.nodeById(node.primaryId ?? "");
    if (primary !== undefined && (await wouldLoseLibraries(manager, node, primary))) return false;
  }
  if (!(await manager.confirm("Can I set the above configuration?"))) return true;
  for (const node of withSlots) if (!(await removeSlots(manager, node))) return false;
  const first = manager.nodes[0]!;
  if (!(await applyPlan(manager, await meetCommand(manager, first)))) return false;
  await untilServed(manager, SERVED_WITHIN_MS);
  if (manager.primaries.length === 1 && manager.nodes.length >= VOTERS_MIN) {
    await untilProtected(manager, PROTECTED_WITHIN_MS);
  }
  await manager.load(first);
  await checkCluster(manager);
  await checkFailover(manager);
  return true;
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
  if (infoDatabases(info?.text ?? "").length === 0 && knownNodes === 1) return true;
  return manager.refuse(
    `[ERR] Node ${node.address} is not empty. Either the node already knows other nodes (check with ` +
      "CLUSTER NODES) or contains some key in database 0.\n",
  );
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

interface Size {
  readonly primaryCount: number;
  /** Of each primary. The nodes that remain become additional ones. */
  readonly replicas: number;
}

function sizeByShards(manager: ClusterManager): Size {
  const { nodes } = manager;
  const primaryCount = manager.number("shards", 1);
  if (!Number.isInteger(primaryCount) || primaryCount < 1 || primaryCount > nodes.length) {
    manager.fail(
      `[ERR] The number of shards must be from 1 to ${nodes.length}, the number of nodes.\n`,
    );
  }
  const replicas = replicasOfShard(nodes.length, primaryCount);
  const given = manager.number("replicas", replicas);
  if (given !== replicas) {
    manager.fail(
      `[ERR] ${nodes.length} nodes in ${primaryCount} shard(s) give each primary ${replicas} ` +
        `replica(s), not ${given}.\n`,
    );
  }
  if (primaryCount === 2) manager.warnOnce(TWO_SHARDS);
  return { primaryCount, replicas };
}

function sizeByReplicas(manager: ClusterManager): Size | false {
  const { nodes } = manager;
  const replicas = Math.trunc(manager.number("replicas", 0));
  if (replicas < 0) manager.fail("[ERR] The number of replicas must not be negative.\n");
  const primaryCount = countPrimaries(nodes.length, replicas);
  if (primaryCount < PRIMARIES_MIN) {
    manager.log(
      "error",
      "*** ERROR: Invalid configuration for cluster creation.\n" +
        "*** Redis Cluster requires at least 3 master nodes.\n" +
        `*** This is not possible with ${nodes.length} nodes and ${replicas} replicas per node.`,
    );
    return manager.refuse(`\n*** At least ${PRIMARIES_MIN * (replicas + 1)} nodes are required.\n`);
  }
  return { primaryCount, replicas };
}

function plan(manager: ClusterManager): boolean {
  const { nodes, output, clusterOptions } = manager;
  const isDurable = nodes.some(({ durable }) => durable !== undefined);
  const fits = nodes.length >= VOTERS_MIN && nodes.every(({ durable }) => durable !== undefined);
  if (isDurable && !(fits && manager.number("shards", 1) === 1))
    return manager.refuse(
      "[ERR] Durable writes need one shard of at least three nodes, all with 'cluster-durable yes'.\n",
    );
  const size =
    isDurable || clusterOptions.has("shards") ? sizeByShards(manager) : sizeByReplicas(manager);
  if (size === false) return false;
  const { primaryCount, replicas } = size;
  const ordered = alternateHosts(nodes);
  const primaries = ordered.slice(0, primaryCount);
  planSlots(manager, primaries);
  let hasExtra = false;
  const assignments = assignReplicas(primaries, ordered.slice(primaryCount), replicas);
  for (const { replica, primary, isExtra } of assignments) {
    if (isExtra && !hasExtra) output.print("Adding extra replicas...\n");
    hasExtra ||= isExtra;
    planReplica(manager, replica, primary);
  }
  if (rate(nodes).score === 0) return true;
  manager.log("info", ">>> Trying to optimize slaves allocation for anti-affinity\n");
  const score = improve(nodes);
  manager.log(score === 0 ? "success" : "warning", `${describeScore(score)}\n`);
  return true;
}
