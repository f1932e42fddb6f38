/**
 * Looks on the primaries for data that could not work in a new shape, for `atoll reshape`. It only reads, in steps of
 * about a thousand keys, and keeps one such step in memory. Each reply has the time and size limits of `RespClient`.
 */

import { listRules, type SeriesRule } from "../../backup/series-rules.ts";
import { splitAddress } from "../../base/net/address.ts";
import { keyHashSlot } from "../../base/redis/hash-slot.ts";
import type { BoxLine } from "../../keeper/effects.ts";
import type { ReshapePreview } from "../../keeper/reshape/preview.ts";
import { RespClient } from "../../remote/resp-client.ts";
import { parseRedirect } from "../../remote/slot-map.ts";
import { infoDatabases } from "../../resp/info-fields.ts";
import type { Loss } from "../../resp/link.ts";
import { fieldsOf, isError, type Reply } from "../../resp/reply.ts";
import { siteAccess } from "../status/site-nodes.ts";
import { type Findings, isSplitting } from "./consequences.ts";
import { type KeySize, largeSlotFindings } from "./large-slots.ts";

const REPLY_MS_MAX = 30_000;
/** The search ends when it has found this many rules. */
const RULES_MAX = 20;
/** This many keys are queried before their replies are read. */
const PIPELINE = 100;

/** For each job queue that needs one shard, a key that it leaves in its database even when it has no jobs. */
const QUEUE_KEYS = {
  Sidekiq: "stat:processed",
  Celery: "_kombu.binding.celery",
  RQ: "rq:queues",
};

/** Rejects if a primary cannot be asked. */
export async function inspectSite(
  directory: string,
  boxes: readonly BoxLine[],
  change: ReshapePreview,
): Promise<Findings> {
  const access = siteAccess(directory);
  const primaries: RespClient[] = [];
  try {
    for (const { name, isOwn, nodes } of boxes) {
      const host = isOwn ? access.host : splitAddress(name).host;
      for (const { port } of nodes.filter(({ slots }) => slots.length > 0)) {
        const options = { ...access.login, host, port, timeoutMs: REPLY_MS_MAX };
        primaries.push(await RespClient.connect(options));
      }
    }
    return await inspectPrimaries(primaries, change);
  } finally {
    for (const primary of primaries) primary.close();
  }
}

export async function inspectPrimaries(
  primaries: readonly RespClient[],
  change: ReshapePreview,
): Promise<Findings> {
  const { present, target } = change;
  const maySeparateKeys = target.shards > 1 && target.shards !== present.shards;
  const obstacles = [
    ...(maySeparateKeys ? await ruleObstacles(primaries) : []),
    ...(target.shards !== present.shards ? await libraryObstacles(primaries) : []),
  ];
  const warnings = isSplitting(change) ? await queueWarnings(primaries) : [];
  const ofSlots = await largeSlotFindings(change, askKeys(primaries, [], sizeOfKey));
  return {
    obstacles: [...obstacles, ...ofSlots.obstacles],
    warnings: [...warnings, ...ofSlots.warnings],
  };
}

/** Selects each database that has keys, on each primary. */
async function* usedDatabases(
  primaries: readonly RespClient[],
): AsyncGenerator<{ primary: RespClient; database: number }> {
  for (const primary of primaries) {
    for (const { database } of infoDatabases(await primary.text("INFO", "keyspace"))) {
      await primary.call("SELECT", String(database));
      yield { primary, database };
    }
  }
}

/** Even two slots that would stay together now can be separated when the keeper next evens out the shards. */
async function ruleObstacles(primaries: readonly RespClient[]): Promise<string[]> {
  const rules: SeriesRule[] = [];
  for await (const rule of askKeys(primaries, ["TYPE", "TSDB-TYPE"], rulesOf)) {
    if (keyHashSlot(rule.source) !== keyHashSlot(rule.destination)) rules.push(rule);
    if (rules.length === RULES_MAX) break;
  }
  if (rules.length === 0) return [];
  const heading =
    "Compaction rules of time series would stop, because their two keys are in different slots. " +
    "While the site has one shard, use RENAME on the plain port to give each destination its source's " +
    "hash tag, such as {temp}:hourly for temp, or end the rule with TS.DELETERULE. " +
    (rules.length === RULES_MAX ? `These are the first ${RULES_MAX} rules` : "These are the rules");
  return [listRules(heading, rules)];
}

/** Yields what `ask` finds out about each key. `filter` holds options of SCAN. */
async function* askKeys<Fact>(
  primaries: readonly RespClient[],
  filter: readonly string[],
  ask: (primary: RespClient, key: string, database: number) => Promise<Fact[]>,
): AsyncGenerator<Fact> {
  for await (const { primary, database } of usedDatabases(primaries)) {
    let cursor = "0";
    do {
      const step = await primary.call("SCAN", cursor, "COUNT", "1000", ...filter);
      const keys = step.items[1]?.items ?? [];
      for (let at = 0; at < keys.length; at += PIPELINE) {
        const batch = keys.slice(at, at + PIPELINE);
        const facts = primary.together(() => batch.map(({ text }) => ask(primary, text, database)));
        yield* (await Promise.all(facts)).flat();
      }
      cursor = step.items[0]?.text ?? "0";
    } while (cursor !== "0");
  }
}

/** A key has one character for each byte, so it cannot go through `call`. */
async function request(primary: RespClient, ...words: string[]): Promise<Reply> {
  const reply = await new Promise<Reply | Loss>((resolve) =>
    primary.request(words, resolve, REPLY_MS_MAX),
  );
  if (reply.type === "loss") throw new Error(`a primary did not answer ${words[0]}: ${reply.text}`);
  return reply;
}

async function sizeOfKey(primary: RespClient, key: string): Promise<KeySize[]> {
  const reply = await request(primary, "MEMORY", "USAGE", key);
  // The key may have moved or been deleted since the scan.
  if (parseRedirect(reply) !== undefined) return [];
  if (reply.type === "error") throw new Error(`a primary replied to MEMORY USAGE: ${reply.text}`);
  return [{ key, bytes: Number(reply.text) || 0 }];
}

async function rulesOf(
  primary: RespClient,
  source: string,
  database: number,
): Promise<SeriesRule[]> {
  const info = await request(primary, "TS.INFO", source);
  // The series may have been deleted or replaced since the scan.
  if (isError(info, /key does not exist|WRONGTYPE/)) return [];
  if (info.type === "error") throw new Error(`a primary replied to TS.INFO: ${info.text}`);
  const rules = fieldsOf(info).get("rules")?.items ?? [];
  return rules.map(({ items }) => ({ database, source, destination: items[0]?.text ?? "" }));
}

/** A shard that receives slots also gets the libraries of their source, except those whose names it already uses. */
async function libraryObstacles(primaries: readonly RespClient[]): Promise<string[]> {
  if (primaries.length < 2) return [];
  const hashes = new Map<string, number | bigint>();
  const conflicts = new Set<string>();
  for (const primary of primaries) {
    for (const library of (await primary.call("FUNCTION", "LIST", "WITHCODE")).items) {
      const fields = fieldsOf(library);
      const hash = Bun.hash(fields.get("library_code")?.text ?? "");
      const functions = fields.get("functions")?.items ?? [];
      const names = [
        `library ${fields.get("library_name")?.text}`,
        ...functions.map((each) => `function ${fieldsOf(each).get("name")?.text.toLowerCase()}`),
      ];
      const conflict = names.find((name) => (hashes.get(name) ?? hash) !== hash);
      if (conflict !== undefined) conflicts.add(conflict);
      for (const name of names) hashes.set(name, hash);
    }
  }
  return [...conflicts].map(
    (name) =>
      `The ${name} differs between the shards, so keys that move would get other code. ` +
      "Give all primaries the same libraries, with FUNCTION LOAD REPLACE or FUNCTION DELETE.",
  );
}

/** These keys may be left over from a queue that is no longer used, so they do not prevent the change. */
async function queueWarnings(primaries: readonly RespClient[]): Promise<string[]> {
  const warnings = new Map<string, string>();
  for await (const { primary, database } of usedDatabases(primaries)) {
    for (const [queue, key] of Object.entries(QUEUE_KEYS)) {
      if ((await primary.call("EXISTS", key)).text === "1")
        warnings.set(
          queue,
          `${queue} seems to use this site: database ${database} has the key ${key}.`,
        );
    }
  }
  return [...warnings.values()];
}
