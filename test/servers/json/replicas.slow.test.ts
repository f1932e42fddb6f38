/** Documents on replicas, and replicas that cannot hold them. */
import { afterEach, expect, test } from "bun:test";
import { latin1Text } from "../../../src/base/bytes/bytes.ts";
import { encodeCommand } from "../../../src/resp/command.ts";
import { FakePrimary } from "../../support/replication/fake-primary.ts";
import { field, follow, type Peer, Peers, settled } from "../../support/replication/pair.ts";
import { testWithRedis } from "../../support/servers/oracle.ts";
import { until } from "../../support/servers/server.ts";
import { expectDocuments, WAIT_MS, WITHOUT_JSON, writeDocument } from "./documents.ts";

let peers = new Peers();
afterEach(async () => {
  await peers.stop();
  peers = new Peers();
});

const writable = ["--replica-read-only", "no"];

function untilReported({ client }: Peer, pattern: RegExp): Promise<void> {
  return until(async () => pattern.test(String(await client.must("INFO", "replication"))), WAIT_MS);
}

test("documents arrive by snapshot and by stream, and survive a failover", async () => {
  const [primary, replica] = await Promise.all([peers.start("atoll"), peers.start("atoll")]);
  await writeDocument(primary.client, "snapshot");
  await follow(replica, primary);
  await settled(primary, replica);
  await writeDocument(primary.client, "stream");
  await primary.client.must("FAILOVER");
  await untilReported(replica, /role:master/);
  await expectDocuments(replica.client, "snapshot", "stream");
  expect(await field(primary, "stats", "sync_full")).toBe("1");
  expect(primary.server.log).not.toContain("unable to hold");
});

for (const way of ["a snapshot", "JSON.SET", "RESTORE"]) {
  testWithRedis(`the primary names a Redis that gets a document by ${way}`, async () => {
    const [primary, replica] = await Promise.all([peers.start("atoll"), peers.start("redis")]);
    // The document comes from another server, so that only the way under test can cause the warning.
    const other = await peers.start("atoll");
    await writeDocument(other.client, "b");
    if (way === "a snapshot") {
      await follow(primary, other);
      await settled(other, primary);
    }
    await follow(replica, primary);
    if (way !== "a snapshot") await settled(primary, replica);
    if (way === "JSON.SET") await writeDocument(primary.client, "b");
    if (way === "RESTORE")
      await other.client.must("MIGRATE", "127.0.0.1", primary.server.port, "b", 0, WAIT_MS);
    await primary.server.untilLogged(
      `JSON documents of this server: 127.0.0.1:${replica.server.port}.`,
      WAIT_MS,
    );
  });
}

testWithRedis("WAIT and FAILOVER do not rely on a replica that may skip documents", async () => {
  const [primary, replica] = await Promise.all([peers.start("atoll"), peers.start("redis")]);
  const { client } = primary;
  await follow(replica, primary);
  await settled(primary, replica);
  await client.must("SET", "a", "1");
  expect(await client.must("WAIT", 1, WAIT_MS)).toBe(1);
  await client.must("JSON.SET", "b", "$", "1");
  await settled(primary, replica);
  expect(await client.must("WAIT", 1, 500)).toBe(0);
  expect(String(await client.call("FAILOVER"))).toContain("may have skipped writes");
  await client.must("CONFIG", "SET", "replica-assume-compatible", "yes");
  expect(await client.must("WAIT", 1, WAIT_MS)).toBe(1);
});

test.each([
  ["JSON.SET b $ 1", "unknown command", WITHOUT_JSON],
  ["BF.RESERVE b 0.01 1000000000", "512 MB", writable],
  ["JSON.SET b $ [1.5] FPHA FP16", "FPHA", writable],
  ["JSON.DEL b $[?length(@)>1]", "functions and arithmetic", writable],
])("a replica that cannot run %s says so, and is no candidate", async (line, reason, args) => {
  using stack = new DisposableStack();
  const primary = stack.adopt(await FakePrimary.start(), (each) => each.stop());
  const replica = await peers.start("atoll", args);
  await replica.client.must("REPLICAOF", "127.0.0.1", primary.port);
  await untilReported(replica, /master_link_status:up/);
  // The next synchronization never ends, so the replica stays incomplete.
  primary.imageSent = 0;
  primary.send(latin1Text(encodeCommand(line.split(" "))));
  await untilReported(replica, new RegExp(`replica_lacks_data:.*${reason}`));
  expect(await field(replica, "replication", "slave_priority")).toBe("0");
});

test("a writable replica keeps its link after errors that its own writes have caused", async () => {
  const [primary, replica] = await Promise.all([
    peers.start("atoll"),
    peers.start("atoll", writable),
  ]);
  await follow(replica, primary);
  const conflicts = [
    ["DEL b", "JSON.NUMINCRBY b $.n 1"],
    ["DEL b", "JSON.SET b $.n 1"],
    ["JSON.DEL b $.n", "JSON.NUMINCRBY b .n 1"],
    ["JSON.DEL b $.n", "JSON.SET b $..n 2"],
    ["JSON.CLEAR b $.a", "JSON.ARRINSERT b $.a 1 0"],
    ["JSON.SET b $.n 1e308", "JSON.NUMMULTBY b $.n 10"],
    ["JSON.SET b $.n 9223372036854775807", "JSON.NUMMULTBY b $.n 10"],
    ["DEL s", "TS.DEL s - +"],
    ["SET s 1", "TS.DEL s - +"],
    ["SET s 1", "TS.ADD s 2 1"],
    ["TS.ADD s 2 1", "TS.ADD s 2 2"],
    ["TS.ADD s 9 1", "TS.INCRBY s 1 TIMESTAMP 2"],
    ["TS.CREATE t", "TS.CREATE t"],
    ["BF.ADD f a", "BF.RESERVE f 0.1 1"],
  ] as const;
  for (const [own, replicated] of conflicts) {
    for (const line of ["SET s 0", "DEL s", "TS.ADD s 1 1"])
      await primary.client.must(...line.split(" "));
    await primary.client.must("JSON.SET", "b", "$", '{"n":1,"a":[1]}');
    await settled(primary, replica);
    await replica.client.must(...own.split(" "));
    await primary.client.must(...replicated.split(" "));
  }
  await settled(primary, replica);
  expect(await field(replica, "stats", "unexpected_error_replies")).toBe(`${conflicts.length}`);
  expect(await field(primary, "stats", "sync_full")).toBe("1");
});
