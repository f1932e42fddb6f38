/** What the restore and import tools say about rules of time series that they stop. */
import { expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { oldFile, oldRule, seriesRecord } from "../../assembly/types/series/old-format.ts";
import { TestCluster } from "../../support/cluster/cluster.ts";
import { key, text } from "../../support/engine/rdb-file.ts";
import { BackupRig } from "../../support/tools/backups.ts";

async function link({ ask }, source: string, destination: string): Promise<void> {
  for (const name of [source, destination]) await ask(`TS.ADD ${name} 1 1 ON_DUPLICATE LAST`);
  await ask(`TS.CREATERULE ${source} ${destination} AGGREGATION sum 10`);
}

const rulesIn = (output: string) => [...new Set(output.match(/".*" -> .*/g))];

test("rules that would span two shards are named before any key is written", async () => {
  await using rig = new BackupRig();
  const single = await rig.server();
  const cluster = rig.adopt(await TestCluster.start({ kinds: ["atoll", "atoll"] }), (each) =>
    each.stop(),
  );
  await cluster.form(2);
  const { address } = cluster.member(0);
  // The keys b and c belong to the first shard, and a and d to the second.
  for (const destination of ["a", "c", "d", "{b}:sum"]) await link(single, "b", destination);
  await single.ask("DEL d");
  await single.ask("SAVE");
  const restore = `restore ${address} ${single.server.directory}/dump.rdb`;

  const importing = `cluster import ${address} --cluster-from ${single.address}`;
  expect(await rig.run(importing)).toMatch(/^1 .*Nothing was imported/s);
  const imported = await rig.must(`${importing} --allow-incomplete`);
  expect(imported).toMatch(/different shards.*Migrating.*have stopped: 1/s);
  const declined = await rig.run(restore, {}, "no\n");
  expect(declined).toMatch(/^1 .*different shards.*Nothing was changed/s);
  expect(await rig.run(`${restore} --yes`)).toMatch(
    /^1 .*--allow-incomplete. Nothing was changed/s,
  );
  const restored = await rig.must(`${restore} --yes --allow-incomplete --progress`);
  expect(restored).toContain('"stoppedRules":1');
  mkdirSync(rig.path("folder"));
  await rig.must(`cluster backup ${address} folder`);
  const fromFolder = await rig.must(
    `cluster restore ${address} folder --cluster-yes --allow-incomplete`,
  );
  for (const output of [restored, fromFolder])
    expect(output).toMatch(/different shards.*Restoring.*\*\*\* 4 keys restored from/s);
  for (const output of [imported, declined, restored, fromFolder])
    expect(rulesIn(output)).toEqual(['"b" -> "a"']);
});

test("--keys reports the rules that it ends or cannot bring back, and no others", async () => {
  await using rig = new BackupRig();
  const node = await rig.server();
  await node.ask("SELECT 2");
  await link(node, "raw", "sum");
  await node.ask("SAVE");
  const line = `restore ${node.address} ${node.server.directory}/dump.rdb --keys raw --yes`;
  const restore = () => rig.must(`${line} --allow-incomplete`);
  expect(rulesIn(await restore())).toEqual([]);
  await node.ask("DEL raw");
  expect(await rig.run(line)).toMatch(/^1 .*may not be restored.*Nothing was changed/s);
  expect(await restore()).toMatch(/may not be restored.*\[OK\] 1 keys/s);
  await node.ask("DEL sum");
  await link(node, "raw", "later");
  const [before, after] = (await restore()).split("*** 1 keys restored");
  for (const output of [before, after])
    expect(rulesIn(output)).toEqual([
      '"raw" -> "later" in database 2',
      '"raw" -> "sum" in database 2',
    ]);
});

test("a rule of the module 1.2 is restored, however far apart its keys are in the file", async () => {
  await using rig = new BackupRig();
  const node = await rig.server();
  const file = oldFile(
    seriesRecord({ version: 1, key: "b" }),
    key(0, "a", text("in a later slot")),
    key(0, "filler", text("x".repeat(5 << 20))),
    seriesRecord({ version: 1, rules: [oldRule(1, "sum", "b")] }),
  );
  writeFileSync(rig.path("old.rdb"), file);
  expect(await rig.must(`restore ${node.address} old.rdb`)).toContain("[OK] 4 keys");
  await node.ask("TS.MADD k 1 5 k 11 1");
  expect(await node.ask("TS.GET b")).toEqual([0, "5"]);
});
