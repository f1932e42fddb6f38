/**
 * Reads a server's data with ordinary commands. DEBUG DIGEST cannot compare Redis with Valkey, because their digests
 * differ for expiring hash fields.
 */
import type { Argument, Reply } from "../clients/resp-client.ts";

interface Reader {
  must(...args: Argument[]): Promise<Reply>;
}

/** Returns the value and the expiry times of each key that KEYS shows. */
export async function contentsOf(server: Reader): Promise<Record<string, unknown>> {
  const keys = (await server.must("KEYS", "*")) as string[];
  const entries = keys.map(async (key) => [
    key,
    await Promise.all([valueAt(server, key), server.must("PEXPIRETIME", key)]),
  ]);
  return Object.fromEntries(await Promise.all(entries));
}

async function valueAt(server: Reader, key: string): Promise<unknown> {
  switch (await server.must("TYPE", key)) {
    case "hash": {
      const fields = ((await server.must("HKEYS", key)) as string[]).sort();
      const values = await server.must("HMGET", key, ...fields);
      const times = await server.must("HPEXPIRETIME", key, "FIELDS", fields.length, ...fields);
      return [fields, values, times];
    }
    case "list":
      return server.must("LRANGE", key, 0, -1);
    case "set":
      return ((await server.must("SMEMBERS", key)) as string[]).sort();
    case "zset":
      return server.must("ZRANGE", key, 0, -1, "WITHSCORES");
    case "stream":
      return server.must("XRANGE", key, "-", "+");
    default:
      return server.must("GET", key);
  }
}
