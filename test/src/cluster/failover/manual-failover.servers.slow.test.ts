/** CLUSTER FAILOVER between processes, one of which stands still at the worst moment. */
import { expect, test } from "bun:test";
import { RespClient } from "../../../support/clients/resp-client.ts";
import { TestCluster } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { elapse } from "../../../support/run/time.ts";
import { untilBlocked } from "../../../support/servers/barriers.ts";
import { until } from "../../../support/servers/server.ts";

test("a primary that wakes up after the failover's end redirects the write that has waited", async () => {
  const kinds = ["atoll", "atoll", "atoll"] as const;
  const cluster = await TestCluster.start({ kinds, nodeTimeoutMs: scaled(60_000) });
  const [primary, voter, replica] = cluster.members;
  try {
    await cluster.form(2);
    const client = await RespClient.connect({ port: primary.port });
    // The election waits for this vote.
    voter.pause();
    await replica.must("CLUSTER", "FAILOVER");
    // The primary logs its vote before it has saved and sent it.
    await until(async () =>
      (await replica.fields("cluster")).has("cluster_stats_messages_auth-ack_received"),
    );
    const reply = client.rawCall("SET", "b", "1");
    await untilBlocked(primary, 1);
    primary.pause();
    voter.resume();
    await until(() => replica.log.includes("Failover election won"));
    // Longer than any pause, but shorter than the node timeout.
    await elapse(10_500);
    primary.resume();
    expect(await reply).toBe(`-MOVED 3300 ${replica.address}\r\n`);
    client.close();
  } finally {
    await cluster.stop();
  }
}, 120_000);
