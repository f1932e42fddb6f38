/**
 * Replaces the keys and function libraries of a running server or cluster by those of a backup. Each key goes to the
 * primary that has its slot today. Nothing is deleted before all files have been read once.
 */
import { BackupFault } from "../../../backup/store.ts";
import type { Address } from "../../../base/address.ts";
import { fromByteText } from "../../../base/bytes.ts";
import { SLOT_COUNT } from "../../../base/hash-slot.ts";
import { infoKeyCount, infoNumber, infoText } from "../../../resp/info-fields.ts";
import { UNFINISHED_KEY } from "../../../resp/site-terms.ts";
import { checkCluster } from "../check/check.ts";
import { addressIn } from "../manager/addresses.ts";
import { warnOfKeeper } from "../manager/keeper.ts";
import type { ClusterManager } from "../manager/manager.ts";
import { slotsText } from "../manager/node.ts";
import { type BackupPart, openFolder } from "./backup-files.ts";
import { BackupReader } from "./backup-reader.ts";
import { checkShard, type Load, rehearse, sum } from "./restore-check.ts";
import { sendKeys, sharesOf } from "./restore-keys.ts";
import { ask, findShards, holdsMark, type Shard, settingOf } from "./shards.ts";
import { say, stepsOf } from "./steps.ts";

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
}

/** The old data is gone. */
class Unfinished extends BackupFault {}

/** Completes the message of a restore that has failed. */
export function unchanged(error: unknown): unknown {
  const isEarly = error instanceof BackupFault && !(error instanceof Unfinished);
  return isEarly ? new BackupFault(`${error.message}. Nothing was changed`) : error;
}

/** `atoll cluster restore`. */
export async function restore(
  manager: ClusterManager,
  [server = "", path = ""]: readonly string[],
): Promise<boolean> {
  const address = addressIn(manager, [server]);
  try {
    const parts = openFolder(path);
    // This command refuses a server without cluster mode.
    await manager.load(address);
    await restoreParts(manager, address, parts, { source: fromByteText(path), isWary: false });
    return true;
  } catch (error) {
    const fault = unchanged(error);
    if (!(fault instanceof BackupFault)) throw fault;
    say(manager, "error", `${fault.message}.`);
    return false;
  }
}

export async function restoreParts(
  manager: ClusterManager,
  address: Address,
  parts: readonly BackupPart[],
  { source, sameOptions = "", isWary }: RestoreOptions,
): Promise<void> {
  const shards = await findShards(manager, address);
  if (shards[0]?.isCluster !== false) {
    await warnOfKeeper(manager, "interrupt the restore by moving slots");
    if (!(await checkCluster(manager, { isQuiet: true })))
      throw new BackupFault("The cluster has problems, which 'atoll cluster fix' may repair");
  } else if (infoText(shards[0].info, "role") !== "master")
    throw new BackupFault(`${shards[0].node.address} is a replica. Use the address of its primary`);
  const reader = await BackupReader.open(manager, shards, "restore");
  const loads = rehearse(manager, reader, parts, shards, isWary);
  const total = sum(loads.map(({ keys }) => keys));
  const missing = SLOT_COUNT - new Set(parts.flatMap(({ slots }) => [...slots])).size;
  if (missing > 0)
    say(manager, "warning", `The backup lacks ${missing} slots. They will be empty.`);

  let targets = await checkedTargets(manager, address, shards, loads);
  const keys = sum(targets.map(({ info }) => infoKeyCount(info)));
  if (
    !manager.clusterOptions.has("yes") &&
    (keys > 0 || targets.some(({ hasLibraries }) => hasLibraries))
  ) {
    manager.progress?.clear();
    const question = `Delete the ${keys} keys and the function libraries of the ${shards[0]?.isCluster ? "cluster" : "server"} at ${manager.nodes[0]?.address}, and restore the ${total} keys of the backup?`;
    if (!(await manager.confirm(question))) throw new BackupFault("The restore was not confirmed");
    targets = await checkedTargets(manager, address, shards, loads);
  }
  try {
    await replace(manager, targets, () =>
      fill(reader, parts, targets, stepsOf(manager)("Restoring", total, "keys")),
    );
  } catch (error) {
    if (!(error instanceof BackupFault)) throw error;
    throw new Unfinished(
      `${error.message}. The restore is not complete. Remove the cause and run it again${sameOptions}`,
    );
  }
  say(manager, "success", `${total} keys restored from: ${source}`);
}

/** Looks again, because the check and the question take their time. */
async function checkedTargets(
  manager: ClusterManager,
  address: Address,
  before: readonly Shard[],
  loads: readonly Load[],
): Promise<Target[]> {
  const shards = await findShards(manager, address);
  const layoutOf = (some: readonly Shard[]): string =>
    some.map(({ node }) => slotsText(node.slots)).join(";");
  if (layoutOf(shards) !== layoutOf(before)) throw new BackupFault("Slots have moved meanwhile");
  const targets: Target[] = [];
  for (const [index, shard] of shards.entries()) {
    const load = loads[index]!;
    // Before Redis 7 the reply is an error, which has no items.
    const hasLibraries = Boolean(
      (await manager.tryCall(shard.node, "FUNCTION", "LIST"))?.items.length,
    );
    const commands: [string, ...string[]][] = [];
    if (hasLibraries) commands.push(["FUNCTION", "FLUSH"]);
    for (const code of load.libraries) commands.push(["FUNCTION", "LOAD", "REPLACE", code]);
    await checkShard(manager, shard, load, [FLUSH, ...commands]);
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
  manager: ClusterManager,
  targets: readonly Target[],
  sendAll: () => Promise<void>,
): Promise<void> {
  const { node: first } = targets.find(holdsMark)!;
  await ask(first, ...FLUSH);
  // A mark that this user cannot delete would stop all later backups.
  const mayMark = (await manager.tryCall(first, "DEL", UNFINISHED_KEY))?.type === "integer";
  const mark = async (): Promise<boolean> => {
    if (!mayMark) return false;
    if (first.databaseCount > 1) await manager.tryCall(first, "SELECT", "0");
    return (await manager.tryCall(first, "SET", UNFINISHED_KEY, "1"))?.text === "OK";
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
  await Promise.all(targets.map((target) => secure(manager, target).catch(note)));
  if (faults.length > 0) throw faults[0];
}

/** Waits for the replicas, and starts a save where FLUSHALL has left an empty file. */
async function secure(manager: ClusterManager, { node }: Shard): Promise<void> {
  const { address, replicaCount } = node;
  const waitMs = Math.min(REPLICAS_WITHIN_MS, (manager.silenceMsMax ?? Infinity) / 2);
  const waited = await ask(node, "WAIT", String(replicaCount), String(waitMs));
  if (Number(waited.text) < replicaCount)
    say(
      manager,
      "warning",
      `Only ${waited.text} of ${replicaCount} replicas of ${address} have the data yet.`,
    );
  if (await settingOf(manager, node, "save")) await manager.tryCall(node, "BGSAVE", "SCHEDULE");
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
