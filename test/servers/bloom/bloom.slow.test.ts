/**
 * Tests Bloom filters in running servers: added items are never lost, and features that work for any key also work for
 * filters.
 */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { filterValue } from "../../assembly/types/bloom/support.ts";
import { bytes, key, length, rdbFile } from "../../support/engine/rdb-file.ts";
import { field, follow, Peers, settled } from "../../support/replication/pair.ts";
import { rewrite, run } from "../../support/servers/append-only.ts";
import { until } from "../../support/servers/server.ts";
import { BackupRig } from "../../support/tools/backups.ts";
import { expectFilters, OTHER_DEFAULTS, WAIT_MS, writeFilter } from "./filters.ts";

test.each(["no", "yes"])(
  "a restart with other defaults, after a rewrite with aof-use-rdb-preamble %s",
  async (form) => {
    await using rig = new BackupRig();
    let layers: unknown;
    await run(rig.home, async (client) => {
      await client.must("CONFIG", "SET", "aof-use-rdb-preamble", form);
      await client.must("CONFIG", "SET", ...OTHER_DEFAULTS.map((word) => word.replace("--", "")));
      await writeFilter(client, "base");
      await rewrite(client);
      await writeFilter(client, "tail");
      layers = await client.must("BF.DEBUG", "tail");
    });
    expect(layers[2]).toEndWith("capacity:21 size:21 ratio:0.00025");
    await run(rig.home, async (client) => {
      await expectFilters(client, "base", "tail");
      expect(await client.must("BF.DEBUG", "tail")).toEqual(layers);
    });
  },
);

test("a replica with other defaults gets the same filters, and has them after a failover", async () => {
  await using stack = new AsyncDisposableStack();
  const peers = stack.adopt(new Peers(), (each) => each.stop());
  const [primary, replica] = await Promise.all([
    peers.start("atoll"),
    peers.start("atoll", OTHER_DEFAULTS),
  ]);
  await writeFilter(primary.client, "snapshot");
  await follow(replica, primary);
  await settled(primary, replica);
  await writeFilter(primary.client, "stream");
  await primary.client.must("FAILOVER");
  await until(async () => (await field(replica, "replication", "role")) === "master", WAIT_MS);
  await expectFilters(replica.client, "snapshot", "stream");
  for (const name of ["snapshot", "stream"])
    expect(await replica.client.must("DUMP", name)).toEqual(
      await primary.client.must("DUMP", name),
    );
  expect(await field(primary, "stats", "sync_full")).toBe("1");
  expect(primary.server.log).not.toContain("unable to hold");
});

test("scripts, tracking, ACL rules, directives and backups", async () => {
  await using rig = new BackupRig();
  const { client, address } = await rig.server();
  const script =
    "return redis.call('BF.INSERT', KEYS[1], 'CAPACITY', 1, 'NONSCALING', 'ITEMS', 1, 2)";
  expect(await client.must("EVAL", script, 1, "k")).toEqual([1, expect.any(Error)]);

  await client.must("CLIENT", "TRACKING", "ON");
  await client.must("BF.EXISTS", "b", "a");
  expect(await client.must("INFO", "stats")).toContain("tracking_total_keys:1");
  await writeFilter(client, "b");
  expect(await client.must("INFO", "stats")).toContain("tracking_total_keys:0");

  for (const [rules, expected] of [
    ["~k +@bloom", [true, true]],
    ["~k +@read", [false, true]],
    ["%R~k +@all", [false, true]],
    ["%W~k +@all", [true, false]],
    ["~k +@all -@bloom", [false, false]],
    ["~k +@all -bf.add", [false, true]],
    ["~other +@bloom", [false, false]],
    ["~k +bf.other +bf.add|k +@cuckoo", [false, false]],
  ]) {
    await client.must("ACL", "SETUSER", "app", "reset", ...rules.split(" "));
    const tried = ["BF.ADD", "BF.EXISTS"].map((name) =>
      client.call("ACL", "DRYRUN", "app", name, "k", 1),
    );
    expect(
      (await Promise.all(tried)).map((reply) => reply === "OK"),
      rules,
    ).toEqual(expected);
  }

  for (const rate of ["0", "1", "x", ""])
    expect(String(await client.call("CONFIG", "SET", "bf-error-rate", rate))).toContain("above 0");

  await rig.must(`backup ${address} target`);
  await client.must("FLUSHALL");
  await rig.must(`restore ${address} target`);
  await expectFilters(client, "b");
});

const valueOfModule = (identity: bigint) => bytes(length(identity), 2, 1, 0);

test.each([
  ["Bloom filter in format 4 cannot be read", filterValue({ options: 1 })],
  ["'MBbloomCF'", valueOfModule(0x3016e5a289821404n)],
  ["'CMSk-TYPE'", valueOfModule(0x08c4a4f9360f1000n)],
  ["'TopK-TYPE'", valueOfModule(0x4e8a4af9360f1000n)],
  ["'TDIS-TYPE'", valueOfModule(0x4c3212f9360f1000n)],
  ["'bloomfltr'", valueOfModule(0x6e5a2899f96dac01n)],
])("a file is refused by the key's name: %s", async (reason, value) => {
  await using rig = new BackupRig();
  const file = rdbFile("REDIS0012", key(7, "filter", filterValue()), key(7, "other", value));
  writeFileSync(rig.path("dump.rdb"), file);
  const args = ["--hide-user-data-from-log", "no"];
  await expect(rig.server({ directory: rig.home, args })).rejects.toThrow(`${reason} (key "other"`);
});
