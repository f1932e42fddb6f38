/**
 * Tests that slots containing module values migrate only to nodes that support those types. Also tests such values in
 * durable mode.
 */
import { afterEach, beforeEach, expect, test } from "bun:test";
import { keyHashSlot } from "../../../src/base/redis/hash-slot.ts";
import { readDurableFacts } from "../../../src/resp/durable-info.ts";
import {
  type ClusterMember,
  TestCluster,
  type TestClusterOptions,
} from "../../support/cluster/cluster.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { testWithRedis } from "../../support/servers/oracle.ts";
import { until } from "../../support/servers/server.ts";
import { BackupRig } from "../../support/tools/backups.ts";
import { expectFilters, writeFilter } from "../bloom/filters.ts";
import { expectSeries, writeSeries } from "../series/series.ts";
import { expectDocuments, PATIENT, SLOT, serves, WAIT_MS, writeDocument } from "./documents.ts";

let rig: BackupRig;
beforeEach(() => {
  rig = new BackupRig();
});
afterEach(() => rig.disposeAsync());

async function start(primaries: number, options: TestClusterOptions) {
  const cluster = rig.adopt(await TestCluster.start({ ...PATIENT, ...options }), (each) =>
    each.stop(),
  );
  await cluster.form(primaries);
  return { cluster, source: cluster.member(0), target: cluster.member(1) };
}

/** Returns the log's words about the end of the job. */
async function migrate(source: ClusterMember, target: ClusterMember, slot = SLOT): Promise<string> {
  const from = source.log.length;
  const end = () =>
    new RegExp(`to ${target.id} ((?:succeeded|failed|ended).*)\n`).exec(
      source.log.slice(from),
    )?.[1] ?? "";
  await source.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.id);
  await until(() => end() !== "", WAIT_MS);
  return end();
}

async function openSlot(source: ClusterMember, target: ClusterMember): Promise<void> {
  await target.must("CLUSTER", "SETSLOT", SLOT, "IMPORTING", source.id);
  await source.must("CLUSTER", "SETSLOT", SLOT, "MIGRATING", target.id);
}

test("values of modules move with their slot in one step, and back by MIGRATE", async () => {
  const { source, target } = await start(2, { kinds: ["atoll", "atoll"] });
  await writeDocument(source, "b");
  await writeFilter(source, "{b}filter");
  for (const key of ["{b}there", "{b}back"]) await writeSeries(source, key);
  expect(await migrate(source, target)).toStartWith("succeeded");
  await expectFilters(target, "{b}filter");
  await expectSeries(target, "{b}there");
  await expectDocuments(target, "b");
  await until(async () => (await source.must("CLUSTER", "COUNTKEYSINSLOT", SLOT)) === 0, WAIT_MS);
  await openSlot(target, source);
  await rig.must(`cluster fix ${source.address}`);
  await expectDocuments(source, "b");
  await expectFilters(source, "{b}filter");
  await expectSeries(source, "{b}back");
});

test("a node that has only JSON gets the slots with documents, and no other module's", async () => {
  const lacks = (name: string) => ["--rename-command", name, ""];
  const { source, target } = await start(2, {
    kinds: ["atoll", "atoll"],
    ownArgs: { 1: ["BF.RESERVE", "BF.LOADCHUNK", "TS.CREATE"].flatMap(lacks) },
  });
  await writeFilter(source, "b");
  expect(await migrate(source, target)).toContain("unknown command");
  // The target ends its import only when it notices that the source has given up.
  await until(async () =>
    /state,(?:failed|cancelled)/.test(String(await target.must("CLUSTER", "GETSLOTMIGRATIONS"))),
  );
  await openSlot(source, target);
  expect(await rig.run(`cluster fix ${source.address}`)).toContain(`${SLOT} has Bloom filters`);
  await expectFilters(source, "b");
  const replaceBy = async (write: () => Promise<unknown>) => {
    await source.must("CLUSTER", "SETSLOT", SLOT, "STABLE");
    await source.must("DEL", "b");
    await write();
    await openSlot(source, target);
  };
  await replaceBy(() => source.must("TS.ADD", "b", 1, 1));
  expect(await rig.run(`cluster fix ${source.address}`)).toContain(`${SLOT} has time series`);
  await replaceBy(() => writeDocument(source, "b"));
  await rig.must(`cluster fix ${source.address}`);
  await expectDocuments(target, "b");
});

testWithRedis("a server without JSON gets no slot with a document", async () => {
  const { source, target } = await start(2, {
    kinds: ["atoll", "redis"],
    ownArgs: { 0: ["--cluster-databases", "2"] },
  });
  const refusal = `Slot ${SLOT} has JSON documents`;
  const ownSlots = () =>
    Promise.all(
      [source, target].map(
        async (each) =>
          /myself.* connected(.*)/.exec(String(await each.must("CLUSTER", "NODES")))?.[1],
      ),
    );
  const expectRefused = async (line: string, reason = refusal) => {
    const before = await ownSlots();
    expect(await rig.run(line)).toMatch(new RegExp(`^1 .*${reason}`, "s"));
    expect(await ownSlots()).toEqual(before);
  };
  const reshard = `cluster reshard ${source.address} --from ${source.id} --to ${target.id} --yes --slots`;
  const fix = `cluster fix ${source.address}`;
  // The search needs several calls, and a second database.
  await source.must("MSET", "{b}1", 1, "{b}2", 2);
  await source.must("SELECT", 1);
  await source.must("EVAL", "for i = 1, 3000 do redis.call('set', '{f}' .. i, i) end", 1, "f");
  await writeDocument(source, "b");

  await rig.must(`${reshard} 1`);
  await expectRefused(`${reshard} ${SLOT}`);
  expect(await migrate(source, target)).toContain(refusal);
  expect(await migrate(source, target, 1)).toBe("ended: success");
  // The search for the next module begins in the first database again.
  await source.must("SELECT", 0);
  await writeFilter(source, "f");
  expect(await migrate(source, target, keyHashSlot("f"))).toContain("has Bloom filters");
  await source.must("SELECT", 1);

  // Another tool opens the slot, and moves most of its keys.
  await openSlot(source, target);
  await expectRefused(fix);
  await source.must("SELECT", 0);
  await source.must("MIGRATE", target.host, target.port, "", 0, WAIT_MS, "KEYS", "{b}1", "{b}2");
  await source.must("SELECT", 1);
  await expectRefused(fix);
  await target.must("ACL", "SETUSER", "default", "-command");
  await expectRefused(fix);
  await source.must("ACL", "SETUSER", "default", "-scan");
  await expectRefused(fix, "NOPERM");
  await source.must("ACL", "SETUSER", "default", "+scan");
  await expectDocuments(source, "b");

  // An interrupted repair leaves the slot closed, or without an owner.
  for (const each of [source, target]) await each.must("CLUSTER", "SETSLOT", SLOT, "STABLE");
  await expectRefused(`${fix} --search-multiple-owners`);
  await source.must("CLUSTER", "DELSLOTS", SLOT);
  expect(await rig.run(fix, {}, "yes\n")).toContain(refusal);
  expect(await source.must("CLUSTER", "COUNTKEYSINSLOT", SLOT)).toBe(1);
});

testWithRedis("fix refuses that server also if a second one imports the slot", async () => {
  const { cluster, source, target } = await start(3, { kinds: ["atoll", "redis", "redis"] });
  await writeDocument(source, "b");
  await openSlot(source, cluster.member(2));
  await openSlot(source, target);
  expect(await rig.run(`cluster fix ${source.address}`)).toContain("has JSON documents");
});

test("in the durable mode, confirmed values of modules survive the loss of the primary", async () => {
  const args = ["--appendonly", "yes", "--cluster-durable", "yes"];
  const { cluster, source } = await start(1, {
    kinds: ["atoll", "atoll", "atoll"],
    args,
    nodeTimeoutMs: scaled(8000),
  });
  await until(
    async () =>
      readDurableFacts(String(await source.must("INFO", "cluster")))?.currentIds.length === 3,
    WAIT_MS,
  );
  await until(async () => (await source.call("SET", "ready", 1).catch(String)) === "OK", WAIT_MS);
  await writeDocument(source, "b");
  await writeFilter(source, "filter");
  await writeSeries(source, "{b}series");
  await source.kill();
  let successor = source;
  await until(async () => {
    for (const each of cluster.runningMembers) if (await serves(each)) successor = each;
    return successor !== source;
  }, 2 * WAIT_MS);
  await expectDocuments(successor, "b");
  await expectFilters(successor, "filter");
  await expectSeries(successor, "{b}series");
});
