/** The actions outside of a cluster, over HTTP. */
import { afterEach, expect, test } from "bun:test";
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Action } from "../../../../../src/dashboard/protocol.ts";
import { type DashboardServer, startDashboard } from "../../../../support/dashboard/dashboard.ts";
import { outcomeOf, untilCensus } from "../../../../support/dashboard/jobs.ts";
import { until } from "../../../../support/servers/server.ts";

const started: DashboardServer[] = [];
afterEach(() => Promise.all(started.splice(0).map(({ server }) => server.stop())));

async function start(...args: string[]): Promise<DashboardServer> {
  started.push(await startDashboard({ args: ["--repl-diskless-sync-delay", "0", ...args] }));
  return started.at(-1)!;
}

const info = (node: DashboardServer) => node.client.run(node.address, "INFO replication");

function untilFollows(replica: DashboardServer, { server }: DashboardServer): Promise<void> {
  const linked = `master_port:${server.port}\r\nmaster_link_status:up`;
  return until(async () => (await info(replica)).includes(linked), 20_000);
}

async function startReplica(primary: DashboardServer, ...args: string[]): Promise<DashboardServer> {
  const replica = await start("--replicaof", "127.0.0.1", String(primary.server.port), ...args);
  if (args.includes("--requirepass")) await replica.client.logIn("default", "secret");
  await untilFollows(replica, primary);
  await until(async () => !/state=(?!online)\w+,/.test(await info(primary)), 20_000);
  return replica;
}

const failoverTo = ({ address }: DashboardServer, mode: "safe" | "force" = "safe"): Action => ({
  kind: "failover",
  replica: address,
  mode,
});

test("a replica takes over, and the others follow it; by force only from a dead primary", async () => {
  const first = await start();
  const second = await startReplica(first);
  const third = await startReplica(first);
  const { client } = third;
  await untilCensus(client);
  await expect(outcomeOf(client, failoverTo(second, "force"))).rejects.toThrow(
    "no force is needed",
  );
  expect(await outcomeOf(client, failoverTo(second))).toBe(
    `done: ${second.server.port} is the primary now. ${first.server.port} is its replica.`,
  );
  for (const replica of [first, third]) await untilFollows(replica, second);
  await untilCensus(client);
  await second.server.signal("SIGKILL");
  await untilCensus(client, 1);
  expect(await outcomeOf(client, failoverTo(third, "force"))).toStartWith(
    `done: ${third.server.port} is the primary now. Make ${second.server.port} its replica`,
  );
  await untilFollows(first, third);
});

test("a primary that cannot log in at its replica stays the primary, and accepts writes", async () => {
  const primary = await start("--requirepass", "secret");
  const client = await primary.client.logIn("default", "secret");
  const replica = await startReplica(primary, "--requirepass", "secret", "--masterauth", "secret");
  await untilCensus(client);
  expect(await outcomeOf(client, failoverTo(replica))).toMatch(
    /^failed: \d+ stays the primary.*masterauth/,
  );
  expect(await client.run(primary.address, "SET key value")).toBe("+OK\r\n");
});

test("a sentinel fails over; the servers that it manages do not", async () => {
  const primary = await start();
  const replica = await startReplica(primary);
  const config = `sentinel monitor shop 127.0.0.1 ${primary.server.port} 1\n`;
  const sentinel = await startDashboard({ config, args: ["--sentinel"] });
  started.push(sentinel);
  const hasListener = async () =>
    (await primary.client.run(primary.address, "PUBSUB NUMSUB __sentinel__:hello")).includes(":1");
  await until(hasListener, 20_000);
  await expect(outcomeOf(primary.client, failoverTo(replica))).rejects.toThrow(
    "409 Sentinels manage",
  );
  await expect(outcomeOf(sentinel.client, { kind: "rebalance" })).rejects.toThrow("400");
  const isReady = async () =>
    /master-link-status\r\n\$2\r\nok/.test(
      await sentinel.client.run(sentinel.address, "SENTINEL REPLICAS shop"),
    );
  await until(isReady, 20_000);
  expect(await outcomeOf(sentinel.client, { kind: "sentinel-failover", group: "shop" })).toBe(
    `done: ${replica.server.port} is now the primary of shop.`,
  );
});

test("a save ends when the file is there, or says that it has failed", async () => {
  const { server, client, address } = await start();
  const save: Action = { kind: "save", nodes: [address] };
  const file = join(server.directory, "dump.rdb");
  expect(await outcomeOf(client, save)).toBe(`done: ${server.port} has saved its data.`);
  expect(existsSync(file)).toBe(true);
  rmSync(file);
  mkdirSync(file);
  expect(await outcomeOf(client, save)).toStartWith(
    `failed: ${server.port} could not write its snapshot.`,
  );
  await expect(outcomeOf(client, { kind: "save", nodes: ["127.0.0.1:1"] })).rejects.toThrow(
    "409 This node is unknown",
  );
});
