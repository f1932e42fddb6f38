/** Tests a slot migration during a pause, and with a lagging replica. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import { type ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { untilCronRuns } from "../../../support/servers/barriers.ts";
import { until } from "../../../support/servers/server.ts";

const WAIT_MS = 30_000;
const slot = hashSlot("b");
let cluster: TestCluster;
let source: ClusterMember;
let target: ClusterMember;
let replica: ClusterMember;

beforeEach(async () => {
  const args = ["--appendonly", "yes", "--enable-debug-command", "yes"];
  cluster = await TestCluster.start({
    kinds: Array(3).fill("atoll"),
    args,
    nodeTimeoutMs: scaled(15_000),
  });
  await cluster.form(2, () => 1);
  [source, target, replica] = [cluster.member(0), cluster.member(1), cluster.member(2)];
  await source.must("MSET", ...Array.from({ length: 300 }, (_, at) => [`{b}${at}`, at]).flat());
});

afterEach(() => cluster.stop());

const keysOf = (member: ClusterMember) => member.must("CLUSTER", "COUNTKEYSINSLOT", slot);
const untilKeys = (member: ClusterMember, count: number) =>
  until(async () => (await keysOf(member)) === count, WAIT_MS);
const migrate = () =>
  source.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.id);
const pause = (member: ClusterMember) => member.must("CLIENT", "PAUSE", 600_000, "WRITE");

async function untilBothRan(): Promise<void> {
  for (const member of [source, target, source]) await untilCronRuns(member, 4);
}

test("a replica that has not got the deletions of a cancelled move deletes the keys when it takes over", async () => {
  await pause(source);
  await migrate();
  await untilKeys(replica, 300);
  // A paused replica does not execute the stream of its primary.
  await pause(replica);
  await source.must("CLUSTER", "CANCELSLOTMIGRATIONS");
  await untilKeys(target, 0);
  await untilCronRuns(target, 4);
  await source.kill();
  await source.start();
  expect(await keysOf(replica)).toBe(300);
  await replica.must("CLUSTER", "FAILOVER", "TAKEOVER");
  expect(await replica.must("DBSIZE")).toBe(0);
  await replica.must("CLIENT", "UNPAUSE");
  await untilKeys(replica, 0);
  await until(() => !replica.nodesConf.includes("copiedSlots"), WAIT_MS);
  expect(await keysOf(source)).toBe(300);
}, 90_000);

test.each(["source", "target"])(
  "slots do not move while the %s is paused",
  async (side) => {
    await pause(source);
    await migrate();
    await untilKeys(replica, 300);
    const paused = side === "source" ? source : target;
    if (paused === target) {
      await pause(target);
      await untilBothRan();
      await source.must("CLIENT", "UNPAUSE");
    }
    await untilBothRan();
    expect(await source.call("GET", "{b}1")).toBe("1");
    await paused.must("CLIENT", "UNPAUSE");
    await until(async () => (await target.call("GET", "{b}1")) === "1", WAIT_MS);
  },
  90_000,
);

test("a paused target gets no keys, and deletes none", async () => {
  await pause(target);
  await pause(source);
  await migrate();
  await untilBothRan();
  expect(await keysOf(target)).toBe(0);
  await target.must("CLIENT", "UNPAUSE");
  await untilKeys(replica, 300);
  await pause(target);
  await source.must("CLUSTER", "CANCELSLOTMIGRATIONS");
  await untilBothRan();
  expect(await keysOf(replica)).toBe(300);
  await target.must("CLIENT", "UNPAUSE");
  await untilKeys(replica, 0);
}, 90_000);
