/** The page `/metrics` of a running server. */
/** The HTTP port: listening, health checks, access, and the format of the metrics. */
import { afterEach, expect, test } from "bun:test";
import { until } from "../../../support/server.ts";
import { TestAuthority } from "../../../support/tls.ts";
import { HttpNode } from "../support.ts";

afterEach(() => HttpNode.stopAll());

test("the page stays valid with hostile names, and a scrape counts as no command", async () => {
  const authority = new TestAuthority();
  const node = await HttpNode.start(
    ...authority.serverArguments,
    "--tls-replication",
    "yes",
  ).finally(() => authority.remove());
  await node.client.call("EVAL", String.raw`return {err = 'A"\\\255} b'}`, 0);
  await node.set("latency-tracking-info-percentiles", "50 50", "save", "900 5 60 99");
  const twins = [await node.server.connect(), await node.server.connect()];
  for (const twin of twins) {
    await twin.call("REPLCONF", "ip-address", "a\r\ncluster_b c:1\r\nmaster_link_status:down\r\n");
    twin.send("SYNC\r\n");
  }
  await until(async () => (await node.metrics())["redis_connected_slaves"] === 2, 20_000);
  const metrics = await node.metrics();
  expect(metrics['redis_errors_total{err="A\\"\\\\_}"}']).toBe(1);
  expect(metrics["atoll_ready"]).toBe(1);
  expect(metrics["atoll_save_points"]).toBe(2);
  const expiry = metrics['atoll_tls_certificate_expiry_timestamp_seconds{use="server"}'] ?? 0;
  const twoDays = 2 * 86_400;
  expect(expiry - twoDays).toBeWithin(performance.timeOrigin / 1000 - 1, Date.now() / 1000 + 1);
  expect(await node.metrics()).toHaveProperty(
    "redis_commands_processed_total",
    metrics["redis_commands_processed_total"],
  );
});

test("the keeper's state is a label, and its text is nowhere", async () => {
  const node = await HttpNode.start("--cluster-enabled", "yes");
  expect(await node.page()).not.toContain("keeper");
  await node.client.call("CLUSTER", "KEEPER", "waiting", "4711");
  await node.set("cluster-keeper-paused", "yes");
  const metrics = Object.entries(await node.metrics());
  expect(Object.fromEntries(metrics.filter(([name]) => name.includes("_keeper")))).toEqual({
    atoll_keeper_paused: 1,
    'atoll_keeper_state{state="forming"}': 0,
    'atoll_keeper_state{state="working"}': 0,
    'atoll_keeper_state{state="waiting"}': 1,
    'atoll_keeper_state{state="paused"}': 0,
    'atoll_keeper_state{state="healthy"}': 0,
    'atoll_keeper_state{state="absent"}': 0,
  });
});
