/** The dashboard's server in clusters, beside a primary, and on a sentinel. */
import { afterAll, afterEach, expect, test } from "bun:test";
import { TestCluster } from "../../../support/cluster/cluster.ts";
import {
  DashboardClient,
  DashboardCluster,
  dashboardArgs,
  startDashboard,
} from "../../../support/dashboard/dashboard.ts";
import { untilCensus } from "../../../support/dashboard/jobs.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { testWithLater } from "../../../support/servers/later-servers.ts";
import { startServer, until } from "../../../support/servers/server.ts";
import { TestAuthority } from "../../../support/servers/tls.ts";

const authority = new TestAuthority();
const running: { stop(): Promise<unknown> }[] = [];
afterEach(() => Promise.all(running.splice(0).map((it) => it.stop())));
afterAll(() => authority.remove());

const problemsOf = async (client: DashboardClient) =>
  (await client.call("site", null)).nodes.map(({ address, problem }) => [address, problem]);

testWithLater(
  ["redis8", "valkey9"],
  "a user reaches each kind of node, all data, and a replica's keys",
  async () => {
    const fleet = await DashboardCluster.start({
      kinds: ["atoll", "redis8", "valkey9", "redis"],
      args: ["--slowlog-log-slower-than", "0"],
    });
    running.push(fleet);
    await fleet.stopLoad();
    await fleet.onAll("ACL", "SETUSER", "ann", "on", ">her-word", "+@all", "~*");
    const client = await fleet.client().logIn("ann", "her-word");
    for (const member of fleet.cluster.members) {
      const { address, id } = member;
      expect(await client.run(address, "CLUSTER MYID")).toBe(`$40\r\n${id}\r\n`);
      expect(await client.run(address, "CLIENT INFO")).toMatch(/name=atoll-dashboard .* user=ann /);
      expect(await client.run(address, "SLOWLOG GET 128")).not.toMatch(/\nher-word/);
    }
    expect(await client.run("*", "SET a 1", "SET b 2", "GET a")).toBe("+OK\r\n+OK\r\n$1\r\n1\r\n");
    const replica = fleet.member(3);
    const read = () => client.run(replica.address, "READONLY", "GET b");
    await until(async () => (await read()) === "+OK\r\n$1\r\n2\r\n");
    expect(await client.run(replica.address, "GET b")).toStartWith("-MOVED");

    replica.pause();
    expect(await read()).toBe("silent: The node does not answer.");
    replica.resume();
    await until(async () => (await read()).endsWith("2\r\n"));
    await replica.kill();
    await until(async () => (await read()).includes("Connection refused"));
  },
);

test("in a cluster it connects as the nodes do: with TLS, and not to the addresses for clients", async () => {
  const httpPort = freePorts(1);
  const cluster = await TestCluster.start({
    kinds: ["atoll", "atoll"],
    places: Array(2).fill({ host: "127.0.0.1", tls: authority.clientOptions }),
    args: [
      ...authority.serverArguments,
      ...["--tls-cluster", "yes", "--tls-replication", "yes"],
      ...["--cluster-announce-client-tls-port", String(freePorts(1))],
    ],
    ownArgs: [dashboardArgs(httpPort)],
  });
  running.push(cluster);
  await cluster.form(2);
  const client = new DashboardClient(httpPort);
  await untilCensus(client);
  expect(await problemsOf(client)).toEqual(cluster.members.map(({ address }) => [address, null]));
  expect(await client.run(cluster.member(1).address, "PING")).toBe("+PONG\r\n");
});

test("a replica reaches its primary with TLS", async () => {
  const port = freePorts(2);
  const args = [...authority.serverArguments, "--tls-replication", "yes", "--save", ""];
  const at = (each: number) => ({
    port: each,
    address: { port: each, tls: authority.clientOptions },
  });
  running.push(await startServer({ ...at(port), args }));
  const replicaOf = ["--replicaof", "127.0.0.1", String(port)];
  const { server, client } = await startDashboard({
    ...at(port + 1),
    args: [...args, ...replicaOf],
  });
  running.push(server);
  await untilCensus(client);
  expect(await problemsOf(client)).toEqual([port, port + 1].map((it) => [`127.0.0.1:${it}`, null]));
});

test("a sentinel serves it, and has no data", async () => {
  const config = "requirepass secret\n";
  const { server, client, address } = await startDashboard({ config, args: ["--sentinel"] });
  running.push(server);
  expect(await (await fetch(client.origin)).text()).toContain("<title>Atoll");
  await client.logIn("default", "secret");
  expect(await client.call("session", null)).toMatchObject({ mode: "sentinel" });
  expect(await client.run(address, "SENTINEL MASTERS")).toBe("*0\r\n");
  expect(await client.run("*", "PING")).toBe("refused: A sentinel has no data.");
  expect(await client.call("may", [["GET", "a"], ["INFO"]])).toEqual([false, true]);
});

test("an address that a hello has named gets no password that the sentinel would not send itself", async () => {
  const users = "user ann on >her-word +@all ~* &*\n";
  const primary = await startServer({ config: users });
  const forged = await startServer({ config: users });
  const config = `requirepass secret\n${users}sentinel monitor m 127.0.0.1 ${primary.port} 2\n`;
  const { server, client } = await startDashboard({ config, args: ["--sentinel"] });
  const other = await startServer({ config: `requirepass secret\n${users}`, args: ["--sentinel"] });
  running.push(primary, forged, server, other);
  const publisher = await primary.connect();
  const hello = `127.0.0.1,${other.port},${"a".repeat(40)},5,m,127.0.0.1,${forged.port},5`;
  await until(async () => {
    await publisher.must("PUBLISH", "__sentinel__:hello", hello);
    return server.log.includes("+switch-master");
  });
  publisher.close();
  // The sentinel demotes the old primary and closes its clients. This is the last of its commands.
  await until(() => primary.log.includes("CONFIG REWRITE executed"), 30_000);
  const whoAt = ({ port }) => client.run(`127.0.0.1:${port}`, "ACL WHOAMI");
  await client.logIn("ann", "her-word");
  for (const place of [primary, forged, other])
    expect(await whoAt(place)).toContain("is not sent there");
  await client.call("approve", [`127.0.0.1:${primary.port}`]);
  expect(await whoAt(primary)).toContain("ann");
  const problems = Object.fromEntries(await problemsOf(client));
  expect(problems[`127.0.0.1:${forged.port}`].text).toContain("is not sent there");
  await client.logIn("default", "secret");
  expect(await whoAt(other)).toContain("default");
});

test("a sentinel warns of masterauth, which it does not use", async () => {
  const server = await startServer({ config: "masterauth secret\n", args: ["--sentinel"] });
  running.push(server);
  await until(() => server.log.includes("Sentinel ID"));
  await until(() => server.log.includes("sentinel auth-pass <name>"));
  expect(server.log).not.toContain("secret");
});
