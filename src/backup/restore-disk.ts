/** Waits until the data restored to a primary has reached its replicas and its disk. */
import { infoNumber, infoText } from "../resp/info-fields.ts";
import type { Reply } from "../resp/reply.ts";
import { ask, isForbidden, refusalOf, type Shard, settingOf } from "./shards.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

const confirmationMsMax = 10_000;
const fileMsMax = 3_600_000;
const pollMs = 50;
/** An idle server may refuse a save because another has only just begun and ended. */
const triesMax = 3;

const fileStatus = { BGSAVE: "rdb_last_bgsave_status", BGREWRITEAOF: "aof_last_bgrewrite_status" };
const busyFields = ["rdb_bgsave_in_progress", "aof_rewrite_in_progress", "aof_rewrite_scheduled"];

/** Throws if a file cannot be written. Returns warnings, as sentences, about what it could not make sure of. */
export async function secure(tool: BackupTool, shard: Shard): Promise<string[]> {
  const { node, info } = shard;
  const { address, replicaCount } = node;
  const warnings: string[] = [];
  const waitMs = String(Math.min(confirmationMsMax, tool.silenceMsMax / 2));
  const { text: replicas } = await ask(node, "WAIT", String(replicaCount), waitMs);
  if (Number(replicas) < replicaCount)
    warnings.push(
      `Only ${replicas} of ${replicaCount} replicas of ${address} have received the data so far.`,
    );
  const isSynced = async (): Promise<boolean> =>
    (await settingOf(tool, node, "appendfsync")) !== "no" &&
    (await tool.tryCall(node, "WAITAOF", "1", replicas, waitMs))?.items[0]?.text === "1";
  const hasLog = infoNumber(info, "aof_enabled") === 1;
  const savePoints = await settingOf(tool, node, "save");
  const commands = [
    ...(hasLog && !(await isSynced()) ? (["BGREWRITEAOF"] as const) : []),
    ...(savePoints ? (["BGSAVE"] as const) : []),
  ];
  for (const command of commands)
    if (!(await writeFile(tool, shard, command)))
      warnings.push(`${address} refuses ${command}, so the data may not be on its disk yet.`);
  if (!hasLog && savePoints === undefined)
    warnings.push(
      `${address} does not reveal its 'save' setting, so the data may not be on its disk yet.`,
    );
  return warnings;
}

/** Returns false if this user may not do that. */
async function writeFile(
  tool: BackupTool,
  { node }: Shard,
  command: keyof typeof fileStatus,
): Promise<boolean> {
  const endMs = performance.now() + fileMsMax;
  const whenIdle = async (): Promise<string> => {
    for (; performance.now() < endMs; await Bun.sleep(pollMs)) {
      const { text } = await ask(node, "INFO", "persistence");
      if (!busyFields.some((field) => infoNumber(text, field))) return text;
    }
    throw new BackupFault(`${node.address} has not saved the data within an hour`);
  };
  let reply: Reply | undefined;
  for (let tries = 0; tries < triesMax && reply?.type !== "status"; tries++) {
    // A save that runs has begun too early.
    await whenIdle();
    reply = await tool.tryCall(node, command);
    if (isForbidden(reply)) return false;
  }
  if (reply?.type === "error") throw refusalOf(node, command, reply);
  if (infoText(await whenIdle(), fileStatus[command]) === "ok") return true;
  throw new BackupFault(`${node.address} cannot write the data to its disk; its log says why`);
}

/** Keeps these primaries from closing their connections as idle, until `work` has ended. */
export async function keepingAlive<Result>(
  shards: readonly Shard[],
  work: Promise<Result>,
): Promise<Result> {
  const ended = Promise.allSettled([work]);
  while (!(await Promise.race([ended, Bun.sleep(10 * pollMs)])))
    for (const { node } of shards) await ask(node, "DBSIZE");
  return work;
}
