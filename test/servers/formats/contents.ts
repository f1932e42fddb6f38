/** Reads all that a server stores, in a form that does not depend on encodings or on the order in hash tables. */
import type { RespClient } from "../../support/clients/resp-client.ts";

type Client = Pick<RespClient, "must">;

const readers: Record<string, (key: string) => string[]> = {
  string: (key) => ["GET", key],
  list: (key) => ["LRANGE", key, "0", "-1"],
  set: (key) => ["SMEMBERS", key],
  zset: (key) => ["ZRANGE", key, "0", "-1", "WITHSCORES"],
  hash: (key) => ["HKEYS", key],
  stream: (key) => ["XRANGE", key, "-", "+"],
  "ReJSON-RL": (key) => ["JSON.GET", key],
  "TSDB-TYPE": (key) => ["TS.RANGE", key, "-", "+"],
  "MBbloom--": (key) => ["BF.MEXISTS", key, ..."abcdefghijklmnop"],
};

/** Returns the keys of the selected database. */
export async function keysOf(client: Client): Promise<Record<string, unknown>> {
  const found: Record<string, unknown> = {};
  for (const key of ((await client.must("KEYS", "*")) as string[]).sort()) {
    const type = (await client.must("TYPE", key)) as string;
    const value = await client.must(...readers[type]!(key));
    const facts = { type, value, expiresAt: await client.must("PEXPIRETIME", key) };
    if (type === "set" || type === "hash") (value as string[]).sort();
    found[key] = { ...facts, ...(await detailsOf(client, key, type, value as string[])) };
  }
  return found;
}

async function detailsOf(client: Client, key: string, type: string, fields: string[]) {
  // Bytes that are not text are all read as the same character.
  if (type === "string") return { bits: await client.must("BITCOUNT", key) };
  if (type === "hash") {
    return {
      values: await client.must("HMGET", key, ...fields),
      fieldsExpireAt: await client.must("HPEXPIRETIME", key, "FIELDS", fields.length, ...fields),
    };
  }
  if (type === "MBbloom--") {
    const names = ["Capacity", "Number of filters", "Number of items inserted", "Expansion rate"];
    return { info: valuesOf(await client.must("BF.INFO", key), names) };
  }
  if (type === "TSDB-TYPE") {
    const names = ["retentionTime", "chunkType", "duplicatePolicy", "labels", "sourceKey", "rules"];
    return {
      info: valuesOf(await client.must("TS.INFO", key), names),
      marks: await client.must("TS.MARKS", key),
    };
  }
  if (type !== "stream") return {};
  const groups = (await client.must("XINFO", "GROUPS", key)) as string[][];
  const pending = await Promise.all(groups.map((group) => client.must("XPENDING", key, group[1]!)));
  return { groups: groups.map((group) => group.slice(0, 8)), pending };
}

function valuesOf(fields, names: string[]): unknown[] {
  return names.map((name) => fields[fields.indexOf(name) + 1]);
}

/** Returns the data that the recorded uplink forwards. At the centre, the keys have a prefix. */
export async function forwardedOf(client: RespClient, prefix = "") {
  return {
    counted: await client.call("XRANGE", `${prefix}r:counted`, "-", "+"),
    timed: await client.call("XRANGE", `${prefix}r:timed`, "-", "+"),
    series: await client.call("TS.RANGE", `${prefix}r:series`, "-", "+"),
  };
}

/** Returns the keys of databases 0 and 1 of a single server. */
export async function databasesOf(client: Client): Promise<unknown[]> {
  const first = await keysOf(client);
  await client.must("SELECT", 1);
  const second = await keysOf(client);
  await client.must("SELECT", 0);
  return [first, second];
}

/** Returns the place and the keys of a node of a cluster. */
export async function nodeOf(client: Client) {
  await client.must("READONLY");
  return { place: await placeOf(client), keys: await keysOf(client) };
}

/** Returns a node's ID, role, primary and slots. */
async function placeOf(client: Client): Promise<string[]> {
  const lines = ((await client.must("CLUSTER", "NODES")) as string).split("\n");
  const [id, , flags, primary, , , , , ...slots] = lines
    .find((line) => line.includes("myself"))!
    .split(" ");
  return [id!, flags!, primary!, ...slots];
}

/** Returns what a sentinel knows of "mymaster". Ports count from `firstPort`. */
export async function sentinelOf(client: Client, firstPort: number) {
  const ask = (what: string) => client.must("SENTINEL", what, "mymaster");
  const pick = (fields: string[], ...names: string[]) => {
    const field = (name: string) => fields[fields.indexOf(name) + 1];
    return [Number(field("port")) - firstPort, ...names.map(field)];
  };
  const list = async (what: string, ...names: string[]) =>
    ((await ask(what)) as string[][]).map((fields) => pick(fields, ...names)).sort();
  const settings = ["config-epoch", "quorum", "down-after-milliseconds", "parallel-syncs"];
  return {
    id: await client.must("SENTINEL", "MYID"),
    primary: pick((await ask("MASTER")) as string[], ...settings),
    replicas: await list("REPLICAS"),
    sentinels: await list("SENTINELS", "runid"),
  };
}
