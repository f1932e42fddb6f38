/** Chooses the nodes from which `atoll backup --salvage` reads: for each slot, the best copy that still answers. */
import type { Address } from "../base/net/address.ts";
import { parseLineageInfo } from "../base/redis/lineage.ts";
import { type ManagedNode, numbersOf, slotsText } from "../remote/managed-node.ts";
import { infoKeyCount, infoNumber, infoText } from "../resp/info-fields.ts";
import { parseClusterNodes } from "../resp/node-lines.ts";
import { hasData } from "./emptiness.ts";
import { slotsIn } from "./plain-files.ts";
import { ask, openFirst, type Shard, shardOf } from "./shards.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

interface Copy {
  readonly node: ManagedNode;
  readonly info: string;
  /** The slots and the epoch of the node's shard, as the node itself knows them. */
  readonly slots: Set<number>;
  readonly epoch: number;
}

/** The first of these measures in which two copies differ decides, and the higher value wins. */
const merits: readonly ((copy: Copy) => number)[] = [
  ({ info }) => Number(infoText(info, "replica_lacks_data") === undefined),
  ({ epoch }) => epoch,
  ({ node }) => Number(!node.isReplica),
];

/** Returns a negative number if the first copy is better. Offsets count only within one history. */
export function compareCopies(one: Copy, other: Copy): number {
  const historyOf = ({ info }: Copy): string | undefined =>
    parseLineageInfo(infoText(info, "replica_lineage"))?.replid ?? infoText(info, "master_replid");
  const offsetOf = ({ info }: Copy): number =>
    infoNumber(info, "replica_file_offset") ?? infoNumber(info, "slave_repl_offset") ?? 0;
  const lead = historyOf(one) === historyOf(other) ? offsetOf(other) - offsetOf(one) : 0;
  return merits.map((merit) => merit(other) - merit(one)).find(Boolean) ?? lead;
}

/** Returns the chosen nodes, each with the slots to take from it. Among unranked copies, the one at `address` wins. */
export async function findSurvivors(tool: BackupTool, address: Address): Promise<Shard[]> {
  const { node: first, isCluster } = await openFirst(tool, address);
  const copies: Copy[] = [];
  for (const node of isCluster ? await tool.loadNodes(address) : [first])
    copies.push(await copyOf(node, isCluster));
  copies.sort(compareCopies);
  const shards: Shard[] = [];
  let missing = slotsIn();
  for (const { node, info, slots } of copies) {
    const keys = infoKeyCount(info);
    const shard = await shardOf(tool, node, info, isCluster);
    // An empty node may have lost its data or never received it, so it does not prove that its slots are empty.
    if (!(await hasData(tool, [shard]))) continue;
    node.slots = slots.intersection(missing);
    missing = missing.difference(slots);
    if (node.slots.size === 0) {
      const reason =
        slots.size === 0 ? "its shard has no slots" : "another copy of its slots is saved";
      tool.say("warning", `${node.address} has ${keys} keys, but is left out, because ${reason}.`);
      continue;
    }
    tool.say(
      "info",
      `Slots ${slotsText(node.slots)} come from ${node.address}, which has ${keys} keys`,
    );
    for (const flaw of flawsOf(node, info)) tool.say("warning", `${node.address} ${flaw}.`);
    shards.push(shard);
  }
  if (shards.length === 0) throw new BackupFault("No node that answers has keys to save");
  return shards;
}

async function copyOf(node: ManagedNode, isCluster: boolean): Promise<Copy> {
  const { text: info } = await ask(node, "INFO");
  if (infoNumber(info, "loading") === 1)
    throw new BackupFault(`${node.address} is loading its data. Try again when it has finished`);
  if (!isCluster) return { node, info, slots: slotsIn(), epoch: 0 };
  const lines = parseClusterNodes((await ask(node, "CLUSTER", "NODES")).text);
  const owner = lines.find(({ id }) => id === (node.primaryId ?? node.id));
  return { node, info, slots: new Set(owner?.slots.flatMap(numbersOf)), epoch: owner?.epoch ?? 0 };
}

function flawsOf(node: ManagedNode, info: string): string[] {
  const missingData = infoText(info, "replica_lacks_data");
  return [
    missingData !== undefined && `lacks data: ${missingData}`,
    infoNumber(info, "restore_is_unfinished") === 1 && "has the data of an unfinished restore",
    node.migrating.size > 0 &&
      `was migrating the slots ${slotsText(node.migrating.keys())}, and lacks the keys that had already moved`,
  ].filter((flaw) => flaw !== false);
}
