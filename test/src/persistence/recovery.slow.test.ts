/** Nodes of a site whose files are not the result of the replication stream. The tests share one shard. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BOX_VARIABLE } from "../../../src/resp/site-instructions.ts";
import { type ClusterMember, TestCluster } from "../../support/cluster/cluster.ts";
import { logOf, withFile } from "../../support/cluster/durable.ts";
import { testUnfinishedSyncs } from "../../support/cluster/unfinished-sync.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { rewrite } from "../../support/servers/append-only.ts";
import { here } from "../../support/servers/member.ts";
import { until } from "../../support/servers/server.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-recovery-"));
let cluster: TestCluster;

beforeAll(async () => {
  const secretFile = join(directory, "secret");
  writeFileSync(secretFile, Bun.SHA256.hash("recovery", "hex"), { mode: 0o600 });
  const site = ["--cluster-bus-site", "site", "--cluster-bus-secret-file", secretFile];
  const args = [
    ...withFile,
    ...site,
    "--cluster-replicas-vote",
    "yes",
    "--enable-debug-command",
    "yes",
  ];
  const kinds = ["atoll", "atoll", "atoll"] as const;
  const places = kinds.map(() => ({ ...here, wrapper: ["env", `${BOX_VARIABLE}=1`] }));
  cluster = await TestCluster.start({ kinds, args, places, nodeTimeoutMs: scaled(1500) });
  await cluster.form(1);
});
afterAll(async () => {
  await cluster.stop();
  rmSync(directory, { recursive: true });
});

/** Waits until all nodes have a new write on disk. Returns them, the primary first. */
async function settled() {
  let primary: ClusterMember | undefined;
  await until(async () => {
    for (const member of cluster.members) {
      if ((await member.call("SET", "check", 1)) !== "OK") continue;
      if (String(await member.call("WAITAOF", 1, 2, 2000)) === "1,2") primary = member;
    }
    return primary !== undefined;
  }, 30_000);
  return [primary, ...cluster.members.filter((each) => each !== primary)];
}

async function expectEqualData() {
  await settled();
  const digests = await Promise.all(cluster.members.map((each) => each.must("DEBUG", "DIGEST")));
  expect(new Set(digests).size).toBe(1);
}

const startAll = () => Promise.all(cluster.members.map((member) => member.start()));

testUnfinishedSyncs(settled);

test("the writes of a primary whose log was switched off survive an orderly stop of all nodes", async () => {
  const [primary, ...replicas] = await settled();
  await primary.must("CONFIG", "SET", "appendonly", "no");
  for (let count = 0; count < 50; count++) await primary.must("INCR", "count");
  await primary.must("WAITAOF", 0, 2, 0);
  for (const member of [...replicas, primary]) {
    await member.must("SHUTDOWN").catch(() => undefined);
    await member.untilEnded();
  }
  await startAll();
  await expectEqualData();
  expect(await cluster.callCluster("GET", "count")).toBe("50");
});

test("a replica takes over from a primary that has lost writes, before any box has given instructions", async () => {
  const [primary, ...replicas] = await settled();
  const earlierLog = readFileSync(logOf(primary));
  await primary.must("SET", "last", "write");
  await primary.must("WAITAOF", 1, 2, 0);
  await Promise.all(cluster.members.map((member) => member.kill()));
  writeFileSync(logOf(primary), earlierLog);
  // A replica drops this variable if it first hears its primary more than a node timeout after its own start.
  for (const { directory, nodesConf } of replicas)
    writeFileSync(join(directory, "nodes.conf"), nodesConf.replace(" fileFollows 1", ""));
  await Promise.all(replicas.map((replica) => replica.start()));
  await primary.start();
  await expectEqualData();
  expect(await cluster.callCluster("GET", "last")).toBe("write");
});

const lackOf = async (member: ClusterMember) =>
  (await member.fields("replication")).get("replica_lacks_data");

async function flushReplica(replica: ClusterMember) {
  await replica.must("CONFIG", "SET", "replica-read-only", "no");
  await replica.must("FLUSHALL");
  expect(await lackOf(replica)).toContain("a client has written");
  // This bars it from elections, also after a restart.
  await until(() => replica.nodesConf.includes("foreign"));
}

test("only a client's write makes a replica ask for all data when it reconnects", async () => {
  const [primary, replica] = await settled();
  const library = "#!lua name=shared\nredis.register_function('f', function() end)";
  await replica.must("CONFIG", "SET", "replica-read-only", "no");
  await primary.must("PFADD", "visitors", "a");
  await primary.must("FUNCTION", "FLUSH");
  await settled();
  await replica.must("READONLY");
  expect(await replica.must("PFCOUNT", "visitors")).toBe(1);
  for (const each of [replica, primary]) await each.must("FUNCTION", "LOAD", "REPLACE", library);
  await expectEqualData();
  for (const write of [
    ["EVAL", "redis.call('FLUSHDB')", 0],
    ["FUNCTION", "FLUSH"],
  ]) {
    expect(await lackOf(replica)).toBeUndefined();
    await replica.must(...write);
    expect(String(await replica.call("CLUSTER", "FAILOVER"))).toContain("a client has written");
    await replica.must("CLIENT", "KILL", "TYPE", "master");
    await expectEqualData();
    expect(await replica.must("FUNCTION", "LIST")).toHaveLength(1);
  }
});

test("a flushed replica remembers that through a rewrite and a restart, and then gets all data", async () => {
  const [primary, replica, other] = await settled();
  await primary.must("SET", "kept", 1);
  await settled();
  await flushReplica(replica);
  await rewrite(await replica.running.connect());
  await settled();
  await Promise.all(cluster.members.map((member) => member.kill()));
  await replica.start();
  await until(async () => (await lackOf(replica)) !== undefined);
  await Promise.all([primary.start(), other.start()]);
  await expectEqualData();
  expect(await cluster.callCluster("GET", "kept")).toBe("1");
  expect(await lackOf(replica)).toBeUndefined();
});

test("the other nodes get the data of a flushed replica that is promoted", async () => {
  const [, replica] = await settled();
  await flushReplica(replica);
  await replica.must("CLUSTER", "FAILOVER", "TAKEOVER");
  await until(async () => (await settled())[0] === replica, 30_000);
  await expectEqualData();
});
