/** Client-side caching while slots move: no client may keep an old value. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { BasicPooledClientSideCache, createCluster } from "redis";
import {
  invalidated,
  trackingClient,
  untilInvalidated,
} from "../../../support/clients/invalidations.ts";
import { TestCluster } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { until } from "../../../support/servers/server.ts";

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({ kinds: ["atoll", "atoll"], nodeTimeoutMs: scaled(15_000) });
  await cluster.form(2);
}, 120_000);
afterAll(() => cluster.stop());

/** Moves the slot of this key from the first node to the second. */
async function moveSlotOf(key: string): Promise<void> {
  const source = cluster.member(0);
  const target = cluster.member(1);
  const slot = Number(await source.must("CLUSTER", "KEYSLOT", key));
  await source.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.id);
  await until(async () => String(await source.call("GET", key)).includes("MOVED"), 20_000);
}

test("the keys of a slot that leaves are invalidated, also missing ones", async () => {
  const client = await trackingClient(cluster.member(0).port);
  await client.must("SET", "{b}there", 1);
  for (const key of ["{b}there", "{b}missing", "{f}staying"]) await client.must("GET", key);
  await moveSlotOf("b");
  await untilInvalidated(client, "{b}there", "{b}missing");
  expect(await invalidated(client)).toHaveLength(2);
});

test("the cache of node-redis follows writes on both nodes, and a key that moves", async () => {
  const cache = new BasicPooledClientSideCache();
  const rootNodes = [{ url: `redis://127.0.0.1:${cluster.member(0).port}` }];
  const client = await createCluster({ rootNodes, RESP: 3, clientSideCache: cache }).connect();
  const writeAndRead = async (key: string, value: string): Promise<void> => {
    await cluster.callCluster("SET", key, value);
    await until(async () => (await client.get(key)) === value, 20_000);
  };
  try {
    for (const value of ["1", "2"]) for (const key of ["a", "c"]) await writeAndRead(key, value);
    const { hitCount } = cache.stats();
    expect([await client.get("a"), await client.get("c")]).toEqual(["2", "2"]);
    expect(cache.stats().hitCount).toBe(hitCount + 2);
    await moveSlotOf("c");
    for (const value of ["3", "4"]) await writeAndRead("c", value);
  } finally {
    client.destroy();
  }
});
