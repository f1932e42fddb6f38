/** `create`, `add-node` and `del-node`, with no other program than Atoll. */
import { expect, test } from "bun:test";
import { runAtollClient } from "../../../../support/clients.ts";
import { TestCluster } from "../../../../support/cluster/cluster.ts";
import { until } from "../../../../support/server.ts";

test("a cluster is created, gains a replica, and loses it", async () => {
  const cluster = await TestCluster.start({ kinds: Array(4).fill("atoll") });
  try {
    const [first, second, third, added] = [0, 1, 2, 3].map((index) => cluster.member(index));
    const manage = async (...args) => {
      const { code, output } = await runAtollClient(["--cluster", ...args, "--cluster-yes"]);
      expect(code, output).toBe(0);
    };
    await manage("create", first.address, second.address, third.address);
    expect(await third.must("CLUSTER", "INFO")).toContain("cluster_slots_assigned:16384");
    await manage(
      "add-node",
      added.address,
      first.address,
      "--cluster-slave",
      "--cluster-master-id",
      second.id,
    );
    // A replica refuses CLUSTER NODES while it loads.
    await cluster.untilInSync();
    expect(await added.must("CLUSTER", "NODES")).toContain(`myself,slave ${second.id}`);
    await manage("del-node", first.address, added.id);
    for (const member of [first, second, third]) {
      expect(await member.must("CLUSTER", "NODES")).not.toContain(added.id);
    }
  } finally {
    await cluster.stop();
  }
});

test("a node that is loading its data is removed and reset", async () => {
  const args = ["--enable-debug-command", "yes", "--key-load-delay", "10000"];
  args.push("--loading-process-events-interval-bytes", "1024");
  const cluster = await TestCluster.start({
    kinds: ["atoll", "atoll"],
    args,
    nodeTimeoutMs: 15_000,
  });
  try {
    const [primary, leaving] = cluster.members;
    await cluster.form(1, () => null);
    await primary.must("DEBUG", "POPULATE", 10_000);
    await leaving.must("CLUSTER", "REPLICATE", primary.id);
    const info = async () => String(await leaving.must("INFO", "everything"));
    await until(async () => (await info()).includes("\nloading:1"));
    const removal = runAtollClient(["--cluster", "del-node", primary.address, leaving.id]);
    await until(async () => (await info()).includes("errorstat_LOADING"));
    await leaving.must("CONFIG", "SET", "key-load-delay", 0);
    const { code, output } = await removal;
    expect(output).toContain(`Waiting for ${leaving.address}`);
    expect(code, output).toBe(0);
    for (const member of cluster.members) expect(await member.clusterNodes()).toHaveLength(1);
  } finally {
    await cluster.stop();
  }
});
