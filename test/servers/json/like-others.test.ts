/** Tests that features that work for any key also work for JSON documents. */
import { expect, test } from "bun:test";
import { until } from "../../support/servers/server.ts";
import { BackupRig } from "../../support/tools/backups.ts";

test("scripts, tracking, expiry and eviction", async () => {
  await using rig = new BackupRig();
  const { client } = await rig.server();
  const stat = async (name) =>
    Number(new RegExp(`\\n${name}:(\\d+)`).exec(String(await client.must("INFO")))[1]);
  await client.must("JSON.SET", "k", "$", '{"n":1}');
  await client.must("CLIENT", "TRACKING", "ON");
  await client.must("JSON.GET", "k");
  expect(await stat("tracking_total_keys")).toBe(1);
  await client.must("JSON.SET", "k", "n", 2);
  expect(await stat("tracking_total_keys")).toBe(0);

  expect(
    await client.must("EVAL", "return redis.call('JSON.NUMINCRBY', KEYS[1], '$.n', 1)", 1, "k"),
  ).toBe("[3]");

  await client.must("PEXPIRE", "k", 50);
  await until(async () => (await client.must("JSON.GET", "k")) === null);

  const limit = (await stat("used_memory")) + 3e6;
  await client.must("CONFIG", "SET", "maxmemory", limit, "maxmemory-policy", "allkeys-lru");
  for (let at = 0; at < 100; at++)
    await client.must("JSON.SET", at, "$", `["${"x".repeat(100_000)}"]`);
  expect(await stat("evicted_keys")).toBeGreaterThan(50);
});
