/** Tests how plain clients are routed while a real cluster changes. The tests build on each other. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import type { RespClient } from "../../support/clients/resp-client.ts";
import { PlainCluster, sendAndEnd } from "../../support/plain/plain.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { freePort } from "../../support/run/ports.ts";
import { untilBlocked } from "../../support/servers/barriers.ts";
import { until } from "../../support/servers/server.ts";

let plain: PlainCluster;
const first = 0;
const second = 1;
const empty = 2;

beforeAll(async () => {
  const args = ["--cluster-databases", "4", "--appendonly", "yes", "--enable-debug-command", "yes"];
  plain = await PlainCluster.start({
    shards: 1,
    replicas: 1,
    empty: 1,
    args,
    nodeTimeoutMs: scaled(15_000),
  });
}, 120_000);
afterAll(() => plain.stop());

/** Opens a client that has had a reply, and then waits for keys of two slots. */
async function blockedAt(index: number): Promise<RespClient> {
  const client = await plain.connect(index);
  await client.must("PING");
  client.send("BLPOP a:list b:list 0\r\nSET late 1\r\n");
  return client;
}

async function expectSilentEnd(clients: readonly RespClient[]): Promise<void> {
  for (const client of clients) {
    await client.untilClosed(20_000);
    expect(client.leftover).toBe("");
  }
}

test("every node is a single server, whose writes across slots reach replicas and files", async () => {
  for (const index of [first, second, empty]) {
    const client = await plain.connect(index);
    expect(String(await client.call("CLUSTER", "INFO"))).toContain("cluster support disabled");
    const info = String(await client.call("INFO"));
    expect(info).toMatch(
      /redis_mode:standalone.*role:master\r\nconnected_slaves:1\r\nmaster_failover/s,
    );
    expect(info).toContain(`tcp_port:${plain.plainPort(index)}\r\n`);
    const writes = `MSET a 1 b 2\r\nRENAME a c${index}\r\nSWAPDB 0 ${index}\r\nPING\r\n`;
    expect(await sendAndEnd(plain.plainPort(index), writes)).toBe(
      `${"+OK\r\n".repeat(3)}+PONG\r\n`,
    );
  }
  const primary = plain.member(first);
  const replica = plain.member(second);
  const digest = await primary.must("DEBUG", "DIGEST");
  await until(async () => (await replica.must("DEBUG", "DIGEST")) === digest);
  // Redis would refuse SWAPDB 0 0, which changes nothing.
  expect(String(await replica.must("INFO", "commandstats"))).toContain("swapdb:calls=2,");
  await primary.must("DEBUG", "LOADAOF");
  expect(await primary.must("DEBUG", "DIGEST")).toBe(digest);
  expect(String(await primary.call("MGET", "a", "b"))).toContain("CROSSSLOT");
});

test("tunnelled clients count for maxclients, and INFO and the metrics show them", async () => {
  const replica = plain.member(second);
  const httpPort = freePort();
  await replica.must("CONFIG", "SET", "http-port", httpPort);
  const metrics = await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text();
  expect(metrics).toContain('atoll_plain_way{way="tunnel"} 1\n');
  expect(metrics).toContain("atoll_plain_clients_tunnel 1\n");
  expect(metrics).toContain("# TYPE atoll_plain_wait_timeouts_total counter\n");
  const counts = await replica.fields("clients");
  const count = Number(counts.get("connected_clients")) + Number(counts.get("cluster_connections"));
  await replica.must("CONFIG", "SET", "maxclients", count + 1);
  expect(String(await (await plain.connect(second)).call("PING"))).toContain("max number of");
  await replica.must("CONFIG", "SET", "maxclients", 1000);
});

test("a node's password is not lost on the way to a primary that has none", async () => {
  const replica = plain.member(second);
  await replica.must("CONFIG", "SET", "requirepass", "secret");
  const reply = String(await (await plain.connect(second)).call("GET", "b"));
  await replica.must("CONFIG", "SET", "requirepass", "");
  expect(reply).toContain("DENIED this node requires a password, but its primary has none");
});

test("a manual failover closes the clients without an error, and new ones are served", async () => {
  const clients = await Promise.all([first, second, empty].map(blockedAt));
  await untilBlocked(plain.member(first), 3);
  await plain.member(second).must("CLUSTER", "FAILOVER");
  await expectSilentEnd(clients);
  await plain.cluster.untilOk();
  for (const index of [first, second, empty]) {
    await plain.untilStrategy(index, index === second ? "direct" : "tunnel");
    expect(await (await plain.connect(index)).call("MGET", "late", "none")).toEqual([null, null]);
  }
});

test("an open slot ends the strategy, also at a node that does not know of it", async () => {
  const primary = plain.member(second);
  const target = plain.member(empty);
  const clients = await Promise.all([first, second].map(blockedAt));
  await untilBlocked(primary, 2);
  await primary.must("CLUSTER", "SETSLOT", 5, "MIGRATING", target.id);
  await expectSilentEnd(clients);
  await plain.untilStrategy(second, "spread");
  await until(() => plain.member(first).log.includes("Lost the tunnel"));
  await plain.connect(first);
  await plain.untilStrategy(first, "spread");
  await primary.must("CLUSTER", "SETSLOT", 5, "STABLE");
  await plain.untilStrategy(second, "direct");
});

test("an atomic migration ends the strategy before it takes its first write", async () => {
  const primary = plain.member(second);
  const target = plain.member(empty);
  const client = await blockedAt(second);
  await untilBlocked(primary, 1);
  // The target does not answer, so the slot stays.
  target.pause();
  await primary.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 5, 5, "NODE", target.id);
  await expectSilentEnd([client]);
  target.resume();
  for (const index of [first, second, empty]) await plain.untilStrategy(index, "spread");
  // The handover pauses writes, and a paused write of a client that half-closes is dropped.
  await until(() => primary.log.includes("succeeded; writes were paused"), 20_000);
  await plain.cluster.untilAgreed();
});

test("a client that half-closes gets its replies from several shards, too", async () => {
  for (const index of [first, second, empty]) {
    const port = plain.plainPort(index);
    expect(await sendAndEnd(port, "SET a 1\r\nGET a\r\n")).toBe("+OK\r\n$1\r\n1\r\n");
    // It is closed although it blocks.
    expect(await sendAndEnd(port, "GET a\r\nBLPOP none 0\r\n")).toBe("$1\r\n1\r\n");
    const info = await sendAndEnd(port, "INFO\r\n");
    expect(info).toMatch(/redis_mode:standalone.*role:master\r\nconnected_slaves:0/s);
  }
});
