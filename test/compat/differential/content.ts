/**
 * Reads all data of a server with ordinary commands. DEBUG DIGEST cannot compare servers of different versions: it
 * depends on the text of scores, and leaves out the times of fields and the groups of streams.
 */
import { encodeStep, showText } from "./step.ts";
import { bulkOf, itemsOf, type Wire } from "./wire.ts";

/** A fact such as a key's value, by its name. Numbers are times in milliseconds. */
export type Content = Map<string, string | number>;

type Tree = string | Tree[];

function treeOf(reply: Buffer): Tree {
  if (reply[1] === 0x2d && reply[0] !== 0x3a) return "(nil)";
  const bytes = bulkOf(reply) ?? reply.subarray(1, -2);
  return itemsOf(reply)?.map(treeOf) ?? bytes.toString("latin1");
}

const listOf = (tree: Tree | undefined): Tree[] => (Array.isArray(tree) ? tree : []);

function pairsOf(tree: Tree | undefined): [string, Tree][] {
  const items = listOf(tree);
  return items.flatMap((name, at): [string, Tree][] =>
    at % 2 === 0 ? [[String(name), items[at + 1] ?? ""]] : [],
  );
}

async function askAll(wire: Wire, commands: readonly string[][]): Promise<Tree[]> {
  wire.send(Buffer.concat(commands.map(encodeStep)));
  const replies = await wire.replies(commands.length);
  if (replies.length < commands.length) throw new Error("a server does not answer");
  return replies.map(treeOf);
}

const readers: Readonly<Record<string, (key: string) => string[]>> = {
  string: (key) => ["GET", key],
  list: (key) => ["LRANGE", key, "0", "-1"],
  set: (key) => ["SMEMBERS", key],
  hash: (key) => ["HGETALL", key],
  zset: (key) => ["ZRANGE", key, "0", "-1", "WITHSCORES"],
  stream: (key) => ["XINFO", "STREAM", key, "FULL", "COUNT", "0"],
};

export interface ContentOptions {
  /** The number of databases to read. Default: those that INFO lists. */
  readonly count?: number | undefined;
  /** Beside Redis 7.0, asking for them would count as an access in only one server. */
  readonly withoutFieldTimes?: boolean;
}

/** The connection must use RESP2. It is left in database `database`. */
export async function readContent(
  wire: Wire,
  database = 0,
  { count, withoutFieldTimes = false }: ContentOptions = {},
): Promise<Content> {
  const content: Content = new Map();
  const [info] = await askAll(wire, [["INFO", "keyspace"]]);
  const used = String(info).match(/(?<=^db)\d+(?=:)/gm) ?? [];
  for (const number of count === undefined ? used : [...Array(count).keys()].map(String)) {
    const [, found] = await askAll(wire, [
      ["SELECT", number],
      ["KEYS", "*"],
    ]);
    await readKeys(wire, listOf(found).map(String), `db${number}`, content, withoutFieldTimes);
  }
  await askAll(wire, [["SELECT", String(database)]]);
  return content;
}

async function readKeys(
  wire: Wire,
  keys: string[],
  prefix: string,
  into: Content,
  withoutFieldTimes: boolean,
): Promise<void> {
  const types = (
    await askAll(
      wire,
      keys.map((key) => ["TYPE", key]),
    )
  ).map(String);
  const times = await askAll(
    wire,
    keys.map((key) => ["PEXPIRETIME", key]),
  );
  const reads = keys.map((key, at) => readers[types[at] ?? ""]?.(key) ?? ["EXISTS", key]);
  for (const [at, value] of (await askAll(wire, reads)).entries()) {
    const [key = "", type = ""] = [keys[at], types[at]];
    const name = `${prefix} ${type.split(" ")[0]} ${showText(key)}`;
    noteTime(into, `${name} expires`, times[at]);
    if (type === "stream") noteStream(into, name, value);
    else if (type === "hash" && withoutFieldTimes)
      into.set(name, JSON.stringify(pairsOf(value).sort()));
    else if (type === "hash") await noteHash(into, name, value, wire, key);
    else if (type === "set") into.set(name, JSON.stringify(listOf(value).sort()));
    else if (type === "zset") {
      // A small sorted set of Redis 7.2 and later does not keep the sign of zero.
      const scored = pairsOf(value).map(([member, score]) => [member, scoreOf(String(score))]);
      into.set(name, JSON.stringify(scored));
    } else if (type in readers) into.set(name, JSON.stringify(value));
  }
}

const scoreOf = (text: string): string => (text.endsWith("inf") ? text : String(Number(text)));

/** Leaves out what is no time: -1, or an error, such as that of Redis 7.0 for HPEXPIRETIME. */
function noteTime(into: Content, name: string, time: Tree | undefined): void {
  if (Number(time) >= 0) into.set(name, Number(time));
}

async function noteHash(
  into: Content,
  name: string,
  value: Tree,
  wire: Wire,
  key: string,
): Promise<void> {
  const pairs = pairsOf(value);
  const fields = pairs.map(([field]) => field);
  const [times] = await askAll(wire, [
    ["HPEXPIRETIME", key, "FIELDS", String(fields.length), ...fields],
  ]);
  for (const [at, [field, text]] of pairs.entries()) {
    into.set(`${name} field ${JSON.stringify(field)}`, String(text));
    noteTime(into, `${name} field ${JSON.stringify(field)} expires`, listOf(times)[at]);
  }
}

/** Not data: the size of the index, and when a server last saw a consumer. */
const incidental = /^(?:radix-tree-(?:keys|nodes)|seen-time|active-time)$/;

/** A server that does not show these fields has them at these values. */
const unused = /^(?:idmp-\w+ 100|(?:[pi]ids-\w+|nacked-count) 0)$/;

/** Notes the reply of XINFO STREAM FULL, or its part for a group or a consumer. */
function noteStream(into: Content, name: string, info: Tree): void {
  for (const [fact, value] of pairsOf(info)) {
    if (fact === "groups" || fact === "consumers") {
      for (const part of listOf(value)) {
        noteStream(into, `${name} ${fact.slice(0, -1)} ${JSON.stringify(listOf(part)[1])}`, part);
      }
    } else if (fact === "pending") {
      for (const entry of listOf(value).map(listOf)) {
        into.set(`${name} pending ${entry[0]}`, JSON.stringify(entry.toSpliced(-2, 1)));
        noteTime(into, `${name} pending ${entry[0]} delivered`, entry.at(-2));
      }
    } else if (!incidental.test(fact) && !unused.test(`${fact} ${value}`))
      into.set(`${name} ${fact}`, JSON.stringify(value));
  }
}

/** Returns the facts that differ, as one text for each server, or undefined. */
export function contentDifference(
  contents: readonly [Content, Content],
  toleranceMs: number,
  isLeftOut: (fact: string) => boolean,
): [string, string] | undefined {
  const [one, other] = contents;
  const differing = [...new Set([...one.keys(), ...other.keys()])].filter((fact) => {
    const left = one.get(fact);
    const right = other.get(fact);
    const areTimes = typeof left === "number" && typeof right === "number";
    return (areTimes ? Math.abs(left - right) > toleranceMs : left !== right) && !isLeftOut(fact);
  });
  if (differing.length === 0) return undefined;
  const show = (content: Content): string =>
    differing.map((fact) => `${fact}: ${content.get(fact) ?? "(none)"}`).join("; ");
  return [show(one), show(other)];
}
