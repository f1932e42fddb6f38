/** Tests hidden time series samples in running servers: who is told about them, and which events they survive. */
import { expect, test } from "bun:test";
import { splitArguments } from "../../../src/config/quoting.ts";
import {
  expectSameData,
  field,
  follow,
  info,
  Peers,
  settled,
} from "../../support/replication/pair.ts";
import { rewrite, run } from "../../support/servers/append-only.ts";
import { BackupRig } from "../../support/tools/backups.ts";

const KEY = 'secret:"$(a)",\n';

async function makeMistakes(client, key) {
  await client.must("TS.CREATE", key, "RETENTION", 100_000);
  const wrong = Date.now() + 1_800_000;
  const times = [1000, 2000, 3000, wrong, wrong + 1, wrong + 2];
  await client.must("TS.MADD", ...times.flatMap((time) => [key, time, 1]));
  await client.must("TS.ALTER", key, "RETENTION", 100);
}

async function expectRepair(client, ...keys) {
  for (const [, command] of (await client.must("INFO", "hidden-series")).matchAll(/,undo=(.*)/g))
    await client.must(...splitArguments(command));
  for (const key of keys) expect(await client.must("TS.RANGE", key, 0, 3000)).toHaveLength(3);
  expect(await client.must("INFO", "retention")).toBe("");
}

test("the commands in INFO work after a rewrite and a restart, and only readers see the keys", async () => {
  await using rig = new BackupRig();
  await run(rig.home, async (client) => {
    await client.must("CONFIG", "SET", "aof-use-rdb-preamble", "no");
    await makeMistakes(client, KEY);
    await rewrite(client);
    await makeMistakes(client, "secret");
    await client.must(
      "ACL",
      "SETUSER",
      "u",
      "on",
      "nopass",
      "+@all",
      "~other",
      "%W~*",
      "(~* +info)",
    );
    await client.must("AUTH", "u", "any");
    const info = await client.must("INFO", "default", "hidden-series");
    expect(info).toContain("hidden_series:2");
    expect(info).not.toContain('"secret');
  });
  await run(rig.home, (client) => expectRepair(client, KEY, "secret"));
});

test("a replica brings the samples back after a failover", async () => {
  const peers = new Peers();
  await using _peers = { [Symbol.asyncDispose]: () => peers.stop() };
  const primary = await peers.start("atoll");
  const replica = await peers.start("atoll");
  await makeMistakes(primary.client, "copied");
  await follow(replica, primary);
  await makeMistakes(primary.client, "streamed");
  await settled(primary, replica);
  await replica.client.must("REPLICAOF", "NO", "ONE");
  await expectRepair(replica.client, "copied", "streamed");
});

test("after a repair, only replicas without hidden samples get a full copy, from any node", async () => {
  const peers = new Peers();
  await using _peers = { [Symbol.asyncDispose]: () => peers.stop() };
  const primary = await peers.start("atoll");
  const replica = await peers.start("atoll");
  await follow(replica, primary);
  await makeMistakes(primary.client, "k");
  await settled(primary, replica);
  const state = await info(replica, "replication");
  const askToContinue = async ({ server }, capability) => {
    const link = await server.connect();
    await link.must("REPLCONF", "listening-port", 7, "capa", capability);
    const next = Number(state.get("master_repl_offset")) + 1;
    return await link.call("PSYNC", state.get("master_replid"), next);
  };
  expect(await askToContinue(primary, "atoll")).toBe("CONTINUE");
  await expectRepair(primary.client, "k");
  await primary.server.untilLogged("replica 127.0.0.1:7 lost", 30_000);
  await settled(primary, replica);
  await expectSameData(primary, replica);
  expect(await field(primary, "stats", "sync_full")).toBe("1");
  for (const peer of [primary, replica]) {
    expect(await askToContinue(peer, "hidden-samples")).toBe("CONTINUE");
    expect(await askToContinue(peer, "atoll")).toContain("FULLRESYNC");
  }
});

test("a script reads the buckets of its own late samples", async () => {
  await using rig = new BackupRig();
  const { client } = await rig.server();
  const script = `
    redis.call('TS.ADD', 'k', 5000, 1)
    redis.call('TS.CREATE', 'r')
    redis.call('TS.CREATERULE', 'k', 'r', 'AGGREGATION', 'sum', 1000)
    for time = 1, 300 do redis.call('TS.ADD', 'k', time, 1) end
    local seen = redis.call('TS.GET', 'r')
    for time = 301, 400 do redis.call('TS.ADD', 'k', time, 1) end
    return seen`;
  expect(await client.must("EVAL", script, 0)).toEqual([0, "300"]);
  expect(await client.must("TS.GET", "r")).toEqual([0, "400"]);
});

test("INFO offers no deletion after a pause, and counts the series that it does not list", async () => {
  await using rig = new BackupRig();
  const { client } = await rig.server();
  const script = `
    for key = 1, 1002 do
      for _, time in ipairs({1, 2, 200000000}) do redis.call('TS.ADD', key, time, 1, 'RETENTION', 9) end
    end`;
  await client.must("EVAL", script, 0);
  const list = await client.must("INFO", "hidden-series");
  expect(list).toContain("unlisted_series:2\r");
  expect(list).not.toContain("TS.DEL");
  expect(await client.must("INFO", "retention")).toMatch(
    /1970-01-01.* Only if .*1 sample .*TS.DEL/,
  );
});

test("a backup keeps hidden samples", async () => {
  await using rig = new BackupRig();
  const { client, address } = await rig.server();
  await makeMistakes(client, "k");
  await rig.must(`backup ${address} target`);
  await client.must("FLUSHALL");
  await rig.must(`restore ${address} target`);
  await expectRepair(client, "k");
});
