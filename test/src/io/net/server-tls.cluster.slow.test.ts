/** A cluster of Atoll and redis-server that uses only TLS, and the tools with it. The tests build on each other. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { statSync } from "node:fs";
import { keyHashSlot } from "../../../../src/base/redis/hash-slot.ts";
import { tlsProblem } from "../../../../src/node/cluster/options.ts";
import { RespClient } from "../../../support/clients/resp-client.ts";
import { TestCluster, useExecutable } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { BUS_PORT_OFFSET, freePorts } from "../../../support/run/ports.ts";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import { startServer, until } from "../../../support/servers/server.ts";
import { TestAuthority, visit } from "../../../support/servers/tls.ts";
import { newConfiguration } from "../../config/fake-environment.ts";

const authority = new TestAuthority();
const foreign = new TestAuthority();
const { clientOptions: tls, toolArguments } = authority;
const waitMs = 20_000;

afterAll(() => {
  authority.remove();
  foreign.remove();
});

/** Runs a tool in the directory of the authority, and returns all that it printed. */
async function atoll(args: readonly (string | number)[], library = ""): Promise<string> {
  const command = Bun.$`${await useExecutable()} ${[...args]}`.env({
    ...process.env,
    ATOLL_TLS: library,
  });
  const { stdout, stderr } = await command.cwd(authority.directory).nothrow().quiet();
  return `${stdout}${stderr}`;
}

describeWithRedis("a mixed cluster over TLS", () => {
  let cluster: TestCluster;
  // The first node serves the slots of these keys.
  const first = "b";
  const second = "f";
  const value = "v".repeat(300_000);

  beforeAll(async () => {
    // Each certificate is valid for one direction only.
    authority.issue("node", { usage: ["server"] });
    const kinds = ["atoll", "atoll", "redis", "redis", "atoll", "atoll"] as const;
    cluster = await TestCluster.start({
      kinds,
      nodeTimeoutMs: scaled(10_000),
      places: kinds.map(() => ({ host: "127.0.0.1", tls })),
      args: [
        ...[...authority.serverArguments, "--tls-cluster", "yes", "--tls-replication", "yes"],
        ...["--tls-client-cert-file", authority.path("client.crt")],
        ...["--tls-client-key-file", authority.path("client.key")],
      ],
    });
    await cluster.form(3);
  });
  afterAll(() => cluster.stop());

  test("replicates in all directions", async () => {
    for (const key of [first, second, "c", "a"]) await cluster.callCluster("SET", key, value);
    for (const index of [0, 1, 2]) {
      const primary = cluster.member(index);
      const replica = cluster.member(index + 3);
      await until(async () => (await primary.must("WAIT", 1, 500)) === 1, waitMs);
      expect(await replica.must("DBSIZE")).toBe(index === 0 ? 2 : 1);
      expect((await primary.fields("replication")).get("slave0")).toContain(`port=${replica.port}`);
    }
  });

  test("the bus refuses plain connections, and the log says so", async () => {
    const { port, running } = cluster.member(4);
    const plain = await RespClient.connect({ port: port + BUS_PORT_OFFSET });
    plain.send("RCmb\0\0");
    await plain.untilClosed();
    await running.untilLogged("TLS error on the cluster bus with 127.0.0.1");
  });

  test("the bus needs a certificate even if clients do not, also to resume a session", async () => {
    const member = cluster.member(0);
    await member.must("CONFIG", "SET", "tls-auth-clients", "no");
    const anonymous = { ca: tls.ca, maxVersion: "TLSv1.2" } as const;
    const { session, reply } = await visit(member.port, anonymous);
    expect(reply).toBe("+OK\r\n");
    // The request is the start of a message: a link that was accepted would stay open.
    for (const options of [{}, { session }, foreign.client]) {
      await visit(member.port + BUS_PORT_OFFSET, { ...anonymous, ...options }, "RCmb");
    }
  });

  test("each client is told the ports of its own kind", async () => {
    const asked = cluster.member(1);
    const owner = cluster.member(0);
    const port = freePorts(2);
    await asked.must("CONFIG", "SET", "port", port);
    await owner.must("CONFIG", "SET", "port", port + 1);
    // The next message of the owner has its new port.
    await owner.must("CLUSTER", "MEET", asked.host, asked.port);
    const plain = await RespClient.connect({ port });
    await until(
      async () => String(await plain.call("GET", first)).endsWith(`:${port + 1}`),
      waitMs,
    );
    expect(String(await asked.call("GET", first))).toEndWith(owner.address);
    for (const command of [
      ["CLUSTER", "SLOTS"],
      ["CLUSTER", "NODES"],
      ["EVAL", "return redis.call('CLUSTER', 'SLOTS')", 0],
    ]) {
      expect(String(await plain.must(...command))).toMatch(new RegExp(`\\.1[:,]${port + 1}`));
      expect(String(await asked.must(...command))).toMatch(new RegExp(`\\.1[:,]${owner.port}`));
    }
    plain.close();
  });

  test("the tools connect with certificates", async () => {
    const { port, address } = cluster.member(1);
    const target = [...toolArguments, "-p", port];
    expect(await atoll(["ping", ...target])).toBe("PONG\n");
    expect(await atoll(["cluster", "call", ...toolArguments, address, "PING"])).toContain(
      `${address}: PONG`,
    );
    expect(await atoll(["benchmark", ...target, "-n", 20, "-c", 2, "-q", "PING"])).toContain(
      "requests per second",
    );
    for (const library of ["", "built-in"]) {
      const uri = ["-u", `rediss://${address}`, ...toolArguments.slice(1)];
      expect((await atoll(["cli", ...uri, "-c", "GET", first], library)).length).toBe(
        value.length + 1,
      );
      const distrusting = ["cli", ...target, "--cacert", foreign.path("ca.crt")];
      expect(await atoll([...distrusting, "PING"], library)).toContain("SSL_connect failed");
      expect(await atoll([...distrusting, "--insecure", "PING"], library)).toBe("PONG\n");
    }
  });

  test("MIGRATE sends a key to redis-server, and a slot moves to Atoll", async () => {
    const source = cluster.member(0);
    const ours = cluster.member(1);
    const theirs = cluster.member(2);
    await theirs.must("CLUSTER", "SETSLOT", keyHashSlot(first), "IMPORTING", source.id);
    expect(await source.must("MIGRATE", theirs.host, theirs.port, first, 0, waitMs)).toBe("OK");
    expect(await theirs.must("DBSIZE")).toBe(2);
    const slot = keyHashSlot(second);
    await source.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", ours.id);
    await until(async () => (await ours.call("GET", second)) === value, waitMs);
  });

  test("a replica refuses a primary of another authority", async () => {
    const { host, port } = cluster.member(0);
    const args = [
      ...foreign.serverArguments,
      "--tls-replication",
      "yes",
      "--replicaof",
      host,
      String(port),
    ];
    const replica = await startServer({ args });
    await replica.untilLogged(/# .*verify/, waitMs).finally(() => replica.stop());
  });
});

test("atoll up --tls creates its certificates and prints how to connect", async () => {
  const port = freePorts(3);
  try {
    const text = await atoll(["up", "--tls", "-d", "--nodes", 3, "--replicas", 0, "--port", port]);
    const options = /Connect with +\S+ cli (.*)/.exec(text)?.[1]?.split(" ") ?? [];
    expect(await atoll(["cli", ...options, "SET", "a", "1"])).toBe("OK\n");
    expect(await atoll(["ping", "-p", port])).not.toContain("PONG");
    expect(await atoll(["status"])).toContain("cluster ok");
    expect(statSync(authority.path("atoll-data/tls/ca.key")).mode & 0o777).toBe(0o600);
  } finally {
    await atoll(["down"]);
  }
});

test.each([
  ["port 0 tls-port 7000", "Set tls-cluster yes"],
  ["tls-cluster yes tls-replication yes", "Set tls-port"],
  ["tls-port 7000 tls-cluster yes", "tls-replication differ"],
  ["tls-port 7000 tls-cluster yes tls-replication yes", "none"],
  ["tls-port 7000", "none"],
])("the warning for a cluster node with '%s': %s", (words, warning) => {
  const configuration = newConfiguration();
  configuration.set(words.split(" "));
  expect(tlsProblem(configuration) ?? "none").toContain(warning);
});
