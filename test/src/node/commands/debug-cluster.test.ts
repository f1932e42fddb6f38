/** Tests the DEBUG subcommands by which Redis's own tests disturb the cluster bus. */
import { afterEach, expect, test } from "bun:test";
import type { ReplyError } from "../../../support/clients/resp-client.ts";
import { TestCluster } from "../../../support/cluster/cluster.ts";
import { until } from "../../../support/servers/server.ts";

let cluster: TestCluster;

afterEach(() => cluster.stop());

test("DEBUG CLUSTERLINK KILL and DROP-CLUSTER-PACKET-FILTER disturb the cluster bus", async () => {
  const kinds = ["atoll", "atoll"] as const;
  cluster = await TestCluster.start({ kinds, args: ["--enable-debug-command", "yes"] });
  await cluster.form(2);
  const first = cluster.member(0);
  const second = cluster.member(1);
  const links = async (): Promise<string[]> =>
    ((await first.must("CLUSTER", "LINKS")) as string[][]).map((link) => link[1] as string);
  await until(
    async () => (await links()).length === 2,
    5000,
    () => "two links",
  );

  // No tick runs inside the transaction.
  await first.must("MULTI");
  await first.must("DEBUG", "CLUSTERLINK", "KILL", "TO", second.id);
  await first.must("CLUSTER", "LINKS");
  const [killed, left] = (await first.must("EXEC")) as [string, string[][]];
  expect([killed, left.map((link) => link[1])]).toEqual(["OK", ["from"]]);
  await until(
    async () => (await links()).length === 2,
    5000,
    () => "a new link",
  );
  const unknown = await first.call("DEBUG", "CLUSTERLINK", "KILL", "ALL", "nobody");
  expect((unknown as ReplyError).message).toBe("ERR Unknown node nobody");

  // 4: PUBLISH.
  await second.must("DEBUG", "DROP-CLUSTER-PACKET-FILTER", 4);
  const subscriber = await second.running.connect();
  await subscriber.must("SUBSCRIBE", "news");
  await first.must("PUBLISH", "news", "dropped");
  const received = async (): Promise<string | undefined> =>
    (await second.fields("cluster")).get("cluster_stats_messages_publish_received");
  await until(
    async () => (await received()) === "1",
    5000,
    () => "the message",
  );
  await second.must("DEBUG", "DROP-CLUSTER-PACKET-FILTER", -1);
  await first.must("PUBLISH", "news", "kept");
  expect(await subscriber.next()).toEqual(["message", "news", "kept"]);
  subscriber.close();
});
