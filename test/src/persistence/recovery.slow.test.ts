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
