/** Scripts in a cluster of three primaries, of which the first has a replica. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import { type ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { settle } from "../../../support/servers/barriers.ts";
import { until } from "../../../support/servers/server.ts";

let cluster: TestCluster;
/** Owns the slots of the keys `b` and `f`. */
let primary: ClusterMember;
let replica: ClusterMember;

beforeAll(async () => {
  const kinds = ["atoll", "atoll", "atoll", "atoll"] as const;
  const args = ["--busy-reply-threshold", "10"];
  cluster = await TestCluster.start({ kinds, args, nodeTimeoutMs: scaled(3000) });
  await cluster.form(3);
  await cluster.untilInSync();
  [primary, replica] = [cluster.member(0), cluster.member(3)];
});
afterAll(() => cluster.stop());

test("a script with a shebang stays in the slot of its keys", async () => {
  const run = (head: string) =>
    primary.call("EVAL", `${head}\nreturn redis.call('EXISTS', 'f')`, 1, "b");
  expect(String(await run("#!lua"))).toContain("do not hash to the same slot");
  expect(await run("#!lua flags=allow-cross-slot-keys")).toBe(0);
  expect(await run("")).toBe(0);
});

test("all keys of a command in a script are checked, also those without a fixed position", async () => {
  for (const command of ["SORT b STORE a", "ZUNIONSTORE b 1 a", "GEORADIUS b 0 0 1 km STORE a"]) {
    const words = command.split(" ");
    const reply = await primary.call("EVAL", "return redis.call(unpack(ARGV))", 0, ...words);
    expect(String(reply), command).toContain("non local key");
  }
});

test("a replica redirects a script that declares writes", async () => {
  await replica.must("READONLY");
  expect(await replica.call("EVAL", "#!lua flags=no-writes\nreturn 1", 1, "b")).toBe(1);
  expect(String(await replica.call("EVAL", "#!lua\nreturn 1", 1, "b"))).toContain("MOVED");
});

test("what a busy script has published reaches the subscribers of other nodes", async () => {
  const subscriber = await cluster.member(1).running.connect();
  await subscriber.must("SUBSCRIBE", "progress");
  const client = await primary.running.connect();
  const reply = client.call("EVAL", "redis.call('PUBLISH', 'progress', 'x') while true do end", 0);
  expect(await subscriber.next()).toEqual(["message", "progress", "x"]);
  await primary.must("SCRIPT", "KILL");
  expect(String(await reply)).toContain("Script killed by user");
});

test("a replica leaves its primary's stream alone until its own script has ended", async () => {
  const client = await replica.running.connect();
  await client.must("READONLY");
  const reply = client.call("EVAL_RO", "while not redis.call('GET', KEYS[1]) do end", 1, "{b}late");
  await until(async () => String(await replica.call("PING")).includes("BUSY"));
  await primary.must("SET", "{b}late", 1);
  await primary.must("CLIENT", "KILL", "TYPE", "replica");
  await replica.call("PING");
  await replica.call("PING");
  expect(replica.running.log).not.toContain("Connection with master lost");
  await replica.must("SCRIPT", "KILL");
  expect(String(await reply)).toContain("Script killed by user");
  await replica.running.untilLogged("Connection with master lost");
  expect(await client.must("GET", "{b}late")).toBe("1");
  await cluster.untilInSync();
});

test("during an endless script a node answers on old and new links, and changes its role only afterwards", async () => {
  const client = await primary.running.connect();
  const reply = client.call("EVAL", "while true do redis.call('GET', KEYS[1]) end", 1, "b");
  await until(async () => String(await primary.call("PING")).includes("BUSY"));
  const pongAt = async (member: ClusterMember): Promise<number> => {
    const lines = String(await member.must("CLUSTER", "NODES")).split("\n");
    return Number(lines.find((line) => line.startsWith(primary.id))?.split(" ")[5]);
  };
  await cluster.member(2).kill();
  await cluster.member(2).start();
  const laterMs = Date.now() + 1000;
  for (const member of cluster.members.slice(1)) {
    await until(async () => (await pongAt(member)) > laterMs, 20_000);
  }
  // This needs the votes of two primaries.
  await cluster.member(1).kill();
  await replica.must("CLUSTER", "FAILOVER", "FORCE");
  await primary.running.untilLogged("Reconfiguring myself as a replica", 20_000);
  await primary.must("SCRIPT", "KILL");
  expect(String(await reply)).toContain("Script killed by user");
  await until(
    async () => (await primary.fields("replication")).get("master_link_status") === "up",
    20_000,
  );
});

test("an import of slots neither adds nor deletes keys in the middle of a script", async () => {
  const args = ["--busy-reply-threshold", "10"];
  const pair = await TestCluster.start({
    kinds: ["atoll", "atoll"],
    nodeTimeoutMs: scaled(15_000),
    args,
  });
  try {
    await pair.form(2);
    const target = pair.member(1);
    const stream = await target.running.connect();
    const caller = await target.running.connect();
    const job = ["SOURCE", pair.member(0).id, "NAME", "a".repeat(40), "SLOTSRANGE", 0, 5000];
    await stream.must("CLUSTER", "SYNCSLOTS", "BEGIN", ...job);
    const watch = `local first = redis.call('INFO', 'keyspace')
      while redis.call('INFO', 'keyspace') == first do end`;
    const duringScript = async (disturb: () => unknown, keysAfter: number): Promise<void> => {
      const reply = caller.call("EVAL", watch, 0);
      await until(async () => String(await target.call("PING")).includes("BUSY"), 10_000);
      disturb();
      await settle(target);
      expect(await target.call("SCRIPT", "KILL")).toBe("OK");
      await reply;
      const keyCount = () => target.call("CLUSTER", "COUNTKEYSINSLOT", hashSlot("b"));
      await until(async () => (await keyCount()) === keysAfter, 10_000);
    };
    await duringScript(() => stream.call("SET", "b", 1).catch(() => undefined), 1);
    await duringScript(() => stream.close(), 0);
    caller.close();
  } finally {
    await pair.stop();
  }
});
