/** Tests FAILOVER and SHUTDOWN with whole servers: no confirmed write may be lost. */
import { afterEach, expect, test } from "bun:test";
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

let peers = new Peers();
afterEach(async () => {
  await peers.stop();
  peers = new Peers();
});

async function pair(primaryKind: Kind, replicaKind: Kind): Promise<[Peer, Peer]> {
  const primary = await peers.start(primaryKind);
  const replica = await peers.start(replicaKind);
  await follow(replica, primary);
  await settled(primary, replica);
  return [primary, replica];
}

/** Increments a counter until the server refuses. Returns the last confirmed value. */
async function count(peer: Peer): Promise<number> {
  const client = await peer.server.connect();
  for (let confirmed = 0; ;) {
    const reply = await client.call("INCR", "counter");
    if (typeof reply !== "number") {
      client.close();
      expect(String(reply)).toContain("READONLY");
      return confirmed;
    }
    confirmed = reply;
  }
}

async function exchangesRoles(primaryKind: Kind, replicaKind: Kind): Promise<void> {
  const [primary, replica] = await pair(primaryKind, replicaKind);
  const counted = count(primary);
  await until(async () => Number(await primary.client.must("GET", "counter")) > 100);
  const target = ["TO", "127.0.0.1", replica.server.port] as const;
  expect(await primary.client.call("FAILOVER", ...target, "TIMEOUT", 20_000)).toBe("OK");
  const confirmed = await counted;
  await settled(replica, primary);
  expect(await field(primary, "replication", "master_failover_state")).toBe("no-failover");
  expect(await field(replica, "replication", "role")).toBe("master");
  expect(await replica.client.must("GET", "counter")).toBe(String(confirmed));
  await expectSameData(primary, replica);
  expect(await field(replica, "stats", "sync_full")).toBe("0");
  expect(await field(replica, "stats", "sync_partial_ok")).toBe("1");
  expect(await replica.client.call("INCR", "counter")).toBe(confirmed + 1);
}

test("FAILOVER exchanges roles: Atoll -> Atoll", () => exchangesRoles("atoll", "atoll"));
testWithRedis("FAILOVER exchanges roles: Atoll -> redis-server", () =>
  exchangesRoles("atoll", "redis"),
);
testWithRedis("FAILOVER exchanges roles: redis-server -> Atoll", () =>
  exchangesRoles("redis", "atoll"),
);

test("SHUTDOWN waits for a replica and pauses writes; ABORT ends both", async () => {
  const [primary, replica] = await pair("atoll", "atoll");
  const [first, second, writer] = await Promise.all(
    Array.from({ length: 3 }, () => primary.server.connect()),
  );
  replica.server.process.kill("SIGSTOP");
  await primary.client.must("SET", "a", 1);
  const waiting = [first?.call("SHUTDOWN"), second?.call("SHUTDOWN", "NOSAVE")];
  await until(async () => (await field(primary, "clients", "blocked_clients")) === "2");
  const leftMs = Number(await field(primary, "server", "shutdown_in_milliseconds"));
  expect(leftMs > 5000 && leftMs <= 10_000).toBe(true);
  const write = writer?.call("SET", "a", 2);
  await until(async () => (await field(primary, "clients", "blocked_clients")) === "3");
  expect(await primary.client.must("GET", "a")).toBe("1");
  expect(await primary.client.call("SHUTDOWN", "ABORT")).toBe("OK");
  expect(await write).toBe("OK");
  for (const reply of await Promise.all(waiting)) {
    expect(String(reply)).toContain("ERR Errors trying to SHUTDOWN. Check logs.");
  }
  expect(await field(primary, "server", "shutdown_in_milliseconds")).toBe("");
  expect(primary.server.log).toContain("* Shutdown manually aborted.");

  // Now the replica wakes up, and the process ends as soon as it has everything.
  primary.server.process.kill("SIGTERM");
  await primary.server.untilLogged("Waiting for replicas before shutting down.");
  replica.server.process.kill("SIGCONT");
  await primary.server.process.exited;
  expect(primary.server.process.exitCode).toBe(0);
  await primary.server.outputEnded;
  expect(primary.server.log).toContain("1 of 1 replicas are in sync when shutting down.");
  await until(async () => (await replica.client.must("GET", "a")) === "2");
});

test("SHUTDOWN ends after shutdown-timeout without its replica, and NOW does not wait", async () => {
  for (const [now, timeout] of [
    [[], 1],
    [["NOW"], 60],
  ] as const) {
    const [primary, replica] = await pair("atoll", "atoll");
    await primary.client.must("CONFIG", "SET", "shutdown-timeout", timeout);
    replica.server.process.kill("SIGSTOP");
    await primary.client.must("SET", "a", 1);
    primary.client.call("SHUTDOWN", ...now).catch(() => undefined);
    await primary.server.process.exited;
    await primary.server.outputEnded;
    expect(primary.server.log).toMatch(
      /Lagging replica 127\.0\.0\.1:\d+ reported offset \d+ behind master, lag=\d, state=online\./,
    );
    expect(primary.server.log).toContain("0 of 1 replicas are in sync when shutting down.");
    expect(primary.server.log.includes("Waiting for replicas")).toBe(now.length === 0);
  }
});
