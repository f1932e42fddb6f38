/** Unread replies count as memory, so `maxmemory` evicts keys for them. */
import { expect, test } from "bun:test";
import { startServer, until } from "../../../support/servers/server.ts";
import { infoFields } from "../../../support/servers/shared-server.ts";

test("unread replies count for maxmemory until their client disconnects", async () => {
  const server = await startServer({
    args: ["--maxmemory", "20mb", "--maxmemory-policy", "volatile-lru", "--save", ""],
  });
  const client = await server.connect();
  for (let key = 0; key < 100; key++) await client.must("SETRANGE", `key:${key}`, 99_999, "x");
  // The last one is requested below, and must not be evicted.
  for (let key = 0; key < 99; key++) await client.must("EXPIRE", `key:${key}`, 1000);
  const memory = async (name: string): Promise<number> =>
    Number(infoFields(String(await client.must("INFO", "memory"))).get(name));
  expect(await client.must("DBSIZE")).toBe(100);
  const before = await memory("used_memory");

  const slow = await server.connect();
  slow.pause();
  // 50 MB of replies. The server creates only 16 MB, plus what the system's buffers accept.
  slow.send("GET key:99\r\n".repeat(500));
  await until(async () => (await memory("mem_clients_normal")) > 10_000_000);
  expect(await memory("used_memory")).toBeGreaterThan(before + 5_000_000);
  await client.must("SET", "another", "key");
  expect(Number(await client.must("DBSIZE"))).toBeLessThan(100);
  slow.close();
  await until(async () => (await memory("mem_clients_normal")) < 1_000_000);
  expect(await memory("used_memory")).toBeLessThan(before + 1_000_000);
  await server.stop();
});
