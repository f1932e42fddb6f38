/** `atoll backup --salvage` on clusters that were set up by hand. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { UNFINISHED_KEY } from "../../../src/resp/site-instructions.ts";
import { lossesKeyOf } from "../../../src/uplink/names.ts";
import { TestCluster } from "../../support/cluster/cluster.ts";
import { durable, untilWhole } from "../../support/cluster/durable.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { testWithRedis } from "../../support/servers/oracle.ts";
import { until } from "../../support/servers/server.ts";
import { BackupRig } from "../../support/tools/backups.ts";

async function form(rig, kinds, primaries, more = []) {
  const args = ["--repl-diskless-sync-delay", "0", ...more];
  const cluster = await TestCluster.start({ kinds, args, nodeTimeoutMs: scaled(3000) });
  rig.defer(() => cluster.stop());
  await cluster.form(primaries);
  return cluster;
}

async function saveTwoOfThree(kind) {
  await using rig = new BackupRig();
  const cluster = await form(rig, Array(4).fill(kind), 3);
  const [first, second, third, replica] = cluster.members;
  for (const key of "abc") await cluster.callCluster("SET", key, "saved");
  await until(async () => (await replica.call("DBSIZE")) === 1);
  const line = `backup ${replica.address} target --name shop --keep 1`;
  await rig.must(line);
  await Promise.all([first.kill(), third.kill()]);
  await until(async () => (await second.fields("cluster")).get("cluster_state") === "fail", 30_000);

  const refusal = await rig.run(line);
  expect(refusal).toStartWith("1 ");
  expect(await rig.run(`${line} --salvage`)).toMatch(/^1 .*--keep cannot be used/);
  const output = await rig.must(/run: .*?(backup --salvage.*)/.exec(refusal)[1]);
  const warning = /may be older.*lacks all keys of the slots \[1092\d-16383\]/;
  expect(output).toMatch(warning);
  expect(output).not.toContain("[OK]");
  expect(await rig.must("backup --list target")).toMatch(warning);
  expect(rig.files("target/shop/00000001-*/manifest")).toHaveLength(1);
  expect(readFileSync(rig.files("target/shop-salvaged/*/manifest")[0], "utf8")).toContain(
    '"format":2',
  );

  const { ask, address } = await rig.server();
  const restore = `restore ${address} target --name shop-salvaged --yes`;
  await ask(`HSET ${lossesKeyOf("plant7:")} keys-deleted yes`);
  expect(await rig.must(restore)).toMatch(warning);
  await ask("MSET a newer b newer");
  expect(await rig.run(restore)).toMatch(/^1 .*Add --keys '\*'.*Nothing was changed/s);
  await rig.must(`${restore} --keys *`);
  expect(await ask("MGET a b c")).toEqual(["newer", "saved", "saved"]);
  await ask(`SET ${UNFINISHED_KEY} 1`);
  await rig.must(restore);
  expect(await ask("DBSIZE")).toBe(2);
}

test("a primary in a minority and a replica give two of three ranges", () =>
  saveTwoOfThree("atoll"));
testWithRedis("the same holds for Redis", () => saveTwoOfThree("redis"));

test("each node of a durable shard can be saved when it restarts alone, and then continues without a copy", async () => {
  await using rig = new BackupRig();
  const cluster = await form(rig, Array(3).fill("atoll"), 1, durable);
  const primary = await untilWhole(cluster);
  await primary.must("SET", "a", "saved");
  await primary.must("WAITAOF", 1, 2, 0);
  await Promise.all(cluster.members.map((member) => member.kill()));
  const replica = cluster.members.find((member) => member !== primary);
  for (const lone of [primary, replica]) {
    await primary.kill();
    await lone.start();
    await until(async () => /^loading:0.*keys=1/ms.test(await lone.must("INFO")));
    const output = await rig.must(`backup ${lone.address} target --salvage`);
    expect(output).toMatch(/: 1 keys.*may be older/s);
    expect(output).not.toMatch(/lacks|SAVE/);
  }
  await Promise.all(cluster.members.map((member) => member.isRunning || member.start()));
  expect(await (await untilWhole(cluster)).must("GET", "a")).toBe("saved");
  expect(replica.log).not.toContain("Full resync");
});
