/** `del-node` and a replica that loads its data. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import { runAtollClient } from "../../../../support/clients/clients.ts";
import { type ClusterMember, TestCluster } from "../../../../support/cluster/cluster.ts";
import { scaled } from "../../../../support/run/machine-speed.ts";
import { until } from "../../../../support/servers/server.ts";

let cluster: TestCluster;
let primary: ClusterMember;
let leaving: ClusterMember;

const untilInfo = (text: string) =>
  until(async () => String(await leaving.must("INFO", "everything")).includes(text));
const remove = ({ id } = leaving) => runAtollClient(["--cluster", "del-node", primary.address, id]);

beforeEach(async () => {
  const args = ["--enable-debug-command", "yes", "--key-load-delay", "10000"];
  args.push("--loading-process-events-interval-bytes", "1024");
  cluster = await TestCluster.start({
    kinds: ["atoll", "atoll"],
    args,
    nodeTimeoutMs: scaled(3000),
  });
  [primary, leaving] = cluster.members;
  await cluster.form(1, () => null);
  await primary.must("DEBUG", "POPULATE", 30_000);
  await leaving.must("CLUSTER", "REPLICATE", primary.id);
  await untilInfo("\nloading:1");
});
afterEach(() => cluster.stop());

test("it is removed and reset when the load ends", async () => {
  const removal = remove();
  await untilInfo("errorstat_LOADING");
  await leaving.must("CONFIG", "SET", "key-load-delay", 0);
  const { code, output } = await removal;
  expect(output).toContain(`Waiting for ${leaving.address}`);
  expect(code, output).toBe(0);
  for (const member of cluster.members) expect(await member.clusterNodes()).toHaveLength(1);
});

test("it and its primary stay if the load takes too long, also while it counts as failed", async () => {
  await until(async () => String((await primary.viewOf(leaving))?.flags).includes("slave"));
  // The primary ignores all pongs, so its suspicion stays.
  await primary.must("DEBUG", "DROP-CLUSTER-PACKET-FILTER", 1);
  leaving.pause();
  await until(async () => String((await primary.viewOf(leaving))?.flags).includes("fail"));
  leaving.resume();
  await primary.must("CLUSTER", "DELSLOTSRANGE", 0, 16383);
  for (const { code, output } of await Promise.all([remove(), remove(primary)])) {
    expect(output).toContain(`${leaving.address} is still loading its data`);
    expect(code).toBe(1);
  }
  expect(await primary.clusterNodes()).toHaveLength(2);
}, 180_000);
