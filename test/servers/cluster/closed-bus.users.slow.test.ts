/** `cluster-secret-users` in real clusters, while the secret is changed. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { nodesPassword, nodesUser } from "../../../src/secret/derived.ts";
import { Secret } from "../../../src/secret/secret.ts";
import { fingerprints } from "../../../src/secret/secret-file.ts";
import { RespClient } from "../../support/clients/resp-client.ts";
import type { ClusterMember, TestCluster } from "../../support/cluster/cluster.ts";
import { batchOf, DashboardClient, dashboardArgs } from "../../support/dashboard/dashboard.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { freePort } from "../../support/run/ports.ts";
import { untilPongs } from "../../support/servers/barriers.ts";
import { startServer, until } from "../../support/servers/server.ts";
import {
  atolls,
  busField,
  expectNoFailover,
  newer,
  older,
  passwordOf,
  refusalsLoggedBy,
  untilBusField,
  useClusters,
} from "./closed-bus.ts";

const { files, start } = useClusters();
const secretsOf = (texts: string[]) => texts.map((text) => new Secret(text));

/** Each node has a file of its own, and a plain port. The test's connections are older than the password. */
async function startSite(count: number, primaries: number) {
  const plainPorts = atolls(count).map(() => freePort());
  const ownArgs = plainPorts.map((port, index) => [
    ...files.argumentsFor(index, older),
    ...["--cluster-plain-port", String(port), "--cluster-bus-site", "site"],
    ...["--aclfile", files.write("no-users")],
  ]);
  const cluster = await start({ kinds: atolls(count), ownArgs, nodeTimeoutMs: scaled(15_000) });
  for (const member of cluster.members) {
    await member.must("CONFIG", "SET", "cluster-secret-users", "yes");
    member.args.push("--cluster-secret-users", "yes");
  }
  await cluster.form(primaries);
  return { cluster, plainPorts };
}

async function give(cluster: TestCluster, indexes: number[], ...texts: string[]): Promise<void> {
  for (const index of indexes) files.write(index, ...texts);
  for (const index of indexes)
    await untilBusField(
      cluster.member(index),
      "secret_fingerprints",
      fingerprints(secretsOf(texts)),
    );
}

async function replyTo(port: number, ...login: string[]): Promise<string> {
  const client = await RespClient.connect({ port });
  const reply = await client.call(...login);
  client.close();
  return String(reply);
}

/** Makes all nodes log in to each other anew. */
async function dropLogins({ members }: TestCluster): Promise<void> {
  for (const member of members) {
    await member.must("CLIENT", "KILL", "USER", nodesUser);
    await member.must("CLIENT", "KILL", "USER", "default", "SKIPME", "yes");
  }
}

async function moveSlot(
  cluster: TestCluster,
  slot: number,
  from: ClusterMember,
  to: ClusterMember,
) {
  await from.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", to.id);
  await cluster.untilAll(`slot ${slot} moved`, async (member) =>
    (await member.viewOf(to)).slots.some(({ first, last }) => first <= slot && slot <= last),
  );
}

test("two passes change the secret; replication, slot moves and forwarding work at each stage", async () => {
  const { cluster, plainPorts } = await startSite(4, 3);
  const stages: [number[], string[], string][] = [
    [[0], [older, newer], older],
    [[1, 2, 3], [older, newer], older],
    [[1, 3], [newer], newer],
    [[0, 2], [newer], newer],
  ];
  for (const [stage, [indexes, texts, clientSecret]] of stages.entries()) {
    await give(cluster, indexes, ...texts);
    await dropLogins(cluster);
    await cluster.untilOk();
    await moveSlot(cluster, stage, cluster.member(0), cluster.member(1));
    await moveSlot(cluster, 6000 + stage, cluster.member(1), cluster.member(0));
    for (const port of plainPorts) {
      const client = await RespClient.connect({ port });
      await client.must("AUTH", passwordOf(clientSecret));
      for (const key of ["a", "b", "c"]) await client.must("INCR", key);
      client.close();
    }
  }
  expect(await cluster.callCluster("GET", "b")).toBe("16");
  expect(await replyTo(cluster.member(0).port, "AUTH", passwordOf(older))).toContain("WRONGPASS");
  expect((await cluster.member(0).fields("stats")).get("sync_full")).toBe("1");
  for (const member of cluster.members) {
    await untilBusField(member, "links_sealed", 6);
    expect(refusalsLoggedBy(member)).toEqual([]);
  }
  expectNoFailover(cluster);
});

test("a client of the plain port keeps its access while the old secret is removed", async () => {
  const { cluster, plainPorts } = await startSite(2, 2);
  await give(cluster, [0, 1], older, newer);
  const client = await RespClient.connect({ port: plainPorts[0] });
  await client.must("AUTH", passwordOf(older));
  await give(cluster, [1], newer);
  expect(await client.call("SET", "a", "on the other node")).toBe("OK");
  client.close();
});

test("the tunnel and the hand-over at a shutdown log in as the nodes' user", async () => {
  const { cluster, plainPorts } = await startSite(2, 1);
  const [primary, replica] = cluster.members;
  await give(cluster, [1], older, newer);
  const client = await RespClient.connect({ port: plainPorts[1] });
  expect(String(await client.call("SET", "key", "value"))).toContain("NOAUTH");
  await client.must("AUTH", passwordOf(older));
  expect(await client.call("SET", "key", "value")).toBe("OK");
  for (const member of cluster.members) await member.must("ACL", "LOAD");
  expect(await client.call("GET", "key")).toBe("value");
  client.close();
  expect(String(await primary.must("CLIENT", "LIST")).split(`user=${nodesUser}`)).toHaveLength(3);
  await primary.must("CONFIG", "SET", "cluster-failover-on-shutdown", "yes");
  await primary.running.signal("SIGTERM");
  expect((await replica.fields("replication")).get("role")).toBe("master");
});

test("a node that has missed a change is cut off, and returns when its file is right", async () => {
  const { cluster } = await startSite(2, 1);
  const [primary, replica] = cluster.members;
  await give(cluster, [0], newer);
  expect(await busField(primary, "links_sealed")).toBe("0");
  await until(() => refusalsLoggedBy(replica).length > 0, 20_000);
  await primary.must("CLIENT", "KILL", "USER", nodesUser);
  await replica.running.untilLogged("WRONGPASS", 20_000);
  files.write(1, "cut");
  await untilBusField(replica, "secret_file_status", "err");
  await give(cluster, [1], older, newer);
  await untilPongs(replica, 1);
  await cluster.untilOk();
  expect(replica.log.match(/fewer than 32 characters/g)).toHaveLength(1);
});

test("no secret or password is stored or shown, and saved users leave the port closed", async () => {
  const aclFile = files.write("users");
  const server = await startServer({
    cluster: true,
    config: `aclfile ${aclFile}\nloglevel debug\nslowlog-log-slower-than 0\nenable-debug-command yes\n`,
    args: [...files.argumentsFor("own", older), "--cluster-secret-users", "yes"],
  });
  try {
    const password = nodesPassword(secretsOf([older]), "");
    const client = await server.connect();
    const monitor = await server.connect();
    await monitor.must("AUTH", passwordOf(older));
    await monitor.must("MONITOR");
    await client.must("AUTH", nodesUser, password);
    await client.must("HELLO", "2", "AUTH", nodesUser, password);
    for (const words of ["ACL SAVE", "CONFIG REWRITE", "ACL LOAD"])
      await client.must(...words.split(" "));
    expect(await replyTo(server.port, "PING")).toContain("NOAUTH");
    const shown = [
      readFileSync(aclFile, "latin1"),
      readFileSync(join(server.directory, "redis.conf")),
    ];
    expect(shown.join()).not.toMatch(/#(?!0{64})[0-9a-f]{64}|user atoll-node|nopass/);
    expect(String(shown[1])).toContain("cluster-secret-users yes");
    for (const words of [
      "CONFIG GET *",
      "SLOWLOG GET 100",
      "INFO everything",
      "CLUSTER INFO",
      "ACL LIST",
    ])
      shown.push(JSON.stringify(await client.must(...words.split(" "))));
    await client.must("ECHO", "the end");
    while (!String(shown.at(-1)).includes("the end")) shown.push(String(await monitor.next()));

    writeFileSync(aclFile, "user default on >own ~* +get\n");
    await client.must("ACL", "LOAD");
    expect(await replyTo(server.port, "AUTH", "own")).toBe("OK");
    expect(await replyTo(server.port, "AUTH", passwordOf(older))).toContain("WRONGPASS");
    await client.call("DEBUG", "PANIC").catch(() => undefined);
    await server.outputEnded;
    await server.untilLogged("BUG REPORT");
    for (const hidden of [older.slice(7), passwordOf(older), password])
      expect(shown.join() + server.log).not.toContain(hidden);
  } finally {
    await server.stop();
  }
});

test("no port is open while the data is loaded, nor after any change of the users", async () => {
  const plainPort = freePort();
  const httpPort = freePort();
  const args = [
    ...[...files.argumentsFor("ports", older), "--cluster-secret-users", "yes"],
    ...["--aclfile", files.write("open-users", "user default on nopass ~* &* +@all")],
    ...["--cluster-plain-port", String(plainPort), "--http-rest", "yes"],
    ...[...dashboardArgs(httpPort), "--enable-debug-command", "yes"],
  ];
  const first = await startServer({ cluster: true, args });
  const { directory } = first;
  const writer = await first.connect();
  await writer.must("AUTH", passwordOf(older));
  await writer.must("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  await writer.must("DEBUG", "POPULATE", 100_000);
  await writer.call("SHUTDOWN", "SAVE").catch(() => undefined);
  await first.outputEnded;
  args.push("--key-load-delay", "1000", "--loading-process-events-interval-bytes", "1024");
  const server = await startServer({ cluster: true, args, directory, whileLoading: true });
  async function expectClosed(...ports: number[]): Promise<void> {
    for (const port of ports) {
      const client = await RespClient.connect({ port });
      expect(String(await client.call("INFO"))).toContain("NOAUTH");
      expect(String(await client.call("AUTH", "default", ""))).toContain("WRONGPASS");
      await client.call("AUTH", passwordOf(older));
      await client.must("RESET");
      expect(String(await client.call("INFO"))).toContain("NOAUTH");
      client.close();
    }
    for (const path of ["metrics", "info"])
      expect((await fetch(`http://127.0.0.1:${httpPort}/${path}`)).status).toBe(401);
    const page = new DashboardClient(httpPort);
    expect((await page.post("run", [batchOf("", "INFO")])).status).toBe(401);
  }
  try {
    const admin = await server.connect();
    await admin.must("AUTH", nodesUser, nodesPassword(secretsOf([older]), ""));
    // The plain port holds its clients until the cluster is up.
    await expectClosed(server.port);
    expect(await admin.must("INFO", "persistence")).toContain("\nloading:1");
    await admin.must("CONFIG", "SET", "key-load-delay", 0);
    await until(async () => (await replyTo(plainPort, "INFO")).includes("NOAUTH"), 30_000);
    for (const line of [
      "CONFIG SET requirepass own",
      "CONFIG SET requirepass ",
      "ACL SETUSER default reset",
      "ACL SETUSER default on nopass +@all",
      "ACL LOAD",
    ]) {
      await admin.must(...line.split(" "));
      await expectClosed(server.port, plainPort);
    }
  } finally {
    await server.stop();
    await first.stop();
  }
});
