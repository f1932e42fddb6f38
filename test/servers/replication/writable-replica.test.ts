/** Tests keys with an expiry time that clients write to a writable replica. Only the replica itself can delete them. */
import { afterAll, expect, test } from "bun:test";
import { field, follow, type Kind, Peers, settled } from "../../support/replication/pair.ts";
import { testWithRedis } from "../../support/servers/oracle.ts";
import { until } from "../../support/servers/server.ts";

const peers = new Peers();
afterAll(() => peers.stop());

async function expiresOwnKeys(kind: Kind): Promise<void> {
  const primary = await peers.start("atoll");
  const replica = await peers.start(kind, ["--replica-read-only", "no"]);
  await follow(replica, primary);
  await settled(primary, replica);
  await replica.client.must("SET", "lasting", 1, "EX", 1000);
  await replica.client.must("SET", "short", 1, "PX", 1);
  await until(async () => (await replica.client.must("DBSIZE")) === 1);
  expect(await replica.client.must("KEYS", "*")).toEqual(["lasting"]);
  expect(await field(replica, "stats", "slave_expires_tracked_keys")).toBe("1");
}

test("Atoll deletes expired keys of a writable replica's own clients", () =>
  expiresOwnKeys("atoll"));
testWithRedis("redis-server deletes expired keys of a writable replica's own clients", () =>
  expiresOwnKeys("redis"),
);
