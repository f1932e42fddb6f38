/** `atoll cluster add-node` and `del-node`: add a node to a cluster, or remove one. */

import { VOTERS_MIN } from "../../../base/redis/votes.ts";
import { deletedNodeUnaware } from "../../../base/tools/tool-warnings.ts";
import { ManagedNode } from "../../../remote/managed-node.ts";
import { currentIdsBeside, readDurableFacts } from "../../../resp/durable-info.ts";
import { checkCluster } from "../check/check.ts";
import { addressIn, meet } from "../manager/addresses.ts";
import { untilAllConnected, untilNodesAgree, waitForJoin } from "../manager/join.ts";
import { warnOfKeeper } from "../manager/keeper.ts";
import type { ClusterManager } from "../manager/manager.ts";
import { dataPrimaries } from "../manager/witnesses.ts";
import { reportAllDifferences, wouldLoseLibraries } from "../move/libraries.ts";
import { warnOfSecondShard } from "../move/second-shard.ts";
import { hasKnownId, isEmpty, removeSlots } from "./create.ts";

/** A primary that has lost its last slot becomes a replica. While it loads, it cannot be reset. */
const LOADING_WAIT_MS = 30_000;

export async function addNode(manager: ClusterManager, args: readonly string[]): Promise<boolean> {
  const member = addressIn(manager, args.slice(1));
  const { host, port } = addressIn(manager, args.slice(0, 1));
  const node = new ManagedNode(host, port);
  const cluster = `${member.host}:${member.port}`;
  manager.log("info", `>>> Adding node ${node.address} to cluster ${cluster}\n`);
  await manager.load(member);
  await warnOfKeeper(manager);
  if (!(await checkCluster(manager))) return false;
  const primary = manager.clusterOptions.has("slave") ? await choosePrimary(manager) : undefined;
  if (primary === "unknown") return false;
  if ((await manager.loadNode(node)) === undefined) {
    if (node.connection === undefined) {
      manager.log("error", `[ERR] Sorry, can't connect to node ${node.address}\n`);
    }
    return false;
  }
  if (!(await isEmpty(manager, node)) || hasKnownId(manager, node)) return false;
  if (primary !== undefined && (await wouldLoseLibraries(manager, node, primary))) return false;
  if (node.slots.size > 0 && !(await removeSlots(manager, node))) return false;
  if (primary === undefined) await warnOfSecondShard(manager, node);
  const first = manager.nodes[0]!;
  manager.nodes.push(node);
  // A replica gets the functions from its primary.
  if (primary === undefined && !(await copyFunctions(manager, first, node))) return false;
  manager.log(
    "info",
    `>>> Send CLUSTER MEET to node ${node.address} to make it join the cluster.\n`,
  );
  if (!(await meet(manager, node, first))) return false;
  if (primary !== undefined) {
    if (!(await waitForJoin(manager))) return false;
    manager.log("info", `>>> Configure node as replica of ${primary.address}.\n`);
    const reply = await manager.call(node, "CLUSTER", "REPLICATE", primary.id);
    if (reply === undefined) return false;
  }
  // The next command may move slots to the new node.
  await untilAllConnected(manager);
  await untilNodesAgree(manager);
  if (node.isLost) return false;
  manager.log("success", "[OK] New node added correctly.\n");
  return true;
}

async function choosePrimary(manager: ClusterManager): Promise<ManagedNode | "unknown"> {
  const id = manager.clusterOptions.get("master-id");
  if (id !== undefined) {
    const node = manager.nodeById(id);
    if (node === undefined) manager.log("error", `[ERR] No such master ID ${id}\n`);
    return node ?? "unknown";
  }
  const node = withFewestReplicas(await dataPrimaries(manager));
  if (node === undefined) return "unknown";
  manager.output.print(`Automatically selected master ${node.address}\n`);
  return node;
}

function withFewestReplicas(nodes: readonly ManagedNode[]): ManagedNode | undefined {
  const fewest = Math.min(...nodes.map(({ replicaCount }) => replicaCount));
  return nodes.find(({ replicaCount }) => replicaCount === fewest);
}

async function copyFunctions(
  manager: ClusterManager,
  source: ManagedNode,
  target: ManagedNode,
): Promise<boolean> {
  manager.log("info", ">>> Getting functions from cluster\n");
  const dump = await manager.tryCall(source, "FUNCTION", "DUMP");
  if (dump === undefined || dump.type === "error") {
    manager.log(
      "info",
      ">>> Failed retrieving Functions from the cluster, skip this step as Redis version do not " +
        `support function command (error = '${dump?.text ?? "NULL reply"}')\n`,
    );
    return true;
  }
  manager.log(
    "info",
    `>>> Send FUNCTION LIST to ${target.address} to verify there is no functions in it\n`,
  );
  const list = await manager.tryCall(target, "FUNCTION", "LIST");
  if (list === undefined || list.type === "error") {
    const reason = list?.text ?? "NULL reply";
    return manager.refuse(`>>> Failed on CLUSTER LIST (error = '${reason}')\r\n`);
  }
  if (list.items.length > 0) {
    await reportAllDifferences(manager, source, target);
    await reportAllDifferences(manager, target, source);
    return manager.refuse(
      ">>> New node already contains functions and can not be added to the cluster. Use FUNCTION FLUSH " +
        "and try again.\r\n",
    );
  }
  manager.log("info", `>>> Send FUNCTION RESTORE to ${target.address}\n`);
  const restored = await manager.tryCall(target, "FUNCTION", "RESTORE", dump.text);
  if (restored !== undefined && restored.type !== "error") return true;
  const reason = restored?.text ?? "NULL reply";
  return manager.refuse(`>>> Failed loading functions to the new node (error = '${reason}')\r\n`);
}

export async function deleteNode(
  manager: ClusterManager,
  args: readonly string[],
): Promise<boolean> {
  const { host, port } = addressIn(manager, args.slice(0, 1));
  const id = args[1] ?? "";
  manager.log("info", `>>> Removing node ${id} from cluster ${host}:${port}\n`);
  manager.loadingDeadlineMs = performance.now() + LOADING_WAIT_MS;
  await manager.load({ host, port });
  await warnOfKeeper(manager);
  const lost = manager.unreachable.find((each) => each.id === id.toLowerCase());
  const node = manager.nodeById(id) ?? lost;
  if (node === undefined) return manager.refuse(`[ERR] No such node ID ${id}\n`);
  // A replica that loads cannot be given another primary.
  const replicas = manager.unreachable.filter(({ primaryId }) => primaryId === node.id);
  const loading = [node, ...replicas].find(({ isLoading }) => isLoading);
  if (loading !== undefined)
    return manager.refuse(
      `[ERR] Node ${loading.address} is still loading its data. Try again later.\n`,
    );
  if (node.slots.size > 0) {
    const isLost = node === lost;
    return manager.refuse(
      isLost
        ? `[ERR] Node ${node.address} cannot be reached, but still owns slots. If it will not return, 'fix' ` +
            "with --cluster-fix-with-unreachable-masters gives them to the others, without their keys.\n"
        : `[ERR] Node ${node.address} is not empty! Reshard data away and try again.\n`,
    );
  }
  if (!(await mayDropCopy(manager, node)))
    return manager.refuse("[ERR] Nothing was changed. Add another replica first.\n");
  manager.log("info", ">>> Sending CLUSTER FORGET messages to the cluster...\n");
  for (const other of manager.nodes) {
    if (other === node) continue;
    if (other.primaryId === node.id && !(await moveReplica(manager, other, node))) return false;
    if (!(await forget(manager, other, node))) return false;
  }
  manager.nodes = manager.nodes.filter((other) => other !== node);
  if (node === lost) {
    manager.log("warning", `${deletedNodeUnaware}\n`);
    return true;
  }
  manager.log("info", ">>> Sending CLUSTER RESET SOFT to the deleted node.\n");
  return (await manager.call(node, "CLUSTER", "RESET", "SOFT")) !== undefined;
}

/** A reset counts as the loss of a box, which a durable shard survives only once. */
async function mayDropCopy(
  manager: ClusterManager,
  { id, address }: ManagedNode,
): Promise<boolean> {
  if (manager.nodes.every(({ durable }) => durable === undefined)) return true;
  const infos = await Promise.all(
    manager.nodes.map((it) => manager.tryCall(it, "INFO", "cluster")),
  );
  const all = infos.flatMap((info) => readDurableFacts(info?.text ?? "") ?? []);
  if (!all.some(({ memberIds }) => memberIds.includes(id))) return true;
  if (currentIdsBeside(all, id).length >= VOTERS_MIN) return true;
  return manager.confirm(
    `Without ${address}, fewer than three durable copies are current, so confirmed writes can be lost. Remove it?`,
  );
}

/** From Redis 7.2 on, and with Atoll, nodes tell each other whom to forget. So this one may have done it already. */
async function forget(
  manager: ClusterManager,
  at: ManagedNode,
  node: ManagedNode,
): Promise<boolean> {
  const reply = await manager.tryCall(at, "CLUSTER", "FORGET", node.id);
  if (reply === undefined) return false;
  if (reply.type !== "error" || reply.text.includes("Unknown node")) return true;
  manager.printReplyError(at, reply.text);
  return false;
}

async function moveReplica(
  manager: ClusterManager,
  replica: ManagedNode,
  leaving: ManagedNode,
): Promise<boolean> {
  const others = (await dataPrimaries(manager)).filter((node) => node !== leaving);
  const primary = withFewestReplicas(others);
  if (primary === undefined) return false;
  manager.log("info", `>>> ${replica.address} as replica of ${primary.address}\n`);
  return (await manager.call(replica, "CLUSTER", "REPLICATE", primary.id)) !== undefined;
}
