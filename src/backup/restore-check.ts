/** Finds out whether a restore would succeed, without changing anything. */

import { latin1 } from "../base/bytes/bytes.ts";
import { keyHashSlot } from "../base/redis/hash-slot.ts";
import { megabytes } from "../base/text/megabytes.ts";
import { quote } from "../config/quoting.ts";
import { functionDump } from "../engine/function-dump.ts";
import { encodeAround } from "../resp/command.ts";
import { infoNumber, infoVersion } from "../resp/info-fields.ts";
import { type BackupPart, bytesStep } from "./plain-files.ts";
import type { BackupKey, BackupReader } from "./reader.ts";
import { isWanted, sharesOf } from "./restore-keys.ts";
import type { SeriesRuleCheck } from "./restore-series.ts";
import { ask, nextReply, refusalOf, type Shard, settingOf } from "./shards.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

export interface RestoreRules {
  /** Also refuses what might not fit, and bad functions. Scripts rely on `cluster restore` to bring the keys back then. */
  readonly isWary: boolean;
  /** Overrules the estimate of memory, and the trial of the functions. */
  readonly isForced: boolean;
  /** Only the keys that match come back, and nothing is deleted. It has one character for each byte. */
  readonly pattern?: string | undefined;
}

/** What one primary would get. */
export class Load {
  keys = 0;
  expiringKeys = 0;
  /** The memory that they need. */
  bytes = 0;
  /** In proportion to that. */
  weight = 0;
  /** The code of its function libraries. Of two with one name, the later one counts. */
  libraries: string[] = [];
  /** See `trialOf`. */
  trial: Uint8Array | undefined;
  readonly databases = new Set<number>();
  /** The smallest value of each type and version. */
  readonly samples = new Map<number, BackupKey>();
  largest = { key: "", length: 0 };

  constructor(readonly rules: RestoreRules) {}

  add(entry: BackupKey): void {
    const { key, payload, database } = entry;
    const { length } = payload;
    const form = payload[0]! * 256 + payload.at(-10)!;
    this.keys++;
    this.weight += weightOf(entry);
    if (entry.expiresMs > 0) this.expiringKeys++;
    this.databases.add(database);
    if (length < (this.samples.get(form)?.payload.length ?? Infinity))
      this.samples.set(form, entry);
    if (length > this.largest.length) this.largest = { key, length };
  }
}

function weightOf({ key, payload }: BackupKey): number {
  return key.length + payload.length;
}

/** For a table of keys or of expiry times while it grows, and what Redis and Valkey add to each key. */
const keyBytes = { atoll: 16, other: 24 };
/** The estimate of the values was up to 3 % too low, and a server needs buffers for the restore itself. */
const margin = { factor: 1.04, bytes: 512 * 1024 };

/** Redis 8.8 needed 0.6 (small sets) to 2.1 times (large sorted sets) the estimate. */
const otherGrowthMax = 2.2;

export function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

/** Decodes all files as the restore will. Returns the load of each shard. */
export function rehearse(
  tool: BackupTool,
  reader: BackupReader,
  parts: readonly BackupPart[],
  shards: readonly Shard[],
  rules: RestoreRules,
  series: SeriesRuleCheck,
): Load[] {
  const { isWary, pattern } = rules;
  const loads = new Map(shards.map((shard) => [shard, new Load(rules)]));
  const countBytes = bytesStep(tool, "Checking", parts);
  const sources = parts.map((part) => {
    const { name, length, slots } = part;
    const facts = reader.check(part, countBytes);
    // A single append-only file begins as an RDB file does.
    if (reader.offset < length && name.endsWith(".aof"))
      throw new BackupFault(
        `${name} is an append-only file. Start a server with it, and make a backup of that server`,
      );
    return { ...facts, slots };
  });
  const stored = sum(sources.map(({ keys }) => keys));
  const count = tool.begin("Assigning", stored, "keys");
  let expired = 0;
  let foreign = 0;
  let weight = 0;
  for (const part of parts) {
    for (const shares of sharesOf(reader, part, shards)) {
      foreign += shares.get(undefined)?.length ?? 0;
      for (const [shard, load] of loads)
        for (const key of shares.get(shard) ?? []) {
          weight += weightOf(key);
          series.add(key);
          if (isWanted(key, pattern)) load.add(key);
        }
      count(sum([...shares.values()].map(({ length }) => length)));
    }
    expired += reader.end().expiredKeys;
  }
  const bytes =
    sum(sources.map((source) => source.bytes)) * (1 - (expired + foreign) / (stored || 1));
  for (const load of loads.values()) load.bytes = (bytes * load.weight) / (weight || 1);
  // A primary gets the libraries of the nodes that had its slots. That with the most has the last word.
  for (const [{ node }, load] of pattern === undefined ? loads : []) {
    load.libraries = sources
      .map(({ slots, libraries }) => ({ libraries, shared: slots.intersection(node.slots).size }))
      .filter(({ shared }) => shared > 0)
      .sort((left, right) => left.shared - right.shared)
      .flatMap(({ libraries }) => libraries);
    if (isWary && load.libraries.length > 0) load.trial = trialOf(reader, load.libraries);
  }
  if (foreign > 0)
    tool.say("warning", `Left out ${foreign} keys of slots that belonged to other nodes.`);
  if (expired > 0)
    tool.say(
      "warning",
      `Left out ${expired} keys that have expired. The server's clock shows ${new Date(reader.nowMs).toISOString()}.`,
    );
  return [...loads.values()];
}

const TRIAL_FUNCTION = "atoll_trial";

/**
 * Returns a payload for FUNCTION RESTORE, which loads all libraries or none. The last two define the same function. So it
 * always fails, and names that function only if the others are good.
 */
function trialOf({ engine }: BackupReader, libraries: readonly string[]): Uint8Array {
  const twins = [1, 2].map(
    (number) =>
      `#!lua name=${TRIAL_FUNCTION}${number}\nredis.register_function('${TRIAL_FUNCTION}', function() end)`,
  );
  const byName = new Map(libraries.map((code) => [/name=["']?(\w+)/i.exec(code)?.[1], code]));
  return functionDump(engine, [...byName.values(), ...twins].map(latin1));
}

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

function checkMemory({ node, info }: Shard, load: Load, comingLimit: number): void {
  const { isWary, pattern } = load.rules;
  const figure = (name: string): number => infoNumber(info, name) ?? 0;
  const isOther = infoVersion(info, "atoll") === undefined;
  const growth = isOther && isWary ? otherGrowthMax : margin.factor;
  const tables = (load.keys + load.expiringKeys) * keyBytes[isOther ? "other" : "atoll"];
  const kept =
    pattern === undefined
      ? sum(["used_memory_startup", "mem_replication_backlog", "mem_clients_normal"].map(figure))
      : figure("used_memory");
  const rest = Math.max(0, kept - figure("mem_not_counted_for_evict"));
  const needed = growth * (load.bytes + tables) + rest + margin.bytes + load.largest.length;
  const limit = comingLimit || figure("maxmemory") || figure("total_system_memory") || Infinity;
  const isRough = growth > margin.factor;
  if (needed > limit && (load.keys > 0 || pattern === undefined))
    throw new BackupFault(
      `The backup ${isRough ? "may" : "does"} not fit: ${node.address} needs ${isRough ? "up to" : "about"} ${megabytes(needed)} during the restore, and its 'maxmemory' or its machine allows ${megabytes(limit)}. Raise that limit during the restore, or override this estimate with --force`,
    );
}

/** Throws if the primary would not take its load, or the commands that come before it. `coming` has settings that will apply by then. */
export async function checkShard(
  tool: BackupTool,
  shard: Shard,
  load: Load,
  commands: readonly [string, ...string[]][],
  coming?: ReadonlyMap<string, string>,
): Promise<void> {
  const { node } = shard;
  const { isForced } = load.rules;
  if (!isForced) checkMemory(shard, load, Number(coming?.get("maxmemory") ?? 0));
  for (const name of ["proto-max-bulk-len", "client-query-buffer-limit"]) {
    const { key, length } = load.largest;
    if (length > Number(coming?.get(name) ?? (await settingOf(tool, node, name)) ?? Infinity))
      throw new BackupFault(
        `The key ${quote(key.slice(0, 100))} is ${megabytes(length)}, which is more than '${name}' of ${node.address} allows. Raise that setting`,
      );
  }
  // FLUSHALL also works where RESTORE does not, as while the cluster is down.
  await tryValue(shard, undefined);
  for (const sample of load.samples.values()) await tryValue(shard, sample);
  if (load.trial && !isForced) await tryLibraries(shard, load.trial);
  if (node.databaseCount > 1)
    for (const database of load.databases) await ask(node, "SELECT", String(database));
  // A server checks the name of a command, and the user's right to it, when it queues it.
  if ((await tool.tryCall(node, "MULTI"))?.type !== "status") return;
  for (const words of commands) {
    node.connection!.send(words);
    const reply = await nextReply(node);
    if (reply.type === "error" && !reply.text.startsWith("OOM "))
      throw refusalOf(node, words[0], reply);
  }
  await ask(node, "DISCARD");
}

/** A server decodes a value whose time has passed, but does not store it. FLUSHALL will free the memory that it may lack now. */
async function tryValue({ node }: Shard, sample: BackupKey | undefined): Promise<void> {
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
