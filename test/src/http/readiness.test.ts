/** When `/readyz` says that a node is ready. */
/** The HTTP port: listening, health checks, access, and the format of the metrics. */
import { afterEach, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { HttpNode } from "./support.ts";

afterEach(() => HttpNode.stopAll());

test("a replica is ready only when it has loaded its data and follows its primary", async () => {
  const primary = await HttpNode.start("--repl-diskless-sync-delay", "0");
  const replica = await HttpNode.start(
    "--replicaof",
    "127.0.0.1",
    "1",
    "--key-load-delay",
    "50000",
    "--loading-process-events-interval-bytes",
    "1024",
  );
  await replica.untilReadiness("503 not in sync with the primary\n");
  await primary.client.pipeline(
    Array.from({ length: 2000 }, (_, key) => ["SET", key, randomBytes(1024)]),
  );
  await replica.client.must("REPLICAOF", "127.0.0.1", primary.port);
  await replica.untilReadiness("503 loading the data set\n");
  expect(await replica.get("/healthz")).toBe("200 ok\n");
  expect(await replica.metrics()).toMatchObject({ redis_loading_dump_file: 1, atoll_ready: 0 });
  await replica.set("key-load-delay", 0);
  await replica.untilReadiness("200 ok\n");
  // The primary waits for a replica that lags.
  await primary.set("shutdown-timeout", 60);
  await primary.client.pipeline([
    ["SET", "first", 1],
    ["WAIT", 1, 0],
  ]);
  await replica.freeze();
  primary.client.send("SET last 1\r\nSHUTDOWN\r\n");
  await primary.untilReadiness("503 shutting down\n");
});

test("a cluster node is ready while the cluster is ok", async () => {
  const node = await HttpNode.start("--cluster-enabled", "yes");
  await node.untilReadiness("503 the cluster is down\n");
  await node.client.must("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  await node.untilReadiness("200 ok\n");
  expect(await node.metrics()).toMatchObject({ redis_cluster_state: 1, atoll_ready: 1 });
});
