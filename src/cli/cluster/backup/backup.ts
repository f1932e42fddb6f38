/** `backup`: writes an RDB file of each primary, and the configuration of all nodes as JSON. */
import { writeFileSync } from "node:fs";
import { latin1 } from "../../../base/bytes.ts";
import { saveRdb } from "../../client/modes/rdb.ts";
import { checkCluster } from "../check/check.ts";
import { addressIn } from "../manager/addresses.ts";
import type { ClusterManager } from "../manager/manager.ts";
import { type ManagedNode, slotsText } from "../manager/node.ts";

export async function backup(manager: ClusterManager, args: readonly string[]): Promise<boolean> {
  const { output } = manager;
  const { host, port } = addressIn(manager, args.slice(0, 1));
  const directory = args[1] ?? "";
  const folder = directory.endsWith("/") ? directory : `${directory}/`;
  await manager.load({ host, port });
  const isOk = await checkCluster(manager);
  const errorCount = isOk ? 0 : manager.errors.length;
  const descriptions = manager.nodes.map((node) => describeAsJson(node, errorCount));
  for (const node of manager.primaries) {
    if (node.connection === undefined) return false;
    manager.log("info", `>>> Node ${node.address} -> Saving RDB...\n`);
    const name = `redis-node-${node.host}-${node.port}-${node.id}.rdb`;
    await saveRdb(node.connection, output, folder + name);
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
