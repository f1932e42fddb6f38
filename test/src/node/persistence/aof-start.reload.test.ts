/** DEBUG LOADAOF on a primary that has a replica, and on that replica. */
import { afterAll, expect, test } from "bun:test";
import { follow, Peers, settled } from "../../../support/replication/pair.ts";
import { until } from "../../../support/servers/server.ts";

const peers = new Peers();
afterAll(() => peers.stop());

test("the replica gets the writes after the reload, but not the replayed ones", async () => {
  const primary = await peers.start("atoll", ["--appendonly", "yes"]);
  const replica = await peers.start("atoll");
  await follow(replica, primary);
  await settled(primary, replica);
  const increment = ["INCR", "count"];
  const reload = ["DEBUG", "LOADAOF"];
  const replies = await primary.client.pipeline([increment, reload, increment, reload, increment]);
  expect(replies).toEqual([1, "OK", 2, "OK", 3]);
  await settled(primary, replica);
  expect(await replica.client.must("GET", "count")).toBe("3");
});

test("a replica applies its primary's writes only after the reload", async () => {
  const primary = await peers.start("atoll");
  const replica = await peers.start("atoll", ["--appendonly", "yes"]);
  await follow(replica, primary);
  await settled(primary, replica);
  await until(async () => {
    const info = String(await replica.client.must("INFO", "persistence"));
    return !/aof_rewrite_(?:scheduled|in_progress):1/.test(info);
  });
  await primary.client.pipeline(Array.from({ length: 50 }, () => ["SET", "count", 5]));
  await settled(primary, replica);
  await replica.client.must("CONFIG", "SET", "key-load-delay", 2000);
  let isReloading = true;
  const reloaded = replica.client.must("DEBUG", "LOADAOF").finally(() => (isReloading = false));
  while (isReloading) await primary.client.must("INCR", "count");
  await reloaded;
  await settled(primary, replica);
  expect(await replica.client.must("GET", "count")).toBe(await primary.client.must("GET", "count"));
});

test("the replicas get a message that is published during the reload, but no replayed one", async () => {
  const primary = await peers.start("atoll", ["--appendonly", "yes"]);
  const replica = await peers.start("atoll");
  await follow(replica, primary);
  await settled(primary, replica);
  const publisher = await primary.server.connect();
  const subscriber = await replica.server.connect();
  await subscriber.must("SUBSCRIBE", "news");
  // Only a message inside a transaction is written to the append-only file.
  await publisher.pipeline([["MULTI"], ["SET", "k", "v"], ["PUBLISH", "news", "old"], ["EXEC"]]);
  await publisher.pipeline(Array.from({ length: 50 }, () => ["INCR", "count"]));
  await publisher.must("CONFIG", "SET", "key-load-delay", 2000);
  let isReloading = true;
  const reloaded = primary.client.must("DEBUG", "LOADAOF").finally(() => (isReloading = false));
  const published = ["old"];
  while (isReloading) {
    published.push(`new ${published.length}`);
    await publisher.must("PUBLISH", "news", published.at(-1));
  }
  await reloaded;
  published.push("last");
  await publisher.must("PUBLISH", "news", "last");
  for (const text of published) expect(await subscriber.next()).toEqual(["message", "news", text]);
  publisher.close();
  subscriber.close();
});
