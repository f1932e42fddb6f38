/** With `appendfsync no`, only a rewrite brings data to the disk. */
import { afterAll, expect, test } from "bun:test";
import { field, follow, Peers } from "../../../support/replication/pair.ts";
import { until } from "../../../support/servers/server.ts";

const peers = new Peers();
afterAll(() => peers.stop());

test("WAITAOF counts the base file of a full synchronization or a rewrite, but no later write", async () => {
  const args = ["--appendonly", "yes", "--appendfsync", "no"];
  const primary = await peers.start("atoll", args);
  const replica = await peers.start("atoll", [...args, "--rdb-key-save-delay", "300000"]);
  const early = primary.client;
  const late = await primary.server.connect();
  await early.must("SET", "k", 1);
  await follow(replica, primary);
  await until(async () => (await field(replica, "persistence", "aof_rewrites")) !== "0", 20_000);
  await late.must("SET", "k", 2);
  expect(await early.must("WAITAOF", 0, 1, 20_000)).toEqual([0, 1]);
  expect(await late.must("WAITAOF", 0, 1, 1)).toEqual([0, 0]);
  await late.must("BGREWRITEAOF");
  expect(await late.must("WAITAOF", 1, 0, 20_000)).toEqual([1, 0]);
  late.close();
});
