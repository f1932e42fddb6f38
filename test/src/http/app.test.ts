/** The HTTP port: listening, health checks, access, and the format of the metrics. */
import { afterEach, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { Hono } from "hono/tiny";
import { defaultUser } from "../../../src/acl/user.ts";
import { requireCommand } from "../../../src/http/access.ts";
import type { HttpEnv } from "../../../src/http/context.ts";
import type { Node } from "../../../src/node/node.ts";
import { freePort } from "../../support/ports.ts";
import { RespClient } from "../../support/resp-client.ts";
import { until } from "../../support/server.ts";
import { TestAuthority } from "../../support/tls.ts";
import { newConfiguration } from "../config/fake-environment.ts";
import { HttpNode } from "./support.ts";

afterEach(() => HttpNode.stopAll());

const basic = (login: string) => `Basic ${Buffer.from(login).toString("base64")}`;

test("the port is local by default, can be moved and closed, and is never shared", async () => {
  const node = await HttpNode.start();
  expect(await node.get("/healthz")).toBe("200 ok\n");
  expect(await node.get("/other")).toStartWith("404 ");
  await expect(RespClient.connect({ host: "127.0.0.2", port: node.httpPort })).rejects.toThrow();
  await expect(HttpNode.start("--http-port", String(node.httpPort))).rejects.toThrow(
    "ended at start",
  );
  expect(String(await node.client.call("CONFIG", "SET", "http-port", node.port))).toContain(
    "Unable to listen",
  );
  expect(await node.get("/healthz")).toBe("200 ok\n");
  node.httpPort = freePort();
  await node.set("http-port", node.httpPort);
  expect(await node.get("/healthz")).toBe("200 ok\n");
  await node.set("http-port", 0);
  await expect(node.get("/healthz")).rejects.toThrow();
});

test("unusual requests are answered or refused", async () => {
  const node = await HttpNode.start();
  for (const [request, status] of [
    ["GET /readyz HTTP/1.0", "200"],
    ["HEAD /metrics?a=b HTTP/1.1\r\nHost: a", "200"],
    ["GET /%ff% HTTP/1.1\r\nHost: a", "404"],
    ["POST /metrics HTTP/1.1\r\nHost: a\r\nContent-Length: 99999999", "413"],
  ]) {
    const raw = await RespClient.connect({ port: node.httpPort });
    raw.send(`${request}\r\n\r\n`);
    await until(() => raw.leftover !== "", 20_000);
    expect([request, raw.leftover.slice(9, 12)]).toEqual([request, status]);
    raw.close();
  }
});

test("during an endless script the node is alive and not ready", async () => {
  const node = await HttpNode.start("--busy-reply-threshold", "10");
  node.httpPort = freePort();
  await node.set("http-port", node.httpPort, "http-bind", "127.0.0.1 127.0.0.2");
  const other = await node.server.connect();
  const reply = node.client.call("EVAL", "while true do end", 0);
  await until(async () => String(await other.call("PING")).includes("BUSY"));
  // The server finds the probe and the flood behind it at the same time.
  await node.freeze();
  const probe = await RespClient.connect({ port: node.httpPort });
  probe.send("GET http://node/healthz HTTP/1.1\r\nHost: node\r\n\r\n");
  const unfinished: RespClient[] = [];
  for (let count = 0; count < 70; count++) {
    unfinished.push(await RespClient.connect({ host: "127.0.0.2", port: node.httpPort }));
    unfinished.at(-1)?.send("GET /");
  }
  node.server.process.kill("SIGCONT");
  await until(() => probe.closed);
  expect(probe.leftover).toStartWith("HTTP/1.1 200 ");
  expect(await node.get("/healthz?a=b")).toBe("200 ok\n");
  expect(await node.get("/readyz")).toBe("503 busy running a script\n");
  expect(await node.get("/metrics")).toStartWith("503 ");
  // More would take the descriptors that clients need for SCRIPT KILL.
  await until(() => unfinished.filter(({ closed }) => !closed).length <= 16);
  await other.must("SCRIPT", "KILL");
  expect(String(await reply)).toContain("killed");
  expect(await node.get("/readyz")).toBe("200 ok\n");
  for (const each of unfinished) each.close();
});

test("a flood of connections is closed, and the port stays open", async () => {
  const node = await HttpNode.start();
  const flood: RespClient[] = [];
  for (let count = 0; count < 600; count++) {
    await RespClient.connect({ port: node.httpPort }).then(
      (client) => flood.push(client),
      () => 0,
    );
  }
  await node.server.untilLogged(/HTTP connections: closing.*Serving/s);
  await expect(flood[0]?.next()).rejects.toThrow();
  for (const client of flood) client.close();
  expect((await fetch(`http://127.0.0.1:${node.httpPort}/healthz`)).status).toBe(200);
});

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

test("metrics need an ACL user who may run INFO, or the token; health checks need nothing", async () => {
  const node = await HttpNode.start();
  const status = async (authorization?: string) =>
    (await node.get("/metrics", authorization)).slice(0, 3);
  await node.client.must("ACL", "SETUSER", "watch", "on", ">pä:ss", "+info");
  await node.client.must("ACL", "SETUSER", "app", "on", ">pass", "+get");
  await node.client.must("ACL", "SETUSER", "gone", "off", ">pass", "+info");
  await node.set("requirepass", "secret");
  expect([await status(), await status("Basic !"), await status("Bearer secret")]).toEqual([
    "401",
    "401",
    "401",
  ]);
  const expected = {
    ":secret": "200",
    "watch:pä:ss": "200",
    "watch:secret": "401",
    "gone:pass": "401",
    "app:pass": "403",
  };
  for (const [login, code] of Object.entries(expected)) {
    expect([login, await status(basic(login))]).toEqual([login, code]);
  }
  expect(String(await node.client.must("ACL", "LOG", 2))).toMatch(/info,username,app.*auth.*gone/);
  await node.set("http-auth", "none");
  expect(await status()).toBe("200");
  await node.set("http-token", "t0ken");
  for (const wrong of [undefined, "Bearer ", "Bearer t0ke", basic(":secret")])
    expect(await status(wrong)).toBe("401");
  expect(await status("bearer t0ken")).toBe("200");
  expect([await node.get("/healthz"), await node.get("/readyz")]).toEqual(["200 ok\n", "200 ok\n"]);
});

test("protected mode refuses metrics to other hosts", async () => {
  const configuration = newConfiguration();
  const access = { defaultUser: defaultUser(""), dryRun: () => undefined };
  const node = { configuration, access, commands: { lookup: () => ({}) } };
  const app = new Hono<HttpEnv>().get(
    "/",
    requireCommand(node as unknown as Node, "info"),
    (context) => context.text(""),
  );
  const status = async (remoteIp: string) => (await app.request("/", {}, { remoteIp })).status;
  expect([await status("::1"), await status("192.0.2.1")]).toEqual([200, 403]);
  configuration.set(["protected-mode", "no"]);
  expect(await status("192.0.2.1")).toBe(200);
});

test("the page stays valid with hostile names, and a scrape counts as no command", async () => {
  const authority = new TestAuthority();
  const node = await HttpNode.start(
    ...authority.serverArguments,
    "--tls-replication",
    "yes",
  ).finally(() => authority.remove());
  await node.client.call("EVAL", String.raw`return {err = 'A"\\\255} b'}`, 0);
  await node.set("latency-tracking-info-percentiles", "50 50");
  const twins = [await node.server.connect(), await node.server.connect()];
  for (const twin of twins) {
    await twin.call("REPLCONF", "ip-address", "a\r\ncluster_b c:1\r\nmaster_link_status:down\r\n");
    twin.send("SYNC\r\n");
  }
  await until(async () => (await node.metrics())["redis_connected_slaves"] === 2, 20_000);
  const metrics = await node.metrics();
  expect(metrics['redis_errors_total{err="A\\"\\\\_}"}']).toBe(1);
  expect(metrics["atoll_ready"]).toBe(1);
  const expiry = metrics['atoll_tls_certificate_expiry_timestamp_seconds{use="server"}'] ?? 0;
  const twoDays = 2 * 86_400;
  expect(expiry - twoDays).toBeWithin(performance.timeOrigin / 1000 - 1, Date.now() / 1000 + 1);
  expect(await node.metrics()).toHaveProperty(
    "redis_commands_processed_total",
    metrics["redis_commands_processed_total"],
  );
});
