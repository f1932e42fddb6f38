/** Tests a server whose append-only file has been switched on, but is not complete yet. */

import { expect, test as plainTest } from "bun:test";
import { randomBytes } from "node:crypto";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { FaultySystem, type Started } from "../../support/faults/faults.ts";
import { testWithCompiler as test } from "../../support/faults/other-kernel.ts";
import { missingMount, mountDisk, unmount } from "../../support/faults/small-disk.ts";
import { unless } from "../../support/run/needs.ts";
import { startServer } from "../../support/servers/server.ts";

const withoutSaves = ["--save", "", "--repl-diskless-sync-delay", "0"];

async function failFirstRewrite(system: FaultySystem, { server, client }: Started) {
  system.fail("sync", "ENOSPC", "*rewriteaof*");
  await client.must("CONFIG", "SET", "appendonly", "yes");
  await server.untilLogged("will retry in");
}

async function beginSlowRetry(system: FaultySystem, { client }: Started) {
  system.repair("sync");
  await client.must("CONFIG", "SET", "rdb-key-save-delay", 2_000_000);
  await client.must("BGREWRITEAOF");
}

/** Returns a replica that has received a key from this primary. */
async function startReplica(system: FaultySystem, { server, client }: Started) {
  const replica = await system.start([
    ...withoutSaves,
    "--replicaof",
    "127.0.0.1",
    `${server.port}`,
  ]);
  await client.must("SET", "key", 0);
  await client.must("WAIT", 1, 0);
  return replica;
}

async function expectKeyInLog(system: FaultySystem) {
  rmSync(system.file("dump.rdb"), { force: true });
  const { client } = await system.start([...withoutSaves, "--appendonly", "yes"]);
  expect(await client.must("GET", "key")).toBe("1");
}

test.concurrent("a file that could not be created confirms nothing, and the shutdown creates it", async () => {
  await using system = new FaultySystem();
  const node = await system.start(["--save", "3600 1"]);
  const { server, client } = node;
  await failFirstRewrite(system, node);
  await client.must("SET", "key", 1);
  expect(await client.must("WAITAOF", 1, 0, 50)).toEqual([0, 0]);
  expect(String(await client.must("INFO", "persistence"))).toContain("aof_is_missing:1");
  expect(String(await client.call("SHUTDOWN"))).toContain("Errors trying to SHUTDOWN");
  expect(readFileSync(system.file("dump.rdb"), "latin1")).toContain("key");
  system.repair("sync");
  await server.signal("SIGTERM");
  await expectKeyInLog(system);
});

test.concurrent("a signal does not wait for a retry, but creates the file", async () => {
  await using system = new FaultySystem();
  const node = await system.start(withoutSaves);
  await node.client.must("SET", "key", 1);
  await failFirstRewrite(system, node);
  await beginSlowRetry(system, node);
  await node.server.signal("SIGTERM");
  await node.server.untilLogged("Killing running AOF rewrite child");
  await expectKeyInLog(system);
});

test.concurrent("a replica exits during a retry whose writes the disk refuses", async () => {
  await using primarySystem = new FaultySystem();
  await using system = new FaultySystem();
  const primary = await primarySystem.start(withoutSaves);
  const replica = await startReplica(system, primary);
  await failFirstRewrite(system, replica);
  await beginSlowRetry(system, replica);
  Bun.spawnSync(["prlimit", `--pid=${replica.server.process.pid}`, "--fsize=10"]);
  await primary.client.must("SET", "key", 1);
  await replica.server.untilLogged("File too large");
  replica.server.process.kill("SIGTERM");
  await replica.server.untilLogged("ready to exit");
});

test.concurrent("a shutdown creates the file whose rewrite waits for a BGSAVE", async () => {
  await using system = new FaultySystem();
  const node = await system.start(withoutSaves);
  await node.client.must("SET", "key", 1);
  await node.client.must("CONFIG", "SET", "rdb-key-save-delay", 1_000_000);
  await node.client.must("BGSAVE");
  await node.client.must("CONFIG", "SET", "appendonly", "yes");
  node.client.call("SHUTDOWN").catch(() => undefined);
  await node.server.untilLogged("ready to exit");
  await node.server.process.exited;
  await expectKeyInLog(system);
});

test.concurrent("a signal also waits for a rewrite that begins while a replica lags", async () => {
  await using system = new FaultySystem();
  await using replicaSystem = new FaultySystem();
  const node = await system.start([...withoutSaves, "--shutdown-timeout", "2"]);
  const replica = await startReplica(replicaSystem, node);
  replica.server.process.kill("SIGSTOP");
  await node.client.must("SET", "key", 1);
  await node.client.must("CONFIG", "SET", "rdb-key-save-delay", 3_000_000);
  node.server.process.kill("SIGTERM");
  await node.server.untilLogged("Waiting for replicas");
  await node.client.must("CONFIG", "SET", "appendonly", "yes");
  await node.server.untilLogged("ready to exit");
  await node.server.process.exited;
  await expectKeyInLog(system);
});

unless(missingMount, plainTest)("freeing space ends the pause between the retries", async () => {
  const directory = mountDisk(8 << 20);
  const filler = join(directory, "filler");
  const server = await startServer({ directory, args: withoutSaves });
  try {
    const client = await server.connect();
    writeFileSync(filler, new Uint8Array(7.5 * 2 ** 20));
    await client.must("SET", "key", randomBytes(1 << 20));
    await client.must("CONFIG", "SET", "appendonly", "yes");
    await server.untilLogged("will retry in 1 minutes");
    rmSync(filler);
    await server.untilLogged("rewrite terminated with success");
  } finally {
    await server.signal("SIGKILL");
    unmount(directory);
  }
});
