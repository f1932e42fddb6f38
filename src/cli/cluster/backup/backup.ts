/** `backup`: writes an RDB file of each primary, and the configuration of all nodes as JSON. */

import { writeFileSync } from "node:fs";
import { openPart } from "../../../backup/plain-files.ts";
import { BackupReader } from "../../../backup/reader.ts";
import { openForSync, type Shard, shardOf } from "../../../backup/shards.ts";
import { BackupFault } from "../../../backup/store.ts";
import { messageOf } from "../../../base/attempt.ts";
import { latin1 } from "../../../base/bytes/bytes.ts";
import { type ManagedNode, slotsText } from "../../../remote/managed-node.ts";
import { saveRdb } from "../../client/modes/rdb.ts";
import { checkCluster } from "../check/check.ts";
import { addressIn } from "../manager/addresses.ts";
import type { ClusterManager } from "../manager/manager.ts";
import { backupToolOf } from "./tool.ts";

export async function backup(manager: ClusterManager, args: readonly string[]): Promise<boolean> {
  const { host, port } = addressIn(manager, args.slice(0, 1));
  const directory = args[1] ?? "";
  const folder = directory.endsWith("/") ? directory : `${directory}/`;
  await manager.load({ host, port });
  const isOk = await checkCluster(manager);
  const errorCount = isOk ? 0 : manager.errors.length;
  const descriptions = manager.nodes.map((node) => describeAsJson(node, errorCount));
  if (manager.primaries.some(({ connection }) => connection === undefined)) return false;
  try {
    await saveShards(manager, folder);
  } catch (error) {
    if (!(error instanceof BackupFault)) throw error;
    backupToolOf(manager).say("error", `${error.message}.`);
    return false;
  }
  const path = `${folder}nodes.json`;
  manager.log("info", `Saving cluster configuration to: ${path}\n`);
  try {
    writeFileSync(Buffer.from(path, "latin1"), latin1(`[\n${descriptions.join(",\n")}\n]`));
  } catch {
    manager.log("error", `Could not save nodes to: ${path}\n`);
    manager.log("success", "[ERR] Failed to back cluster!\n");
    return false;
  }
  if (!isOk) {
    manager.log(
      "warning",
      "*** Cluster seems to have some problems, please be aware of it if you're going to restore this " +
        "backup.\n",
    );
  }
  manager.log("success", `[OK] Backup created into: ${directory}\n`);
  return true;
}

/**
 * Unlike `atoll backup`, this also saves a cluster with problems, and files that Atoll cannot decode. So does
 * redis-cli.
 */
async function saveShards(manager: ClusterManager, folder: string): Promise<void> {
  const tool = backupToolOf(manager);
  const shards: Shard[] = [];
  for (const node of manager.primaries)
    shards.push(await shardOf(tool, node, (await manager.tryCall(node, "INFO"))?.text ?? "", true));
  if (shards.length === 0) return;
  const reader = await BackupReader.open(tool, shards, "backup").catch((error) =>
    tool.say("warning", `The backup files could not be checked: ${messageOf(error)}.`),
  );
  for (const shard of shards) {
    const { address, host, port, id, slots } = shard.node;
    const path = `${folder}redis-node-${host}-${port}-${id}.rdb`;
    manager.log("info", `>>> Node ${address} -> Saving RDB...\n`);
    await saveRdb(await openForSync(tool, shard), manager.output, path);
    if (!reader) continue;
    const part = openPart(path, slots);
    try {
      reader.check(part);
    } catch (error) {
      if (!(error instanceof BackupFault) || reader.isDamaged) throw error;
      tool.say("warning", `This file could not be checked: ${error.message}.`);
    }
  }
}

/** In the same form as redis-cli, for programs that read its backups. */
export function describeAsJson(node: ManagedNode, errorCount: number): string {
  const open = (slots: ReadonlyMap<number, string>): string =>
    [...slots].map(([slot, id]) => `"${slot}": "${id}"`).join();
  const fields: readonly (readonly [name: string, value: string | number])[] = [
    ["name", `"${node.id}"`],
    ["host", `"${node.host}"`],
    ["port", node.port],
    ["replicate", node.primaryId === undefined ? "null" : `"${node.primaryId}"`],
    ["slots", `[${slotsText(node.slots).replaceAll("-", ",")}]`],
    ["slots_count", node.slots.size],
    ["flags", `"${node.flags.filter((flag) => flag !== "myself").join()}"`],
    ["current_epoch", node.epoch],
    ...(errorCount > 0 ? [["cluster_errors", errorCount] as const] : []),
    ...(node.migrating.size > 0 ? [["migrating", `{${open(node.migrating)}}`] as const] : []),
    ...(node.importing.size > 0 ? [["importing", `{${open(node.importing)}}`] as const] : []),
  ];
  return `  {\n${fields.map(([name, value]) => `    "${name}": ${value}`).join(",\n")}\n  }`;
}
