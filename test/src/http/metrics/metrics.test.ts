/** The page `/metrics` of a running server. */
/** The HTTP port: listening, health checks, access, and the format of the metrics. */
import { afterEach, expect, test } from "bun:test";
import { SecretFiles } from "../../../support/cluster/secrets.ts";
import { until } from "../../../support/servers/server.ts";
import { TestAuthority } from "../../../support/servers/tls.ts";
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

test("the node of a box has the keeper's state as a label, and the figures of its closed bus", async () => {
  const files = new SecretFiles();
  try {
    const closed = files.argumentsFor("site", crypto.randomUUID());
    const node = await HttpNode.start("--cluster-enabled", "yes", ...closed);
    const named = async (pattern: RegExp) =>
      Object.fromEntries(
        Object.entries(await node.metrics()).filter(([name]) => pattern.test(name)),
      );
    expect(await named(/_keeper|_bus_/)).toEqual({
      atoll_bus_secrets: 1,
      atoll_bus_secret_file_status: 1,
      atoll_bus_links_sealed: 0,
      atoll_bus_links_open: 0,
      atoll_bus_links_refused_total: 0,
    });
    expect(await node.page()).toContain("# TYPE atoll_bus_links_refused_total counter");
    // A text that is a number would pass for the value of a metric.
    await node.client.call("CLUSTER", "KEEPER", "waiting", "4711");
    await node.set("cluster-keeper-paused", "yes");
    expect(await named(/^\w+_keeper/)).toEqual({
      atoll_keeper_paused: 1,
      'atoll_keeper_state{state="forming"}': 0,
      'atoll_keeper_state{state="working"}': 0,
      'atoll_keeper_state{state="waiting"}': 1,
      'atoll_keeper_state{state="paused"}': 0,
      'atoll_keeper_state{state="healthy"}': 0,
      'atoll_keeper_state{state="idle"}': 0,
      'atoll_keeper_state{state="absent"}': 0,
    });
  } finally {
    files.remove();
  }
});
