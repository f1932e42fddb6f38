import { expect } from "bun:test";
import { laterServers, testWithLater } from "../../../support/servers/later-servers.ts";
import { startServer } from "../../../support/servers/server.ts";

async function fieldNames(options = {}): Promise<string[]> {
  const server = await startServer(options);
  try {
    const client = await server.connect();
    const text = String(await client.call("INFO"));
    client.close();
    return text.match(/^\w+(?=:)/gm) ?? [];
  } finally {
    await server.stop();
  }
}

testWithLater(laterServers, "INFO has every field that both later servers have", async () => {
  const [ours, redis, valkey] = await Promise.all([
    fieldNames(),
    fieldNames({ real: "redis8" }),
    fieldNames({ real: "valkey9" }),
  ]);
  expect(redis.filter((name) => valkey.includes(name) && !ours.includes(name))).toEqual([]);
});
