/** Finds out whether a restore would succeed, without changing anything. */

import { keyHashSlot } from "../base/redis/hash-slot.ts";
import { bytesText } from "../base/text/format.ts";
import { quote } from "../config/quoting.ts";
import { trailerBytes } from "../engine/function-dump.ts";
import { encodeAround } from "../resp/command.ts";
import { seriesSplitter } from "./large/series.ts";
import { STAGING_MS } from "./large/staging.ts";
import type { Load, Sample } from "./restore-load.ts";
import { COMMAND_COPIES, memoryRefusal, type Room } from "./restore-memory.ts";
import { TRIAL_FUNCTION } from "./restore-rehearsal.ts";
import { ask, nextReply, refusalOf, type Shard, settingOf } from "./shards.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

const LEFTOVER_HINT =
  ". If a restore was just interrupted, " +
  `wait ${STAGING_MS / 60_000} minutes for its temporary key to expire`;

function tryPayload(
  node: Shard["node"],
  words: string[],
  payload: Uint8Array,
  option: string,
): ReturnType<typeof nextReply> {
  node.connection!.sendBytes(Buffer.concat(encodeAround(words, [payload], [option])));
  return nextReply(node);
}

async function tryLibraries({ node }: Shard, trial: Uint8Array): Promise<void> {
  const reply = await tryPayload(node, ["FUNCTION", "RESTORE"], trial, "REPLACE");
  if (reply.text.includes(TRIAL_FUNCTION) || /^(?:OOM|NOPERM) /.test(reply.text)) return;
  const { message } = refusalOf(node, "the functions", reply);
  throw new BackupFault(`${message}. Use --force to restore the keys anyway`);
}

/** Returns the memory that a restore by pattern frees if it deletes each large key before it sends it. */
async function replacedBytesOf(tool: BackupTool, { node }: Shard, load: Load): Promise<number> {
  let bytes = 0;
  for (const { key } of load.rules.pattern === undefined ? [] : load.large) {
    if (node.databaseCount > 1) await ask(node, "SELECT", String(key.stored.database));
    const usage = await tool.tryCall(node, "MEMORY", "USAGE", key.stored.key, "SAMPLES", "0");
    if (usage?.type === "integer") bytes += Math.min(Number(usage.text), key.bytes);
  }
  return bytes;
}

/**
 * Throws if the primary would not take its load, or the commands that come before it. `coming` has settings that will
 * apply by then.
 */
export async function checkShard(
  tool: BackupTool,
  shard: Shard,
  load: Load,
  commands: readonly [string, ...string[]][],
  coming?: ReadonlyMap<string, string>,
): Promise<void> {
  const { node } = shard;
  const { isForced } = load.rules;
  const { hasSession } = load.abilities;
  // In a session, a full server answers the trials, too, and evicts nothing for them.
  const budgetBytes = hasSession
    ? Number((await ask(node, "CLIENT", "RESTORING", "ON")).text)
    : undefined;
  const room = {
    address: node.address,
    info: shard.info,
    comingLimit: Number(coming?.get("maxmemory") ?? 0),
    budgetBytes,
    replacedBytes: 0,
  };
  load.deletesFirst = memoryRefusal(load, room) !== undefined;
  if (load.deletesFirst) room.replacedBytes = await replacedBytesOf(tool, shard, load);
  const refusal = memoryRefusal(load, room);
  const mayHaveLeftover = load.rules.pattern !== undefined && load.large.length > 0;
  if (refusal !== undefined)
    throw new BackupFault(refusal + (mayHaveLeftover ? LEFTOVER_HINT : ""));
  let lengthMax = Infinity;
  for (const name of ["proto-max-bulk-len", "client-query-buffer-limit"]) {
    const { key, length } = load.largest;
    const setting = coming?.get(name) ?? (await settingOf(tool, node, name));
    lengthMax = Math.min(lengthMax, Number(setting ?? Infinity));
    if (length > lengthMax)
      throw new BackupFault(
        `The key ${quote(key.slice(0, 100))} is ${bytesText(length)}, ` +
          `which is more than '${name}' of ${node.address} allows. Raise that setting`,
      );
  }
  if (load.abilities.appendsSeries && coming === undefined)
    preferWholeSeries(load, room, lengthMax);
  // FLUSHALL also works where RESTORE does not, as while the cluster is down.
  await tryValue(shard, undefined);
  for (const sample of load.samples.values()) await tryValue(shard, sample);
  if (load.trial && !isForced) await tryLibraries(shard, load.trial);
  if (node.databaseCount > 1)
    for (const database of load.databases.keys()) await ask(node, "SELECT", String(database));
  await tryCommands(tool, shard, commands);
  if (hasSession) await ask(node, "CLIENT", "RESTORING", "OFF");
}

/** Every release can replay a series that is sent whole, so parts are only for series that do not fit otherwise. */
function preferWholeSeries(load: Load, room: Room, lengthMax: number): void {
  const inParts = load.large;
  load.large = inParts.map((each) => {
    const { splitter, stored } = each.key;
    if (splitter !== seriesSplitter) return each;
    const length = 1 + stored.end - stored.start + trailerBytes;
    return { ...each, workBytes: length < lengthMax ? length * COMMAND_COPIES : Infinity };
  });
  load.large.sort((one, other) => other.workBytes - one.workBytes);
  if (memoryRefusal(load, room) !== undefined) load.large = inParts;
  else load.abilities = { ...load.abilities, appendsSeries: false };
}

/** A server checks the name of a command, and the user's right to it, when it queues it. */
async function tryCommands(
  tool: BackupTool,
  { node }: Shard,
  commands: readonly [string, ...string[]][],
): Promise<void> {
  if ((await tool.tryCall(node, "MULTI"))?.type !== "status") return;
  for (const words of commands) {
    node.connection!.send(words);
    const reply = await nextReply(node);
    if (reply.type === "error" && !reply.text.startsWith("OOM "))
      throw refusalOf(node, words[0], reply);
  }
  await ask(node, "DISCARD");
}

/**
 * A server decodes a value whose time has passed, but does not store it. FLUSHALL will free the memory that it may lack
 * now.
 */
async function tryValue({ node }: Shard, sample: Sample | undefined): Promise<void> {
  let number = 0;
  while (!node.slots.has(keyHashSlot(`atoll-trial-${number}`))) number++;
  const words = ["RESTORE", `atoll-trial-${number}`, "1"];
  const reply = await tryPayload(node, words, sample?.payload ?? new Uint8Array(), "ABSTTL");
  const harmless = sample ? /^(?:OK|OOM|BUSYKEY)/ : /^(?:ERR DUMP payload|OOM|BUSYKEY)/;
  if (!harmless.test(reply.text))
    throw refusalOf(
      node,
      sample ? `values such as that of ${quote(sample.key.slice(0, 100))}` : "keys",
      reply,
    );
}
