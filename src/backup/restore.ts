/**
 * Replaces the keys and function libraries of a running server or cluster by those of a backup. Each key goes to the
 * primary that has its slot today. Nothing is deleted before all files have been read once.
 */

import type { Address } from "../base/address.ts";
import { SLOT_COUNT } from "../base/hash-slot.ts";
import { slotsText } from "../remote/managed-node.ts";
import { infoKeyCount, infoNumber, infoText } from "../resp/info-fields.ts";
import { UNFINISHED_KEY } from "../resp/site-terms.ts";
import type { BackupPart } from "./plain-files.ts";
import { BackupReader } from "./reader.ts";
import { checkShard, type Load, rehearse, sum } from "./restore-check.ts";
import { sendKeys, sharesOf } from "./restore-keys.ts";
import { ask, findShards, holdsMark, type Shard, settingOf } from "./shards.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

const REPLICAS_WITHIN_MS = 10_000;
const FLUSH: [string, string] = ["FLUSHALL", "SYNC"];

interface Target extends Shard {
  readonly hasLibraries: boolean;
  /** They replace its libraries. */
  readonly commands: readonly [string, ...string[]][];
}

interface RestoreOptions {
  readonly source: string;
  /** What a second attempt needs to find the same backup. */
  readonly sameOptions?: string | undefined;
  /** Also refuses what might not fit, and bad functions. Scripts rely on `cluster restore` to bring the keys back then. */
  readonly isWary: boolean;
  readonly isConfirmed: boolean;
  /** Overrules the estimate of memory, and the trial of the functions. */
  readonly isForced: boolean;
}

/** The old data is gone. */
class Unfinished extends BackupFault {}

/** Completes the message of a restore that has failed. */
export function unchanged(error: unknown): unknown {
  const isEarly = error instanceof BackupFault && !(error instanceof Unfinished);
  return isEarly ? new BackupFault(`${error.message}. Nothing was changed`) : error;
}

export async function restoreParts(
  tool: BackupTool,
  address: Address,
  parts: readonly BackupPart[],
  { source, sameOptions = "", isWary, isConfirmed, isForced }: RestoreOptions,
): Promise<void> {
  const shards = await findShards(tool, address);
  if (shards[0]?.isCluster !== false) {
    if (!(await tool.checkCluster()))
      throw new BackupFault("The cluster has problems, which 'atoll cluster fix' may repair");
  } else if (infoText(shards[0].info, "role") !== "master")
    throw new BackupFault(`${shards[0].node.address} is a replica. Use the address of its primary`);
  const reader = await BackupReader.open(tool, shards, "restore");
  const loads = rehearse(tool, reader, parts, shards, isWary);
  const total = sum(loads.map(({ keys }) => keys));
  const missing = SLOT_COUNT - new Set(parts.flatMap(({ slots }) => [...slots])).size;
  if (missing > 0) tool.say("warning", `The backup lacks ${missing} slots. They will be empty.`);

  let targets = await checkedTargets(tool, address, shards, loads, isForced);
  const keys = sum(targets.map(({ info }) => infoKeyCount(info)));
  if (!isConfirmed && (keys > 0 || targets.some(({ hasLibraries }) => hasLibraries))) {
    const question = `Delete the ${keys} keys and the function libraries of the ${shards[0]?.isCluster ? "cluster" : "server"} at ${address.host}:${address.port}, and restore the ${total} keys of the backup?`;
    if (!(await tool.confirm(question))) throw new BackupFault("The restore was not confirmed");
    targets = await checkedTargets(tool, address, shards, loads, isForced);
  }
  try {
    await replace(tool, targets, () =>
      fill(reader, parts, targets, tool.begin("Restoring", total, "keys")),
    );
  } catch (error) {
    if (!(error instanceof BackupFault)) throw error;
    throw new Unfinished(
      `${error.message}. The restore is not complete. Remove the cause and run it again${sameOptions}`,
    );
  }
  tool.say("success", `${total} keys restored from: ${source}`);
}

/** Looks again, because the check and the question take their time. */
async function checkedTargets(
  tool: BackupTool,
  address: Address,
  before: readonly Shard[],
  loads: readonly Load[],
  isForced: boolean,
): Promise<Target[]> {
  const shards = await findShards(tool, address);
  const layoutOf = (some: readonly Shard[]): string =>
    some.map(({ node }) => slotsText(node.slots)).join(";");
  if (layoutOf(shards) !== layoutOf(before)) throw new BackupFault("Slots have moved meanwhile");
  const targets: Target[] = [];
  for (const [index, shard] of shards.entries()) {
    const load = loads[index]!;
    // Before Redis 7 the reply is an error, which has no items.
    const hasLibraries = Boolean(
      (await tool.tryCall(shard.node, "FUNCTION", "LIST"))?.items.length,
    );
    const commands: [string, ...string[]][] = [];
    if (hasLibraries) commands.push(["FUNCTION", "FLUSH"]);
    for (const code of load.libraries) commands.push(["FUNCTION", "LOAD", "REPLACE", code]);
    await checkShard(tool, shard, load, [FLUSH, ...commands], isForced);
    targets.push({ ...shard, hasLibraries, commands });
  }
  return targets;
}

/** A primary that gets nothing for long must not close its connection as idle. */
async function fill(
  reader: BackupReader,
  parts: readonly BackupPart[],
  shards: readonly Shard[],
  count: (keys: number) => void,
): Promise<void> {
  for (const part of parts) {
    for (const shares of sharesOf(reader, part, shards)) {
      const sent = shards.map(async (shard) => {
        const keys = shares.get(shard);
        await (keys ? sendKeys(shard, keys) : ask(shard.node, "DBSIZE"));
        count(keys?.length ?? 0);
      });
      await Promise.all(sent);
    }
  }
}

async function replace(
  tool: BackupTool,
  targets: readonly Target[],
  sendAll: () => Promise<void>,
): Promise<void> {
  const { node: first } = targets.find(holdsMark)!;
  await ask(first, ...FLUSH);
  // A mark that this user cannot delete would stop all later backups.
  const mayMark = (await tool.tryCall(first, "DEL", UNFINISHED_KEY))?.type === "integer";
  const mark = async (): Promise<boolean> => {
    if (!mayMark) return false;
    if (first.databaseCount > 1) await tool.tryCall(first, "SELECT", "0");
    return (await tool.tryCall(first, "SET", UNFINISHED_KEY, "1"))?.text === "OK";
  };
  const wasMarked = await mark();
  for (const { node } of targets) if (node !== first) await ask(node, ...FLUSH);
  await sendAll();
  // It may have been evicted.
  const isMarked = (await mark()) || wasMarked;
  const faults: unknown[] = [];
  const note = (fault: unknown): unknown => faults.push(fault);
  // The libraries come last. If a shard refuses them, that costs neither the keys nor the other shards' libraries.
  for (const target of targets) await complete(target).catch(note);
  if (isMarked && faults.length === 0) await ask(first, "DEL", UNFINISHED_KEY).catch(note);
  await Promise.all(targets.map((target) => secure(tool, target).catch(note)));
  if (faults.length > 0) throw faults[0];
}

/** Waits for the replicas, and starts a save where FLUSHALL has left an empty file. */
async function secure(tool: BackupTool, { node }: Shard): Promise<void> {
  const { address, replicaCount } = node;
  const waitMs = Math.min(REPLICAS_WITHIN_MS, tool.silenceMsMax / 2);
  const waited = await ask(node, "WAIT", String(replicaCount), String(waitMs));
  if (Number(waited.text) < replicaCount)
    tool.say(
      "warning",
      `Only ${waited.text} of ${replicaCount} replicas of ${address} have the data yet.`,
    );
  if (await settingOf(tool, node, "save")) await tool.tryCall(node, "BGSAVE", "SCHEDULE");
}

async function complete({ node, info, commands }: Target): Promise<void> {
  for (const words of commands) await ask(node, ...words);
  const evictedIn = (text: string): number => infoNumber(text, "evicted_keys") ?? 0;
  const evicted = evictedIn((await ask(node, "INFO", "stats")).text) - evictedIn(info);
  if (evicted > 0)
    throw new BackupFault(
      `Node ${node.address} has evicted ${evicted} keys: its memory is too small`,
    );
}
