/** Reads all that a server stores, in a form that does not depend on encodings or on the order in hash tables. */
import type { RespClient } from "../../support/resp-client.ts";

const readers: Record<string, (key: string) => string[]> = {
  string: (key) => ["GET", key],
  list: (key) => ["LRANGE", key, "0", "-1"],
  set: (key) => ["SMEMBERS", key],
  zset: (key) => ["ZRANGE", key, "0", "-1", "WITHSCORES"],
  hash: (key) => ["HKEYS", key],
  stream: (key) => ["XRANGE", key, "-", "+"],
};

/** Returns the keys of the selected database. */
export async function keysOf(client: RespClient): Promise<Record<string, unknown>> {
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

async function detailsOf(client: RespClient, key: string, type: string, fields: string[]) {
  // Bytes that are not text are all read as the same character.
  if (type === "string") return { bits: await client.must("BITCOUNT", key) };
  if (type === "hash") {
    return {
      values: await client.must("HMGET", key, ...fields),
      fieldsExpireAt: await client.must("HPEXPIRETIME", key, "FIELDS", fields.length, ...fields),
    };
  }
  if (type !== "stream") return {};
  const groups = (await client.must("XINFO", "GROUPS", key)) as string[][];
  const pending = await Promise.all(groups.map((group) => client.must("XPENDING", key, group[1]!)));
  return { groups: groups.map((group) => group.slice(0, 8)), pending };
}

/** Returns the keys of databases 0 and 1 of a single server. */
export async function databasesOf(client: RespClient): Promise<unknown[]> {
  const first = await keysOf(client);
  await client.must("SELECT", 1);
  const second = await keysOf(client);
  await client.must("SELECT", 0);
  return [first, second];
}

/** Returns a node's ID, role, primary and slots. */
export async function placeOf(client: RespClient): Promise<string[]> {
  const lines = ((await client.must("CLUSTER", "NODES")) as string).split("\n");
  const [id, , flags, primary, , , , , ...slots] = lines
    .find((line) => line.includes("myself"))!
    .split(" ");
  return [id!, flags!, primary!, ...slots];
}
