/**
 * Tests commands of the primary's stream that fail on the replica. The data then differs and must be synchronized
 * again.
 */
import { afterEach, expect, test } from "bun:test";
import { FakePrimary } from "../../../support/replication/fake-primary.ts";
import {
  expectSameData,
  field,
  follow,
  type Kind,
  type Peer,
  Peers,
  settled,
} from "../../../support/replication/pair.ts";
import { testWithRedis } from "../../../support/servers/oracle.ts";
import { until } from "../../../support/servers/server.ts";

const showErrors = ["--hide-user-data-from-log", "no"];

let peers = new Peers();
afterEach(async () => {
  await peers.stop();
  peers = new Peers();
});

/** Returns a replica whose data differs from its primary's in one key. */
async function differing(kind: Kind): Promise<readonly [primary: Peer, replica: Peer]> {
  const primary = await peers.start(kind);
  const replica = await peers.start("atoll", showErrors);
  await follow(replica, primary);
  await settled(primary, replica);
  await replica.client.must("CONFIG", "SET", "replica-read-only", "no");
  await replica.client.must("SET", "list", "a string");
  return [primary, replica];
}

for (const kind of ["atoll", "redis"] as const) {
  const run = kind === "redis" ? testWithRedis : test;
  run(
    `a replica of ${kind} that cannot do what its primary did asks for all data`,
    async () => {
      const [primary, replica] = await differing(kind);
      await replica.client.must("CONFIG", "SET", "replica-read-only", "yes");
      await primary.client.pipeline([["MULTI"], ["RPUSH", "list", 1], ["INCR", "n"], ["EXEC"]]);
      await replica.server.untilLogged(
        "== CRITICAL == This replica is sending an error to its master: 'WRONGTYPE Operation",
      );
      await until(async () => (await field(primary, "stats", "sync_full")) === "2");
      await settled(primary, replica);
      await expectSameData(primary, replica);
      expect(await field(replica, "stats", "unexpected_error_replies")).toBe("1");
    },
    60_000,
  );
}

test("a failed command does not resynchronize a writable replica", async () => {
  const [primary, replica] = await differing("atoll");
  await primary.client.must("RPUSH", "list", 1);
  await primary.client.must("SET", "next", 1);
  await settled(primary, replica);
  expect(await replica.client.must("GET", "next")).toBe("1");
  expect(await replica.client.must("GET", "list")).toBe("a string");
  expect(replica.server.log).toMatch(/== CRITICAL ==.* the command '\w+'/);
  expect(await field(primary, "stats", "sync_full")).toBe("1");
});

test("an unknown command in the stream is treated as a failed one", async () => {
  const primary = await FakePrimary.start();
  const replica = await peers.start("atoll");
  try {
    await replica.client.must("REPLICAOF", "127.0.0.1", primary.port);
    await until(async () => (await field(replica, "replication", "master_link_status")) === "up");
    primary.send("*2\r\n$6\r\nTS.ADD\r\n$1\r\nk\r\n");
    await until(() => primary.requests.length === 2);
    expect(primary.requests[1]).toBe("? -1");
  } finally {
    primary.stop();
  }
});

test("the primary logs the command and the error for which it disconnects a replica", async () => {
  const { client, server } = await peers.start("atoll", [
    "--repl-diskless-sync-delay",
    "60",
    ...showErrors,
  ]);
  await client.must("REPLCONF", "capa", "eof");
  client.send("PSYNC ? -1\r\nGET key\r\n");
  await server.untilLogged("Replica generated a reply to command 'get'");
  await server.untilLogged("error to its replica: 'ERR Replica can't interact");
});
