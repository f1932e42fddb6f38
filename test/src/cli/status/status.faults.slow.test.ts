/** `atoll status` while replicas, Sentinel, a cluster and a site lose their members. */
import { afterEach, beforeAll, expect, test } from "bun:test";
import { TestCluster, useExecutable } from "../../../support/cluster/cluster.ts";
import { startRelay } from "../../../support/faults/relay.ts";
import { untilReported } from "../../../support/health/operator.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { freePort, freePorts } from "../../../support/run/ports.ts";
import { startServer, type TestServer } from "../../../support/servers/server.ts";
import { TestSite } from "../../../support/site/site.ts";
import { SECRET_FILE } from "../../../support/site/site-box.ts";
import { askStatus, runStatus, untilStatus, untilTool } from "../../../support/tools/status.ts";

const servers: TestServer[] = [];
const soon = ["--timeout", `${scaled(500)}ms`];
const addressOf = ({ port }) => `127.0.0.1:${port}`;

beforeAll(useExecutable);
afterEach(() =>
  Promise.all(
    servers.splice(0).map((server) => server.signal("SIGKILL").then(() => server.stop())),
  ),
);

async function start(config: string, ...args: string[]): Promise<TestServer> {
  const server = await startServer({ config, args });
  servers.push(server);
  return server;
}

async function startPair(): Promise<TestServer[]> {
  const common = "requirepass pw\nmasterauth pw\nrepl-diskless-sync-delay 0\n";
  const primary = await start(common);
  const replica = await start(`${common}replicaof 127.0.0.1 ${primary.port}\n`);
  expect((await untilSays(replica, /^0 healthy$/)).deployment).toBe("replication");
  return [primary, replica];
}

const untilSays = (server, outline: RegExp, ...more: string[]) =>
  untilStatus(outline, [addressOf(server), "-a", "pw", ...soon, ...more]);

test("a primary with a replica", async () => {
  const [primary, replica] = await startPair();
  primary.process.kill("SIGSTOP");
  await untilSays(replica, /^1 down silent-primary$/);
  const client = await replica.connect();
  await client.must("AUTH", "pw");
  await client.must("CLIENT", "KILL", "TYPE", "master");
  client.close();
  await untilSays(replica, /^1 down lost-stuck$/);
  primary.process.kill("SIGCONT");
  await untilSays(replica, /^0 healthy$/);
  replica.process.kill("SIGSTOP");
  await untilSays(primary, /^1 at-risk silent no-replica$/);
  await replica.signal("SIGKILL");
  await untilSays(primary, /^0 at-risk no-replica$/);
  await untilSays(primary, /^1 at-risk no-replica$/, "--strict");
});

test("a replica that is cut off is not in sync, whichever end is asked, but an idle one is", async () => {
  const common = "requirepass pw\nmasterauth pw\nrepl-diskless-sync-delay 0\n";
  const primary = await start(`${common}repl-ping-replica-period 1\n`);
  const client = await primary.connect();
  await client.must("AUTH", "pw");
  using relay = await startRelay(primary.port);
  const cut = await start(`${common}replicaof 127.0.0.1 ${relay.port}\n`);
  const idle = await start(`${common}replicaof 127.0.0.1 ${primary.port}\n`);
  await untilTool(async () => (await client.must("WAIT", 2, 100)) === 2, 30_000);
  await untilSays(cut, /^0 healthy$/);
  await client.must("CONFIG", "SET", "repl-ping-replica-period", 3600);
  relay.stall();
  await client.must("SET", "lost", "1");
  client.close();
  for (const asked of [primary, cut, idle]) {
    const { nodes } = await untilSays(asked, /^0 at-risk link-silent$/);
    const linkOf = (server) => nodes.find(({ address }) => address === addressOf(server)).link;
    expect([linkOf(cut), linkOf(idle)]).toEqual(["down", "up"]);
  }
  const { output } = await runStatus(addressOf(primary), "-a", "pw");
  expect(output).toMatch(new RegExp(`^${addressOf(cut)} .*not in sync`, "m"));
});

test("Sentinel", async () => {
  const [primary, replica] = await startPair();
  const config =
    `requirepass watch\nsentinel monitor m 127.0.0.1 ${primary.port} 2\nsentinel auth-pass m pw\n` +
    `sentinel down-after-milliseconds m ${scaled(2000)}\nsentinel failover-timeout m ${scaled(4000)}\n`;
  const [first, ...others] = await Promise.all([1, 2, 3].map(() => start(config, "--sentinel")));
  const login = ["--sentinel-password", "watch"];
  await untilSays(first, /^0 healthy$/, ...login);
  expect((await untilSays(replica, /^0 healthy$/, ...login)).deployment).toBe("sentinel");
  await untilSays(replica, /^0 at-risk unchecked$/);
  const client = await primary.connect();
  await client.call("AUTH", "pw");
  await client.call("CONFIG", "SET", "min-replicas-to-write", "2");
  await untilSays(first, /^1 down too-few-replicas$/, ...login);
  client.close();
  primary.process.kill("SIGSTOP");
  await untilSays(first, /^1 at-risk no-replica .*failed/, ...login);
  await Promise.all(others.map((each) => each.signal("SIGKILL")));
  await untilSays(first, /^1 at-risk no-quorum/, ...login);
  await replica.signal("SIGKILL");
  expect((await untilSays(first, /^1 down primary-down/, ...login)).recoverable).toBe(false);
});

test("a cluster by hand", async () => {
  await using stack = new AsyncDisposableStack();
  const plain = { port: freePort() };
  const options = {
    kinds: Array(6).fill("atoll"),
    ownArgs: { 4: ["--cluster-plain-port", `${plain.port}`] },
  };
  const cluster = stack.adopt(await TestCluster.start(options), (each) => each.stop());
  await cluster.form(3);
  const [first, second, third, heir, asked] = cluster.members;
  expect((await untilSays(plain, /^0 healthy$/)).nodes).toHaveLength(6);
  await third.must("CONFIG", "SET", "maxmemory", "1");
  expect((await untilSays(asked, /^1 down memory-full$/)).recoverable).toBe(false);
  await third.must("CONFIG", "SET", "maxmemory", "0");
  first.pause();
  await untilSays(asked, /^1 at-risk failed no-replica$/);
  expect(await heir.call("SET", "b", "1")).toBe("OK");
  first.resume();
  await untilSays(first, /^0 healthy$/);
  await Promise.all([second.kill(), third.kill()]);
  await untilTool(async () => (await untilSays(heir, /^1 down no-majority/)).recoverable, 30_000);
  expect(String(await heir.call("SET", "b", "1"))).toContain("CLUSTERDOWN");
});

test("a site, by each of its ports and by its directory", async () => {
  // A box reserves a plain port for each node that it may run.
  const plainPort = freePorts(20);
  const sentinelPort = freePorts(2);
  const args = [
    "--shards",
    "1",
    "--plain-port",
    `${plainPort}`,
    "--sentinel-port",
    `${sentinelPort}`,
  ];
  await using site = await TestSite.create({ args, waitMs: 40_000 });
  await site.found();
  const [second, third, box] = site.boxes;
  const at = (port: number) => [`${box.host}:${port}`, "-a", box.password, ...soon];
  const directory = ["--dir", box.directory];
  const withTls = [`${box.host}:${site.port}`, "--secret-file", `${box.setup.home}/${SECRET_FILE}`];
  for (const words of [at(site.port), withTls, at(plainPort), at(sentinelPort), directory])
    expect((await untilStatus(/^0 healthy$/, words)).deployment).toBe("site");
  const tunnel = { password: box.password, isTunnel: true };
  await untilReported({ address: `${box.host}:${site.port}` }, /^healthy out-of-reach$/, tunnel);
  await untilReported({ address: `${box.host}:${sentinelPort}` }, /^at-risk out-of-reach$/, tunnel);
  await second.kill();
  await untilStatus(/^1 at-risk site-at-risk lost-nodes$/, at(site.port));
  await third.kill();
  for (const words of [at(site.port), directory]) await untilStatus(/^1 down site-down$/, words);
  for (const port of [plainPort, sentinelPort]) await untilStatus(/^1 down/, at(port));
  await box.kill();
  expect(await askStatus(...directory)).toMatchObject({
    outline: "1 down no-verdict",
    recoverable: false,
  });
});
