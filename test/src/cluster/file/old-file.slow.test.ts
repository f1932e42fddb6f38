/**
 * A node returns with a nodes.conf from long ago, before the others notice that it was away. It must get its latest role
 * and slots again, and lose nothing.
 */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import { type ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { until } from "../../../support/servers/server.ts";

const nodeTimeoutMs = scaled(5000);
const key = "{b}key";
let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({
    kinds: Array(5).fill("atoll"),
    nodeTimeoutMs,
    args: ["--appendonly", "yes"],
  });
  await cluster.form(3);
});
afterAll(() => cluster.stop());

const fileOf = ({ directory }: ClusterMember): string => join(directory, "nodes.conf");

async function restartWith(node: ClusterMember, file: Uint8Array): Promise<void> {
  await node.kill();
  writeFileSync(fileOf(node), file);
  await node.start();
}

async function expectKept(value: string): Promise<void> {
  await cluster.untilOk();
  expect(await cluster.callCluster("GET", key)).toBe(value);
}

test("a primary returns with a file from when it was a replica", async () => {
  const first = cluster.member(0);
  const second = cluster.member(3);
  const file = readFileSync(fileOf(second));
  await second.must("CLUSTER", "FAILOVER");
  await until(async () => (await second.fields("replication")).get("role") === "master", 10_000);
  await cluster.untilOk();
  await second.must("SET", key, "1");
  expect(await second.must("WAIT", 1, 0)).toBe(1);
  await restartWith(second, file);
  await expectKept("1");
  expect([first, second].filter((node) => node.isRunning)).toHaveLength(2);
});

test("a primary returns with a file from before it got a slot", async () => {
  const target = cluster.member(1);
  const other = cluster.member(2);
  const file = readFileSync(fileOf(target));
  const slot = hashSlot(key);
  const owner = cluster.members.find(({ id }) => id !== target.id && id !== other.id);
  expect(owner).toBeDefined();
  const nodes = await other.clusterNodes();
  const source = cluster.members.find(
    ({ id }) =>
      nodes
        .find((node) => node.id === id)
        ?.slots.some(({ first, last }) => first <= slot && slot <= last) === true,
  )!;
  await source.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.id);
  await until(async () => (await target.call("SET", key, "2")) === "OK", 10_000);
  expect(await target.must("WAIT", 1, 0)).toBe(1);
  await cluster.untilOk();
  await restartWith(target, file);
  await expectKept("2");
});
