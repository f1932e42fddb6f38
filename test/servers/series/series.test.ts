/** Time series in whole servers: directives, users, files, replicas, backups and limits. */
import { expect, test } from "bun:test";
import { seriesValue } from "../../assembly/types/series/format.ts";
import { signed } from "../../support/engine/payload.ts";
import { follow, Peers, settled } from "../../support/replication/pair.ts";
import { rewrite, run } from "../../support/servers/append-only.ts";
import { until } from "../../support/servers/server.ts";
import { BackupRig } from "../../support/tools/backups.ts";
import { expectSeries, writeSeries } from "./series.ts";

const words = (line: string) => line.split(" ");

test("the directives give new series their options and rules, and refuse what is invalid", async () => {
  await using rig = new BackupRig();
  const args = words(
    "--ts-retention-policy 9000 --ts-duplicate-policy MAX --ts-encoding uncompressed --ts-num-threads 2",
  );
  const { client } = await rig.server({ args });
  await client.must(
    ...words(
      "CONFIG SET ts-compaction-policy avg:1M:2d;twa:5s:0:20m ts-ignore-max-val-diff 0.5 ts-ignore-max-time-diff 7",
    ),
  );
  await client.must(...words("TS.ADD k 1 1"));
  expect((await client.must("TS.INFO", "k")).flat(2).join(" ")).toEndWith(
    "retentionTime 9000 chunkCount 1 chunkSize 4096 chunkType uncompressed duplicatePolicy max labels sourceKey  " +
      "rules k_AVG_60000 60000 AVG 0 k_TWA_5000_20 5000 TWA 20 ignoreMaxTimeDiff 7 ignoreMaxValDiff 0.5",
  );
  expect(await client.must("TS.INFO", "k_AVG_60000")).toContain(172_800_000);
  for (const policy of ["avg:1M", "mean:1M:0", "avg:0:0", "avg:1w:0", "avg:1s:0;".repeat(33)])
    expect(String(await client.call("CONFIG", "SET", "ts-compaction-policy", policy))).toContain(
      "such as avg:1M:30d",
    );
  expect(String(await client.call(...words("CONFIG SET ts-ignore-max-val-diff -1")))).toContain(
    "not negative",
  );
  await client.must("DEL", "k_TWA_5000_20");
  await client.must(...words("CONFIG SET ts-retention-follows-clock yes"));
  await until(async () => /cause=clock/.test(await client.must("INFO", "hidden-series")));
  await client.must(...words("TS.ALTER k HIDDEN FREE"));
  await until(async () => (await client.must("EXISTS", "k")) === 0);
});

test("a search shows a user only the series that the user may read", async () => {
  await using rig = new BackupRig();
  const { client } = await rig.server();
  for (const key of ["mine", "written", "other", "theirs"])
    await client.must(...words(`TS.ADD ${key} 1 1 LABELS a b`));
  await client.must(
    "ACL",
    "SETUSER",
    "u",
    "on",
    "nopass",
    "+@timeseries",
    "%R~mine",
    "%W~written",
    "(+ts.queryindex ~other)",
  );
  await client.must(...words("TS.CREATERULE theirs written AGGREGATION sum 10"));
  await client.must("ACL", "SETUSER", "u", "+restore");
  const payload = signed(seriesValue({ key: "written", source: "theirs" }));
  await client.must("AUTH", "u", "x");
  expect(String(await client.call("RESTORE", "written", 0, payload, "REPLACE"))).toContain(
    "that are linked to this time series by compaction rules",
  );
  expect(await client.must("TS.QUERYINDEX", "a=b")).toEqual(["mine", "other"]);
  expect(await client.must(...words("TS.MGET FILTER a=b"))).toEqual([["mine", [], [1, "1"]]]);
  expect(await client.must(...words("TS.MRANGE - + FILTER a=b GROUPBY a REDUCE sum"))).toEqual([
    ["a=b", [], [[1, "1"]]],
  ]);
  for (const line of [
    "TS.RANGE theirs - +",
    "TS.ADD mine 2 1",
    "TS.CREATERULE written mine AGGREGATION sum 1",
  ])
    expect(String(await client.call(...words(line)))).toContain("NOPERM");
});

test("scripts, tracking, expiry, eviction and the limit of replies", async () => {
  await using rig = new BackupRig();
  const { client, server } = await rig.server();
  const stat = async (name) =>
    Number(new RegExp(`\\n${name}:(\\d+)`).exec(String(await client.must("INFO")))[1]);
  await client.must(...words("TS.ADD k 1 1"));
  await client.must("CLIENT", "TRACKING", "ON");
  await client.must(...words("TS.RANGE k - +"));
  expect(await stat("tracking_total_keys")).toBe(1);
  const script =
    "redis.call('TS.ADD', KEYS[1], 9e9, 2) return redis.call('TS.RANGE', KEYS[1], 2, '+')";
  await client.must(...words("TS.ADD k 0 1"));
  expect(await stat("tracking_total_keys")).toBe(0);
  await client.must("CLIENT", "TRACKING", "OFF");
  expect(await client.must("EVAL", script, 1, "k")).toEqual([[9e9, "2"]]);

  await client.must("CONFIG", "SET", "client-output-buffer-limit", "normal 1mb 0 0");
  const greedy = await server.connect();
  await expect(greedy.must(...words("TS.RANGE k - + AGGREGATION sum 1 EMPTY"))).rejects.toThrow();
  expect(await stat("used_memory_peak")).toBeLessThan(40e6);

  await client.must("PEXPIRE", "k", 20);
  await until(async () => (await client.must("DBSIZE")) === 0);
  await client.must(
    "CONFIG",
    "SET",
    "maxmemory",
    (await stat("used_memory")) + 2e6,
    "maxmemory-policy",
    "allkeys-lru",
  );
  for (let at = 0; at < 60; at++)
    await client.must("TS.ADD", at, 1, 1, "LABELS", "a", "b", "note", "x".repeat(100_000));
  expect(await stat("evicted_keys")).toBeGreaterThan(20);
  expect(await client.must("TS.QUERYINDEX", "a=b")).toHaveLength(await client.must("DBSIZE"));
});

test.each(["yes", "no"])(
  "series and rules survive a rewrite with aof-use-rdb-preamble %s",
  async (form) => {
    await using rig = new BackupRig();
    await run(rig.home, async (client) => {
      await client.must("CONFIG", "SET", "aof-use-rdb-preamble", form);
      await writeSeries(client, "base");
      await rewrite(client);
      await writeSeries(client, "tail");
    });
    await run(rig.home, async (client) => {
      for (const key of ["base", "tail"]) await expectSeries(client, key);
    });
  },
);

test("a backup brings series and rules back", async () => {
  await using rig = new BackupRig();
  const { client, address } = await rig.server();
  await writeSeries(client, "b");
  await rig.must(`backup ${address} target`);
  await client.must("FLUSHALL");
  await rig.must(`restore ${address} target`);
  await expectSeries(client, "b");
});

test("a replica with other directives gets the same series, by snapshot and by stream", async () => {
  const peers = new Peers();
  try {
    const others = words("--ts-retention-policy 1 --ts-compaction-policy max:1s:0");
    const [primary, replica] = await Promise.all([
      peers.start("atoll"),
      peers.start("atoll", others),
    ]);
    await writeSeries(primary.client, "snapshot");
    await follow(replica, primary);
    await settled(primary, replica);
    await writeSeries(primary.client, "stream");
    await settled(primary, replica);
    await replica.client.must("REPLICAOF", "NO", "ONE");
    expect(await replica.client.must("DBSIZE")).toBe(4);
    for (const key of ["snapshot", "stream"]) await expectSeries(replica.client, key);
  } finally {
    await peers.stop();
  }
});
