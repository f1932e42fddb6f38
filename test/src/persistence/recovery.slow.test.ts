/** Nodes of a site whose files are not the result of the replication stream. The tests share one shard. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { BOX_VARIABLE } from "../../../src/resp/site-orders.ts";
import { type ClusterMember, TestCluster } from "../../support/cluster/cluster.ts";
import { withFile } from "../../support/cluster/durable.ts";
import { scaled } from "../../support/machine-speed.ts";
import { here } from "../../support/member.ts";
import { until } from "../../support/server.ts";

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

test("a replica gets all data after a write of its own client, also if it is killed at once", async () => {
  const [primary, replica] = await settled();
  await primary.must("SET", "kept", 1);
  await replica.must("CONFIG", "SET", "replica-read-only", "no");
  const copies = async () => (await primary.fields("stats")).get("sync_full");
  const before = await copies();
  // Reads between the primary's writes are no reason for a copy.
  for (let count = 0; count < 100; count++)
    await Promise.all([primary.must("INCR", "n"), replica.must(count % 2 ? "DBSIZE" : "ROLE")]);
  await settled();
  expect(await copies()).toBe(before);

  const client = await replica.running.connect();
  await client.pipeline([["FLUSHALL"], ["ROLE"]]);
  await expectEqualData();
  await replica.must("EVAL", "redis.call('FLUSHDB')", 0);
  await replica.kill();
  await replica.start();
  await expectEqualData();

  await replica.must("CONFIG", "SET", "replica-read-only", "no");
  await replica.must(
    "FUNCTION",
    "LOAD",
    "#!lua name=own\nredis.register_function('f', function() end)",
  );
  await expectEqualData();
  expect(await replica.must("FUNCTION", "LIST")).toEqual([]);
  await replica.must("FLUSHALL");
  await expectEqualData();
  expect(await cluster.callCluster("GET", "kept")).toBe("1");
});
