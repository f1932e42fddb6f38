/** The entry points of `atoll cluster info`, `atoll cluster check` and `atoll cluster fix`. */

import { SLOT_COUNT } from "../../../base/redis/hash-slot.ts";
import { fixed } from "../../client/modes/numbers.ts";
import { addressIn } from "../manager/addresses.ts";
import { untilNodesAgree } from "../manager/join.ts";
import type { ClusterManager } from "../manager/manager.ts";
import { checkCluster, checkFailover } from "./check.ts";
import { checkClientAddresses } from "./client-addresses.ts";

export async function info(manager: ClusterManager, args: readonly string[]): Promise<boolean> {
  await manager.load(addressIn(manager, args));
  await showKeys(manager);
  return true;
}

export async function check(manager: ClusterManager, args: readonly string[]): Promise<boolean> {
  await info(manager, args);
  const isOk = await checkCluster(manager);
  await checkFailover(manager);
  await checkClientAddresses(manager);
  return isOk;
}

export async function fix(manager: ClusterManager, args: readonly string[]): Promise<boolean> {
  manager.isFixing = true;
  const isOk = await check(manager, args);
  // A check that follows must not find nodes that do not know about the repair.
  if (manager.errors.length > 0) await untilNodesAgree(manager);
  return isOk;
}

async function showKeys(manager: ClusterManager): Promise<void> {
  const { primaries, output } = manager;
  let keys = 0;
  for (const node of primaries) {
    // Without it, a durable shard that lacks its majority would not answer.
    await manager.call(node, "READONLY");
    const reply = await manager.call(node, "DBSIZE");
    if (reply === undefined) return;
    node.keyCount = Number(reply.text);
    keys += node.keyCount;
    output.print(
      `${node.address} (${node.id.slice(0, 8)}...) -> ${reply.text} keys | ` +
        `${node.slots.size} slots | ${node.replicaCount} slaves.\n`,
    );
  }
  manager.log("success", `[OK] ${keys} keys in ${primaries.length} masters.\n`);
  output.print(`${fixed(Math.fround(keys / SLOT_COUNT))} keys per slot on average.\n`);
}
