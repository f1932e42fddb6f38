/**
 * The directives of replication take effect. Each test runs with Atoll and with redis-server, so it also shows that they
 * do the same. The other server of a pair is always Atoll.
 */
import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { field, follow, type Peer, Peers, settled } from "../../../support/replication/pair.ts";
import { elapse, expectAtLeast } from "../../../support/run/time.ts";
import {
  describeWithRedis,
  missingReason,
  testWithRedis,
} from "../../../support/servers/oracle.ts";
import { until } from "../../../support/servers/server.ts";

type Start = (args?: readonly string[]) => Promise<Peer>;

/** `start` starts the server with the directive, `startOther` one with the defaults. */
function bothServers(name: string, run: (start: Start, startOther: Start) => Promise<void>): void {
  for (const kind of ["atoll", "redis"] as const) {
    const isMissing = kind === "redis" && missingReason(["redis-server"]) !== undefined;
    const register = isMissing ? testWithRedis : test.concurrent;
    register(
      `${name} (${kind})`,
      async () => {
        const peers = new Peers();
        try {
          await run(
            (args) => peers.start(kind, args),
            (args) => peers.start("atoll", args),
          );
        } finally {
          await peers.stop();
        }
      },
      60_000,
    );
  }
}

const replicaLine = (primary: Peer, index = 0): Promise<string> =>
  field(primary, "replication", `slave${index}`);
const isOnline = async (primary: Peer, index = 0): Promise<boolean> =>
  (await replicaLine(primary, index)).includes("state=online");
const linkStatus = (replica: Peer): Promise<string> =>
  field(replica, "replication", "master_link_status");

bothServers("repl-diskless-sync-delay and -max-replicas", async (start, startOther) => {
  const primary = await start([
    ...["--repl-diskless-sync-delay", "60", "--repl-diskless-sync-max-replicas", "2"],
  ]);
  const first = await startOther();
  const second = await startOther();
  await follow(first, primary);
  await until(async () => (await replicaLine(primary)).includes("state=wait_bgsave"));
  // The delay is checked once a second.
  await elapse(1200);
  expect(await isOnline(primary)).toBe(false);
  await follow(second, primary);
  await until(async () => (await isOnline(primary)) && (await isOnline(primary, 1)));
});

bothServers("repl-diskless-sync no does not wait for more replicas", async (start, startOther) => {
  const primary = await start(["--repl-diskless-sync-delay", "60", "--repl-diskless-sync", "no"]);
  const replica = await startOther();
  await follow(replica, primary);
  await until(() => isOnline(primary), 8000);
});

bothServers("repl-backlog-size", async (start, startOther) => {
  const primary = await start(["--repl-backlog-size", "16kb"]);
  const replica = await startOther();
  await follow(replica, primary);
  await settled(primary, replica);
  const syncs = async (): Promise<string> =>
    `${await field(primary, "stats", "sync_full")} ${await field(primary, "stats", "sync_partial_ok")}`;
  const miss = async (): Promise<void> => {
    replica.server.process.kill("SIGSTOP");
    await primary.client.must("CLIENT", "KILL", "TYPE", "replica");
    const value = "x".repeat(1000);
    await primary.client.pipeline(Array.from({ length: 300 }, () => ["SET", "a", value]));
    replica.server.process.kill("SIGCONT");
    await settled(primary, replica);
  };
  await miss();
  expect(await syncs()).toBe("2 0");
  await primary.client.must("CONFIG", "SET", "repl-backlog-size", "1mb");
  await miss();
  expect(await syncs()).toBe("2 1");
});

bothServers("repl-backlog-ttl", async (start, startOther) => {
  const primary = await start(["--repl-backlog-ttl", "1"]);
  const replica = await startOther();
  await follow(replica, primary);
  await settled(primary, replica);
  expect(await field(primary, "replication", "repl_backlog_active")).toBe("1");
  await replica.client.must("REPLICAOF", "NO", "ONE");
  await until(async () => (await field(primary, "replication", "repl_backlog_active")) === "0");
});

bothServers("repl-timeout of a primary and of a replica", async (start, startOther) => {
  const args = ["--repl-timeout", "2", "--repl-ping-replica-period", "1"];
  const primary = await start(args);
  const replica = await startOther();
  const otherPrimary = await startOther();
  const otherReplica = await start(args);
  await follow(replica, primary);
  await follow(otherReplica, otherPrimary);
  await settled(primary, replica);
  await settled(otherPrimary, otherReplica);
  replica.server.process.kill("SIGSTOP");
  otherPrimary.server.process.kill("SIGSTOP");
  await until(async () => (await field(primary, "replication", "connected_slaves")) === "0", 8000);
  await until(async () => (await linkStatus(otherReplica)) === "down", 8000);
});

bothServers("repl-ping-replica-period", async (start, startOther) => {
  const primary = await start(["--repl-ping-replica-period", "1"]);
  const replica = await startOther();
  await follow(replica, primary);
  await settled(primary, replica);
  const offset = async (): Promise<number> =>
    Number(await field(primary, "replication", "master_repl_offset"));
  const before = await offset();
  // Two PINGs of 14 bytes.
  await until(async () => (await offset()) >= before + 28);
});

bothServers("replica-announce-ip, replica-announce-port", async (start, startOther) => {
  const primary = await startOther();
  const args = ["--replica-announce-ip", "10.9.8.7", "--replica-announce-port", "4321"];
  const replica = await start(args);
  await follow(replica, primary);
  await settled(primary, replica);
  expect(await replicaLine(primary)).toContain("ip=10.9.8.7,port=4321,");
});

bothServers("min-replicas-to-write and -max-lag", async (start, startOther) => {
  const primary = await start(["--min-replicas-to-write", "1", "--min-replicas-max-lag", "1"]);
  const replica = await startOther();
  const write = async (): Promise<string> => String(await primary.client.call("SET", "a", 1));
  expect(await write()).toContain("NOREPLICAS Not enough good replicas to write.");
  await follow(replica, primary);
  await until(async () => (await write()) === "OK");
  replica.server.process.kill("SIGSTOP");
  await until(async () => (await write()).includes("NOREPLICAS"));
  await primary.client.must("CONFIG", "SET", "min-replicas-max-lag", 0);
  expect(await write()).toBe("OK");
});

bothServers("replica-serve-stale-data", async (start, startOther) => {
  const primary = await startOther();
  const replica = await start(["--replica-serve-stale-data", "no"]);
  await primary.client.must("SET", "a", 1);
  await follow(replica, primary);
  await settled(primary, replica);
  expect(await replica.client.must("GET", "a")).toBe("1");
  primary.server.process.kill("SIGKILL");
  await until(async () => (await linkStatus(replica)) === "down");
  expect(String(await replica.client.call("GET", "a"))).toContain("MASTERDOWN Link with MASTER");
  await replica.client.must("CONFIG", "SET", "replica-serve-stale-data", "yes");
  expect(await replica.client.must("GET", "a")).toBe("1");
});

bothServers("replica-ignore-disk-write-errors", async (start, startOther) => {
  const primary = await startOther();
  const replica = await start([
    ...["--save", "3600 1", "--enable-protected-configs", "yes"],
    ...["--replica-ignore-disk-write-errors", "yes"],
  ]);
  const { client, server } = replica;
  await follow(replica, primary);
  await settled(primary, replica);
  const gone = mkdtempSync(join(server.directory, "gone-"));
  await client.must("CONFIG", "SET", "dir", gone);
  rmSync(gone, { recursive: true });
  await client.call("BGSAVE");
  await until(
    async () => (await field(replica, "persistence", "rdb_last_bgsave_status")) === "err",
  );

  await primary.client.must("SET", "a", 1);
  await settled(primary, replica);
  expect(await client.must("GET", "a")).toBe("1");
  await server.untilLogged("applying a command even though it is unable to write to disk");
  await client.must("CONFIG", "SET", "replica-ignore-disk-write-errors", "no");
  await primary.client.must("SET", "a", 2);
  await server.process.exited;
  await server.untilLogged("Replica was unable to write command to disk.");
  expect(server.process.exitCode).not.toBe(0);
});

const shutdownError = "ERR Errors trying to SHUTDOWN. Check logs.";

/** Starts a primary whose replica lags behind for ever. */
async function lagging(start: Start, startOther: Start, timeout: string): Promise<Peer> {
  const primary = await start([
    ...["--shutdown-timeout", timeout, "--enable-protected-configs", "yes"],
  ]);
  const replica = await startOther();
  await follow(replica, primary);
  await settled(primary, replica);
  replica.server.process.kill("SIGSTOP");
  await primary.client.must("SET", "a", 1);
  return primary;
}

bothServers("shutdown-timeout and SHUTDOWN ABORT", async (start, startOther) => {
  const primary = await lagging(start, startOther, "2");
  const { client, server } = primary;
  const other = await server.connect();
  const aborted = other.call("SHUTDOWN");
  await until(async () => (await field(primary, "server", "shutdown_in_milliseconds")) !== "");
  await client.must("SHUTDOWN", "ABORT");
  expect(String(await aborted)).toContain(shutdownError);

  // redis-server crashes if the same client asks again.
  await expectAtLeast(1900, async () => {
    client.call("SHUTDOWN").catch(() => undefined);
    await server.process.exited;
  });
  expect(server.process.exitCode).toBe(0);
});

bothServers("SHUTDOWN NOW and FORCE", async (start, startOther) => {
  const { client, server } = await lagging(start, startOther, "60");
  const gone = mkdtempSync(join(server.directory, "gone-"));
  await client.must("CONFIG", "SET", "dir", gone);
  rmSync(gone, { recursive: true });
  expect(String(await client.call("SHUTDOWN", "SAVE", "NOW"))).toContain(shutdownError);
  client.call("SHUTDOWN", "SAVE", "NOW", "FORCE").catch(() => undefined);
  await server.process.exited;
  expect(server.process.exitCode).toBe(0);
});

bothServers("SHUTDOWN waits for the first append-only file", async (start) => {
  const { client, server } = await start(["--save", "", "--rdb-key-save-delay", "30000000"]);
  await client.must("SET", "a", 1);
  await client.must("CONFIG", "SET", "appendonly", "yes");
  expect(String(await client.call("SHUTDOWN"))).toContain(shutdownError);
  await server.untilLogged("Writing initial AOF, can't exit");
  client.call("SHUTDOWN", "FORCE").catch(() => undefined);
  await server.process.exited;
  expect(server.process.exitCode).toBe(0);
});

test("SIGTERM during the first rewrite takes effect when that has finished", async () => {
  const peers = new Peers();
  try {
    const { client, server } = await peers.start("atoll", [
      "--save",
      "",
      "--rdb-key-save-delay",
      "1000000",
    ]);
    await client.must("MSET", "a", 1, "b", 2);
    await client.must("CONFIG", "SET", "appendonly", "yes");
    await server.untilLogged("rewriting started");
    server.process.kill("SIGTERM");
    await until(() => server.process.exitCode !== null);
    expect(server.process.exitCode).toBe(0);
    await server.untilLogged("rewrite terminated with success");
  } finally {
    await peers.stop();
  }
});

describeWithRedis("with a primary of Redis", () => {
  bothServers("masteruser and masterauth", async (start) => {
    const peers = new Peers();
    try {
      const primary = await peers.start("redis", [
        "--user",
        "bob",
        "on",
        ">secret",
        "~*",
        "&*",
        "+@all",
      ]);
      await primary.client.must("CONFIG", "SET", "requirepass", "other");
      const replica = await start(["--masteruser", "bob", "--masterauth", "secret"]);
      await follow(replica, primary);
      await settled(primary, replica);
    } finally {
      await peers.stop();
    }
  });
});

bothServers("replicaof shows the last REPLICAOF, which ends blocked clients", async (start) => {
  const { client, server } = await start(["--replicaof", "127.0.0.1 1"]);
  const reader = await server.connect();
  const waiting = reader.call("XREAD", "BLOCK", 0, "STREAMS", "s", "$");
  await until(async () => String(await client.must("CLIENT", "LIST")).includes("cmd=xread"));
  await client.must("REPLICAOF", "127.0.0.1", 2);
  expect(await client.must("CONFIG", "GET", "replicaof")).toEqual(["replicaof", "127.0.0.1 2"]);
  expect(String(await waiting)).toContain("UNBLOCKED force unblock");
  reader.close();
});
