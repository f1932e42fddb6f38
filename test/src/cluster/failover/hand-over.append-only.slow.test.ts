/** A primary with an append-only file restarts. Whichever has more writes, it or its replica, must serve the slots. */

import { afterEach, beforeEach, expect, test } from "bun:test";
import { readFileSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { type ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { testWithRedis } from "../../../support/servers/oracle.ts";
import { startServer, until } from "../../../support/servers/server.ts";

let cluster: TestCluster;
let primary: ClusterMember;
let replica: ClusterMember;

beforeEach(async () => {
  cluster = await TestCluster.start({
    kinds: ["atoll", "atoll", "atoll", "atoll"],
    nodeTimeoutMs: scaled(10_000),
    args: ["--appendonly", "yes", "--appendfsync", "always"],
  });
  await cluster.form(3);
  [primary, replica] = [cluster.member(0), cluster.member(3)];
  await primary.must("SET", "{b}", "old");
  await primary.must("WAIT", 1, 0);
});
afterEach(() => cluster.stop());

/** Waits until one of the two serves the key. Returns its role before the restart, and the value. */
async function served(): Promise<string> {
  let found = "";
  await until(async () => {
    for (const [role, member] of Object.entries({ primary, replica })) {
      const reply = await member.call("GET", "{b}");
      if (typeof reply === "string") found = `${role} ${reply}`;
    }
    return found !== "";
  }, 30_000);
  return found;
}

test.each([
  ["", 600_000],
  [", and a key has expired since", 1000],
])("the replica takes over when the file has lost its end%s", async (_, lifeMs) => {
  const file = join(primary.directory, "appendonlydir/appendonly.aof.1.incr.aof");
  await primary.must("SET", "{b}session", 1, "PX", lifeMs);
  const { size } = statSync(file);
  await primary.must("SET", "{b}", "new");
  await primary.must("WAIT", 1, 0);
  replica.pause();
  await primary.kill();
  truncateSync(file, size + 5);
  await primary.start();
  if (lifeMs === 1000) await until(async () => (await primary.call("DBSIZE")) === 1);
  replica.resume();
  expect(await served()).toBe("replica new");
});

test.each([
  ["1.incr.aof", "cut", "replica old"],
  ["1.incr.aof", "whole", "primary old"],
  ["2.base.aof", "cut", "replica old"],
  ["2.base.aof", "whole", "primary old"],
])("after a crash, the earlier file %s is %s: %s", async (name, state, outcome) => {
  const isBase = name.includes("base");
  if (isBase) await primary.must("CONFIG", "SET", "aof-use-rdb-preamble", "no");
  else await primary.must("CONFIG", "SET", "rdb-key-save-delay", 100_000_000);
  await primary.must("BGREWRITEAOF");
  await until(() =>
    primary.log.includes(isBase ? "AOF rewrite terminated" : "on background rewrite"),
  );
  replica.pause();
  await primary.must("CLIENT", "KILL", "TYPE", "replica");
  await primary.must("SET", "{b}later", 1);
  await primary.kill();
  const file = join(primary.directory, `appendonlydir/appendonly.aof.${name}`);
  if (state === "cut") truncateSync(file, readFileSync(file).indexOf("*3\r\n$3\r\nSET"));
  await primary.start();
  replica.resume();
  expect(await served()).toBe(outcome);
});

test("the primary stays when its file has more than the replica", async () => {
  replica.pause();
  await primary.must("CLIENT", "KILL", "TYPE", "replica");
  await primary.must("SET", "{b}", "new");
  await primary.kill();
  await primary.start();
  replica.resume();
  expect(await served()).toBe("primary new");
});

testWithRedis(
  "the primary stays after an orderly stop, and redis-server loads its files",
  async () => {
    await primary.running.stop();
    const redis = await startServer({
      real: true,
      directory: primary.directory,
      args: ["--appendonly", "yes", "--aof-load-truncated", "no"],
    });
    try {
      const client = await redis.connect();
      await until(async () => (await client.call("GET", "{b}")) === "old");
    } finally {
      await redis.stop();
    }
    await primary.start();
    expect(await served()).toBe("primary old");
    expect(primary.log).not.toContain("incomplete");
  },
);
