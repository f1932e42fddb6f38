import { afterAll, beforeAll, expect, test } from "bun:test";
import { DashboardCluster } from "../../../support/dashboard.ts";
import { until } from "../../../support/server.ts";

let site: DashboardCluster;
beforeAll(async () => {
  site = await DashboardCluster.start({ kinds: ["atoll", "atoll", "atoll"], primaries: 2 });
});
afterAll(() => site.stop());

test("a call reaches this node, the others, and all data", async () => {
  const client = site.client();
  expect(await client.call("session", null)).toMatchObject({ user: "default", mode: "cluster" });
  for (const { address, id } of site.cluster.members)
    expect(await client.run(address, "CLUSTER MYID")).toBe(`$40\r\n${id}\r\n`);
  expect(await client.run("*", "SET a 1", "SET b 2", "GET a")).toBe("+OK\r\n+OK\r\n$1\r\n1\r\n");
  const { nodes } = await client.call("site", null);
  expect(nodes.map(({ problem }) => problem)).toEqual([null, null, null]);
  expect(nodes.find(({ isSelf }) => isSelf)?.address).toBe(site.member(0).address);
});

test("the keys of a replica are read after READONLY, and only then", async () => {
  const [client, { address }] = [site.client(), site.member(2)];
  await client.run("*", "SET b 3");
  await until(async () => (await client.run(address, "READONLY", "GET b")).endsWith("\n3\r\n"));
  expect(await client.run(address, "GET b")).toStartWith("-MOVED");
});
