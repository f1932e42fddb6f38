/** DEBUG LOADAOF on a primary that has a replica, and on that replica. */
import { afterAll, expect, test } from "bun:test";
import { latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { follow, Peers, settled } from "../../../support/replication/pair.ts";
import { linkClient, wholeNode } from "../../../support/servers/bare-node.ts";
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

test("messages that are published during the reload reach the replicas", () => {
  const node = wholeNode();
  const { say } = linkClient(node);
  let stream = "";
  node.replication.onJournal = (bytes) => {
    stream += latin1Text(bytes);
  };
  node.journal.setFeedsReplicas(true);
  node.journal.setSuspended(true);
  say("SET replayed 1\r\nPUBLISH news hello\r\nSET replayed 2");
  node.journal.setSuspended(false);
  expect(stream).toContain("hello");
  expect(stream).not.toContain("replayed");
});
