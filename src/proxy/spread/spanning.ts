/** Runs keyless commands that apply to all shards, such as KEYS, DBSIZE and FLUSHALL, and combines their replies. */

import { concat, latin1, latin1Part, latin1Text } from "../../base/bytes/bytes.ts";
import { spannedKeysBytesMax } from "../../base/limits.ts";
import {
  array,
  bulk,
  bulks,
  encodeReply,
  integer,
  type Protocol,
  verbatim,
} from "../../base/redis/reply.ts";
import { parseEventClasses } from "../../config/keyspace-events.ts";
import { infoDatabases } from "../../resp/info-fields.ts";
import type { Asker } from "./asker.ts";
import { type Call, callOf, decode, errorBytes, isErrorBytes } from "./call.ts";
import { notification } from "./feeds.ts";
import type { Request } from "./request.ts";
import type { Rule } from "./rules.ts";
import { scan } from "./scan.ts";
import { wait } from "./wait.ts";

type Words = readonly Uint8Array[];

export function span(asker: Asker, { row, writes }: Rule, request: Request): Promise<Uint8Array> {
  const words = request.words();
  switch (row.fullName) {
    case "scan":
      return scan(asker, words);
    case "wait":
    case "waitaof":
      return wait(asker, words);
    case "keys":
      return keys(asker, words);
    case "dbsize":
      return joined(asker, words, (replies) => {
        const sum = replies.reduce((total, reply) => total + Number(decode(reply).text), 0);
        return latin1(`:${sum}\r\n`);
      });
    case "randomkey":
      return joined(asker, words, (replies) => {
        const found = replies.filter((reply) => decode(reply).type !== "nil");
        return (found[Math.floor(Math.random() * found.length)] ?? replies[0]) as Uint8Array;
      });
    case "pubsub|numsub":
    case "pubsub|channels":
      return subscriptions(asker, words, row.fullName === "pubsub|numsub");
    case "info":
      return joined(asker, words, (replies) => keyspace(replies, asker.links.profile.protocol));
    case "script|exists":
      return joined(asker, words, (replies) => knownScripts(asker, replies, words));
    case "config|set":
      return setEvents(asker, words);
    case "script|kill":
    case "function|kill":
      return kill(asker, words);
    default:
      return everywhere(asker, words, writes);
  }
}

/**
 * Returns true if a command that normally runs locally must go to all shards because of its arguments. For example,
 * applications that send CONFIG SET notify-keyspace-events expect events for all keys. INFO qualifies only for the
 * keyspace section: any other INFO is treated as a health check, which must not wait for other nodes.
 */
export function spansByArguments({ row }: Rule, request: Request): boolean {
  if (row.fullName === "pubsub|channels") return true;
  // A subscriber to keyspace notifications is subscribed on every primary, so a sum would count it several times.
  if (row.fullName === "pubsub|numsub")
    return !request.words().some((word) => notification.test(latin1Text(word)));
  if (row.fullName === "info") return request.count === 2 && /^keyspace$/i.test(request.text(1));
  return row.fullName === "config|set" && eventsAt(request.words()) > 0;
}

/** Returns the index of `notify-keyspace-events` among the words of a CONFIG SET, or -1. */
function eventsAt(words: Words): number {
  return words.findIndex(
    (word, at) => at % 2 === 0 && /^notify-keyspace-events$/i.test(latin1Text(word)),
  );
}

/**
 * Sets `notify-keyspace-events` on all nodes. Any other directives in the same CONFIG SET apply only to this node,
 * which accepts or rejects the command as a whole.
 */
async function setEvents(asker: Asker, words: Words): Promise<Uint8Array> {
  if (words.length !== 4) {
    const own = await asker.askNode(asker.parts.shards.queries.myId, words);
    if (isErrorBytes(own)) return own;
  }
  const at = eventsAt(words);
  const reply = await everywhere(asker, [...words.slice(0, 2), ...words.slice(at, at + 2)], false);
  if (isErrorBytes(reply)) return reply;
  const letters = parseEventClasses(latin1Text(words[at + 1] as Uint8Array));
  if (letters !== undefined) asker.parts.onEventsSet?.(letters);
  return reply;
}

/**
 * Returns one slot of each shard. If no slot is assigned, returns slot 0, so that the command fails with an error that
 * explains why.
 */
function slotsOfShards({ parts }: Asker): number[] {
  const slots = parts.shards.all().map(({ slot }) => slot);
  return slots.length === 0 ? [0] : slots;
}

/** Sends the command to each shard. Returns the first error, or else the replies as combined by `join`. */
async function joined(
  asker: Asker,
  words: Words,
  join: (replies: Uint8Array[]) => Uint8Array,
  callFor: (slot: number) => Call = (slot) => callOf(words, slot),
): Promise<Uint8Array> {
  const asked = slotsOfShards(asker).map((slot) => asker.ask(callFor(slot)));
  const replies = await Promise.all(asked);
  return replies.find(isErrorBytes) ?? join(replies);
}

/**
 * Runs the command on the primary of every shard, all of which must succeed. It is then sent, without retries, to other
 * nodes, because they may own slots soon. Scripts and settings are not replicated, so they go to all other nodes.
 * Writes go only to the primaries without slots.
 */
async function everywhere(asker: Asker, words: Words, writes: boolean): Promise<Uint8Array> {
  const { shards } = asker.parts;
  const owners = new Set(shards.all().map(({ id }) => id));
  const callFor = (slot: number): Call => callOf(words, slot, writes);
  const reply = await joined(asker, words, ([first]) => first as Uint8Array, callFor);
  if (isErrorBytes(reply)) return reply;
  for (const { id } of shards.all()) if (writes) owners.add(id);
  const others = shards.queries
    .dataNodeIds()
    .filter((id) => !owners.has(id) && !shards.isSilent(id))
    .filter((id) => !writes || shards.queries.node(id)?.isPrimary);
  await Promise.all(others.map((id) => asker.askNode(id, words)));
  return reply;
}

/** Runs KEYS on one shard at a time, so that the combined replies never exceed `spannedKeysBytesMax`. */
async function keys(asker: Asker, words: Words): Promise<Uint8Array> {
  const lists: Uint8Array[] = [];
  let count = 0;
  let bytesLeft = spannedKeysBytesMax;
  for (const slot of slotsOfShards(asker)) {
    const call = callOf(words, slot);
    call.replyBytesMax = bytesLeft;
    const reply = await asker.ask(call);
    if (call.isTooLong) {
      return errorBytes(
        `ERR The names of the matching keys add up to more than ${spannedKeysBytesMax} bytes. Use SCAN.`,
      );
    }
    if (isErrorBytes(reply)) return reply;
    const listAt = reply.indexOf(0x0a) + 1;
    count += Number(latin1Part(reply, 1, listAt - 2));
    lists.push(reply.subarray(listAt));
    asker.keptBytes += reply.length;
    bytesLeft -= reply.length - listAt;
  }
  return concat([latin1(`*${count}\r\n`), ...lists]);
}

/**
 * Combines PUBSUB CHANNELS or NUMSUB from all nodes, because subscribers may be on any of them. Nodes that do not
 * answer are left out.
 */
async function subscriptions(asker: Asker, words: Words, counts: boolean): Promise<Uint8Array> {
  const { queries } = asker.parts.shards;
  const ids = new Set([queries.myId, ...queries.dataNodeIds()]);
  const replies = await Promise.all([...ids].map((id) => asker.askNode(id, words)));
  const [own] = replies as [Uint8Array];
  if (isErrorBytes(own)) return own;
  const lists = replies.map((reply) => decode(reply).items.map(({ text }) => text));
  if (!counts) return encodeReply(bulks([...new Set(lists.flat())]), 2);
  const pairs = words.slice(2).flatMap((name, at) => {
    const sum = lists.reduce((total, list) => total + Number(list[2 * at + 1] ?? 0), 0);
    return [bulk(name), integer(sum)];
  });
  return encodeReply(array(pairs), 2);
}

function keyspace(replies: Uint8Array[], protocol: Protocol): Uint8Array {
  const databases = replies.flatMap((reply) => infoDatabases(decode(reply).text));
  const sums: { keys: number; expires: number; ttl: number }[] = [];
  for (const { database, keys, expires, averageTtlMs } of databases) {
    const sum = sums[database] ?? { keys: 0, expires: 0, ttl: 0 };
    sums[database] = {
      keys: sum.keys + keys,
      expires: sum.expires + expires,
      ttl: sum.ttl + averageTtlMs * expires,
    };
  }
  const texts = sums.map(
    ({ keys, expires, ttl }, at) =>
      `db${at}:keys=${keys},expires=${expires},avg_ttl=${Math.floor(ttl / (expires || 1))}\r\n`,
  );
  return encodeReply(verbatim(`# Keyspace\r\n${texts.join("")}`), protocol);
}

/**
 * Combines the replies to SCRIPT EXISTS. A script exists if all shards have it, or if this node has it and can
 * therefore load it wherever it is needed.
 */
function knownScripts({ parts }: Asker, replies: Uint8Array[], words: Words): Uint8Array {
  const shards = replies.map((reply) => decode(reply).items);
  const flags = words.slice(2).map((name, at) => {
    const isHere = parts.node.scripts.find(latin1Text(name)) !== undefined;
    return integer(isHere || shards.every((items) => items[at]?.text === "1") ? 1 : 0);
  });
  return encodeReply(array(flags), 2);
}

/**
 * Sends SCRIPT KILL or FUNCTION KILL to all shards. The client's own links may need a SELECT, which a busy node
 * refuses.
 */
async function kill(asker: Asker, words: Words): Promise<Uint8Array> {
  const shards = asker.parts.shards.all();
  const asked = shards.map(({ id }) => asker.askAs(asker.links.profile, id, callOf(words, -1)));
  const replies = await Promise.all(asked);
  const isBusy = (reply: Uint8Array): boolean => !decode(reply).text.startsWith("NOTBUSY");
  const chosen = replies.find((reply) => !isErrorBytes(reply)) ?? replies.find(isBusy);
  return chosen ?? errorBytes("NOTBUSY No scripts in execution right now.");
}
