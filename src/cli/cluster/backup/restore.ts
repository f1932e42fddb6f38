/**
 * `restore`: replaces the keys and function libraries of a running cluster by those of a backup. Each key goes to the
 * primary that has its slot today, so the cluster may have other nodes than that of the backup. Nothing is deleted before
 * all files have been read once.
 */

import { SLOT_COUNT } from "../../../base/hash-slot.ts";
import { infoNumber, infoVersion } from "../../../resp/info-fields.ts";
import { checkCluster } from "../check/check.ts";
import { addressIn } from "../manager/addresses.ts";
import { forEachDatabase } from "../manager/databases.ts";
import { warnOfKeeper } from "../manager/keeper.ts";
import type { ClusterManager } from "../manager/manager.ts";
import type { ManagedNode } from "../manager/node.ts";
import {
  BackupFault,
  type BackupPart,
  BackupReader,
  openBackup,
  type PartFacts,
} from "./backup-files.ts";
import { sendKeys, whyNoRestore } from "./restore-keys.ts";

const REPLICAS_WITHIN_MS = 10_000;

/** A primary, with its INFO and what it holds before the restore. */
interface Target {
  readonly node: ManagedNode;
  readonly info: string;
  readonly keys: number;
  readonly libraries: number;
}

type CheckedPart = BackupPart & PartFacts;

export async function restore(manager: ClusterManager, args: readonly string[]): Promise<boolean> {
  const { host, port } = addressIn(manager, args.slice(0, 1));
  const directory = args[1] ?? "";
  const opened = openBackup(directory);
  if (typeof opened === "string") return refuse(manager, opened);
  await manager.load({ host, port });
  await warnOfKeeper(manager, "interrupt the restore by moving slots");
  if (!(await checkCluster(manager, { isQuiet: true }))) {
    return refuse(manager, "The cluster has problems, which 'fix' may repair");
  }
  const targets = await readTargets(manager);
  if (targets === undefined) return false;
  const reader = await BackupReader.open(
    Math.min(...targets.map(({ node }) => node.databaseCount)),
  );
  if (typeof reader === "string") return refuse(manager, reader);
  let parts: readonly CheckedPart[];
  try {
    manager.log("info", `>>> Checking ${opened.length} RDB files in ${directory}\n`);
    parts = opened.map((part) => ({ ...part, ...reader.check(part.file) }));
  } catch (error) {
    if (error instanceof BackupFault) return refuse(manager, error.message);
    throw error;
  }
  if (!(await mayReplace(manager, parts, targets))) return false;
  for (const { node } of targets) {
    const obstacle = await whyNoRestore(manager, node);
    if (obstacle !== undefined)
      return refuse(manager, `Node ${node.address} refuses keys: ${obstacle}`);
  }
  const count = await replace(manager, reader, parts, targets).catch((error) => {
    if (!(error instanceof BackupFault)) throw error;
    manager.log("error", `[ERR] ${error.message}\n`);
    return undefined;
  });
  manager.progress?.clear();
  manager.progress = undefined;
  if (count === undefined || !(await secure(manager, targets))) {
    return manager.refuse(
      "[ERR] The restore is not complete. Remove the cause and run it again.\n",
    );
  }
  manager.log("success", `[OK] ${count} keys restored from: ${directory}\n`);
  return true;
}

function refuse(manager: ClusterManager, reason: string): false {
  return manager.refuse(`[ERR] ${reason}. Nothing was changed.\n`);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

async function readTargets(manager: ClusterManager): Promise<Target[] | undefined> {
  const targets: Target[] = [];
  for (const node of manager.primaries.filter(({ slots }) => slots.size > 0)) {
    const info = await manager.call(node, "INFO");
    const sizes = await forEachDatabase(manager, node, () => manager.call(node, "DBSIZE"));
    if (info === undefined || sizes === undefined) return undefined;
    // Before Redis 7 the reply is an error, which has no items.
    const libraries = (await manager.tryCall(node, "FUNCTION", "LIST"))?.items.length ?? 0;
    targets.push({
      node,
      info: info.text,
      keys: sum(sizes.map(({ text }) => Number(text))),
      libraries,
    });
  }
  return targets;
}

/** Checks that the backup fits, and asks before anything is deleted. */
async function mayReplace(
  manager: ClusterManager,
  parts: readonly CheckedPart[],
  targets: readonly Target[],
): Promise<boolean> {
  const bytes = sum(parts.map((part) => part.bytes));
  const room = sum(
    targets.map(({ info }) => infoNumber(info, "maxmemory") || Number.POSITIVE_INFINITY),
  );
  if (bytes > room) {
    return refuse(
      manager,
      `The backup needs ${bytes} bytes, and 'maxmemory' of all masters is ${room}`,
    );
  }
  const missing = SLOT_COUNT - new Set(parts.flatMap(({ slots }) => [...slots])).size;
  if (missing > 0) {
    manager.log("warning", `*** The backup lacks ${missing} slots. They will be empty.\n`);
  }
  const keys = sum(targets.map((target) => target.keys));
  if (keys === 0 && targets.every(({ libraries }) => libraries === 0)) return true;
  const question =
    `Delete the ${keys} keys and the function libraries of the cluster, ` +
    `and restore the ${sum(parts.map((part) => part.keys))} keys of the backup?`;
  return (await manager.confirm(question)) || refuse(manager, "The restore was not confirmed");
}

/** Returns the number of restored keys; undefined after a failure. */
async function replace(
  manager: ClusterManager,
  reader: BackupReader,
  parts: readonly CheckedPart[],
  targets: readonly Target[],
): Promise<number | undefined> {
  const owners: Target[] = [];
  for (const target of targets) {
    for (const slot of target.node.slots) owners[slot] = target;
    if (!(await prepare(manager, target, parts))) return undefined;
  }
  manager.beginProgress("Restoring", sum(parts.map(({ keys }) => keys)), "keys");
  const valkeys = new Set(targets.filter(({ info }) => infoVersion(info, "valkey") !== undefined));
  let count = 0;
  for (const { file, slots } of parts) {
    manager.log("info", `>>> Restoring ${file.name}\n`);
    let foreign = 0;
    for (const batch of reader.batches(file, (slot) => valkeys.has(owners[slot] as Target))) {
      const own = batch.filter(({ slot }) => slots.has(slot));
      const shares = Map.groupBy(own, ({ slot }) => owners[slot] as Target);
      const sent = await Promise.all(
        [...shares].map(([{ node }, keys]) => sendKeys(manager, node, keys)),
      );
      if (sent.includes(false)) return undefined;
      count += own.length;
      foreign += batch.length - own.length;
      manager.progress?.advance(batch.length);
    }
    if (foreign > 0) {
      manager.log(
        "warning",
        `*** Left out ${foreign} keys of slots that belonged to other nodes.\n`,
      );
    }
  }
  return count;
}

/** Empties a primary, and gives it the libraries of the nodes that had its slots. That with the most has the last word. */
async function prepare(
  manager: ClusterManager,
  { node, libraries }: Target,
  parts: readonly CheckedPart[],
): Promise<boolean> {
  const sources = parts
    .map((part) => ({ part, shared: part.slots.intersection(node.slots).size }))
    .filter(({ shared }) => shared > 0)
    .sort((left, right) => left.shared - right.shared);
  const commands = [
    ["FLUSHALL"],
    ...(libraries > 0 ? [["FUNCTION", "FLUSH"]] : []),
    ...sources.flatMap(({ part }) =>
      part.libraries.map((code) => ["FUNCTION", "LOAD", "REPLACE", code]),
    ),
  ];
  for (const command of commands) {
    if ((await manager.call(node, ...command)) === undefined) return false;
  }
  return true;
}

function evictedKeys(info: string): number {
  return infoNumber(info, "evicted_keys") ?? 0;
}

/** Waits for the replicas, and starts a save where FLUSHALL has left an empty file. Returns false if keys were evicted. */
async function secure(manager: ClusterManager, targets: readonly Target[]): Promise<boolean> {
  let isWhole = true;
  for (const { node, info } of targets) {
    const { address, replicaCount } = node;
    const waited = await manager.call(
      node,
      "WAIT",
      String(replicaCount),
      String(REPLICAS_WITHIN_MS),
    );
    const stats = await manager.call(node, "INFO", "stats");
    if (waited === undefined || stats === undefined) return false;
    if (Number(waited.text) < replicaCount) {
      manager.log(
        "warning",
        `*** Only ${waited.text} of ${replicaCount} replicas of ${address} have the data yet.\n`,
      );
    }
    const evicted = evictedKeys(stats.text) - evictedKeys(info);
    if (evicted > 0) {
      manager.log(
        "error",
        `[ERR] Node ${address} has evicted ${evicted} keys: its memory is too small.\n`,
      );
      isWhole = false;
    }
    const savePoints = await manager.tryCall(node, "CONFIG", "GET", "save");
    if (savePoints?.items[1]?.text) await manager.tryCall(node, "BGSAVE", "SCHEDULE");
  }
  return isWhole;
}
