/** `create`, `add-node` and `del-node`, with no other program than Atoll. */
import { expect, test } from "bun:test";
import { runAtollClient } from "../../../../support/clients/clients.ts";
import { TestCluster } from "../../../../support/cluster/cluster.ts";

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
    expect(await added.must("CLUSTER", "NODES")).toContain(`myself,slave ${second.id}`);
    await manage("del-node", first.address, added.id);
    for (const member of [first, second, third]) {
      expect(await member.must("CLUSTER", "NODES")).not.toContain(added.id);
    }
  } finally {
    await cluster.stop();
  }
});
