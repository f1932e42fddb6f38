/** Restores of a cluster: by files that are put in place after a shutdown, and by `atoll cluster restore`. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { keyHashSlot } from "../../../../../src/base/redis/hash-slot.ts";
import { runAtollAs } from "../../../../support/clients/clients.ts";
import { type ClusterMember, TestCluster } from "../../../../support/cluster/cluster.ts";
import { scaled } from "../../../../support/run/machine-speed.ts";
import { atollCommand, until } from "../../../../support/servers/server.ts";

/** Each shard has one kind of restore, so that all share the starts. Node n + 4 is the replica of node n. */
const shards = ["rdb", "aof", "rdbOverAof", "afterCrash"] as const;
type Shard = (typeof shards)[number];
let cluster: TestCluster;
let backup = "";

const primaryOf = (shard: Shard): ClusterMember => cluster.member(shards.indexOf(shard));
const replicaOf = (shard: Shard): ClusterMember => cluster.member(shards.indexOf(shard) + 4);
const pathIn = (shard: Shard, name: string): string => join(primaryOf(shard).directory, name);
const roleOf = async (member: ClusterMember) => (await member.fields("replication")).get("role");
const backupOf = ({ id }: ClusterMember): string =>
  join(backup, readdirSync(backup).find((name) => name.includes(id)) ?? "");

function keyOf(shard: Shard): string {
  const keys = Array.from({ length: 50 }, (_, at) => `key${at}`);
  return keys.find((key) => keyHashSlot(key) >> 12 === shards.indexOf(shard)) ?? "";
}

async function setAll(value: string): Promise<void> {
  for (const shard of shards) await cluster.callCluster("SET", keyOf(shard), value);
  await untilReplicated();
}

async function untilReplicated(): Promise<void> {
  for (const member of cluster.members) {
    const fields = await member.fields("replication");
    if (fields.get("role") === "slave") continue;
    await member.must("PUBLISH", "moves", "the offset");
    expect(await member.must("WAIT", 1, 4000)).toBe(1);
  }
}

/** Returns the value on the first node of the shard and on the second. */
async function valuesOf(shard: Shard): Promise<unknown[]> {
  const members = [primaryOf(shard), replicaOf(shard)];
  for (const member of members) await member.must("READONLY");
  return Promise.all(members.map((member) => member.must("GET", keyOf(shard))));
}

async function tool(args: readonly string[], input = ""): Promise<string> {
  const command = [...atollCommand(), "cluster", ...args];
  const env = { ...process.env, TERM: "dumb" };
  const child = Bun.spawn(command, { env, stdin: Buffer.from(input), stderr: "ignore" });
  const output = await new Response(child.stdout).text();
  return `${await child.exited} ${output.trimEnd().split("\n").at(-1)}`;
}

beforeAll(async () => {
  const appendOnly = ["--appendonly", "yes"];
  cluster = await TestCluster.start({
    kinds: Array(8).fill("atoll"),
    args: ["--save", "3600 1", "--cluster-databases", "2"],
    ownArgs: { 1: appendOnly, 2: appendOnly },
    nodeTimeoutMs: scaled(2000),
  });
  await cluster.form(4);
  backup = join(cluster.member(0).directory, "backup");
  mkdirSync(backup);
  await setAll("backup");
  const first = primaryOf("rdb");
  const tag = `{${keyOf("rdb")}}`;
  await first.must("SELECT", 1);
  await first.must("HSET", `${tag}hash`, "field", "value");
  await first.must("PEXPIREAT", `${tag}hash`, 4_000_000_000_000);
  await first.must("SET", `${tag}large`, crypto.getRandomValues(Buffer.alloc(1_500_000)));
  await first.must("SELECT", 0);
  const library = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
  await first.must("FUNCTION", "LOAD", library);
  expect(await tool(["backup", first.address, backup])).toStartWith("0 [OK]");
  cpSync(pathIn("aof", "appendonlydir"), join(backup, "aof"), { recursive: true });
}, 120_000);
afterAll(() => cluster.stop());

test("files that are put in place after a shutdown win; after a crash they are kept", async () => {
  await setAll("later");
  const crashed = primaryOf("afterCrash");
  const replid = (await crashed.fields("replication")).get("master_replid") ?? "";
  await crashed.kill();
  await Promise.all(cluster.runningMembers.map((member) => member.running.signal("SIGTERM")));
  for (const shard of ["rdb", "rdbOverAof", "afterCrash"] as const) {
    cpSync(backupOf(primaryOf(shard)), pathIn(shard, "dump.rdb"));
  }
  rmSync(pathIn("aof", "appendonlydir"), { recursive: true });
  cpSync(join(backup, "aof"), pathIn("aof", "appendonlydir"), { recursive: true });
  // A restore must survive a crash before the replica has heard of it.
  await primaryOf("rdb").start();
  await primaryOf("rdb").running.untilLogged("Ready to accept connections");
  expect(primaryOf("rdb").log).toContain("This counts as a restore");
  await primaryOf("rdb").kill();
  // Once a replica has shown that it is ahead, no other one gets the older data.
  await crashed.start();
  await crashed.running.untilLogged("Ready to accept connections");
  expect(String(await crashed.call("PSYNC", replid, 1_000_000_000))).toContain("NOMASTERLINK");
  expect(String(await crashed.call("PSYNC", "?", -1))).toContain("another replica has");
  await crashed.kill();
  await Promise.all(cluster.members.map((member) => member.start()));
  await until(async () => (await roleOf(primaryOf("afterCrash"))) === "slave", 20_000);
  await cluster.untilOk();

  for (const shard of ["rdb", "aof", "rdbOverAof"] as const) {
    expect([shard, await roleOf(primaryOf(shard))]).toEqual([shard, "master"]);
    expect(await valuesOf(shard)).toEqual(["backup", "backup"]);
    const undo = join(replicaOf(shard).directory, "dump.rdb.replaced");
    expect(readFileSync(undo, "latin1")).toContain("later");
  }
  const retired = pathIn("rdbOverAof", "appendonlydir.before-restore/appendonly.aof.1.incr.aof");
  expect(readFileSync(retired, "latin1")).toContain("later");
  expect(await valuesOf("afterCrash")).toEqual(["later", "later"]);
  const kept = readFileSync(pathIn("afterCrash", "dump.rdb.replaced"));
  expect(kept.equals(readFileSync(backupOf(primaryOf("afterCrash"))))).toBe(true);
  expect(primaryOf("afterCrash").log).toContain("is kept as dump.rdb.replaced");
});

test("a replica takes over after a crash of a restored primary, a lost disk, and SHUTDOWN NOSAVE", async () => {
  await primaryOf("rdbOverAof").must("SAVE");
  await setAll("newest");
  await primaryOf("rdb").kill();
  await primaryOf("aof").running.signal("SIGTERM");
  for (const name of ["appendonlydir", "dump.rdb"])
    rmSync(pathIn("aof", name), { recursive: true });
  // This one has the file from its synchronization.
  const unsaved = replicaOf("afterCrash");
  await unsaved.callWithoutReply("SHUTDOWN", "NOSAVE");
  await unsaved.untilEnded();
  const returning = [primaryOf("rdb"), primaryOf("aof"), unsaved];
  await Promise.all(returning.map((member) => member.start()));
  for (const member of returning)
    await until(async () => (await roleOf(member)) === "slave", 20_000);
  await cluster.untilOk();
  for (const shard of shards) expect(await valuesOf(shard)).toEqual(["newest", "newest"]);
});

test("`restore` changes nothing without a yes, a whole backup, or the right to restore", async () => {
  const args = ["restore", cluster.member(0).address, backup];
  expect(await tool(args, "no\n")).toMatch(/^1 .*not confirmed. Nothing was changed/);
  const path = backupOf(primaryOf("afterCrash"));
  const whole = readFileSync(path);
  writeFileSync(path, whole.subarray(0, -12));
  expect(await tool([...args, "--yes"])).toMatch(/^1 .*Unexpected EOF.*Nothing was changed/);
  rmSync(path);
  expect(await tool([...args, "--yes"])).toMatch(/^1 .*has 0 RDB files of node/);
  writeFileSync(path, whole);
  await replicaOf("aof").must("ACL", "SETUSER", "default", "-restore");
  expect(await tool([...args, "--yes"])).toMatch(/^1 .*refuses keys: NOPERM/);
  await replicaOf("aof").must("ACL", "SETUSER", "default", "+restore");
  for (const shard of shards) expect(await valuesOf(shard)).toEqual(["newest", "newest"]);
});

test("`restore` gives the keys to today's primaries, and removes all others", async () => {
  const owner = replicaOf("rdb");
  const tag = `{${keyOf("rdb")}}`;
  await owner.must("FLUSHALL");
  await owner.must("FUNCTION", "FLUSH");
  await owner.must("SET", `${tag}surplus`, 1);
  const outcome = await tool(["restore", cluster.member(0).address, backup], "yes\n");
  expect(outcome).toEndWith(`[OK] 6 keys restored from: ${backup}`);
  for (const shard of shards) expect(await valuesOf(shard)).toEqual(["backup", "backup"]);
  expect(await owner.must("DBSIZE")).toBe(1);
  expect(await owner.must("FCALL", "one", 0)).toBe(1);
  await owner.must("SELECT", 1);
  expect(await owner.must("PEXPIRETIME", `${tag}hash`)).toBe(4_000_000_000_000);
  expect(await owner.must("STRLEN", `${tag}large`)).toBe(1_500_000);
});

test("`restore` warns beside a keeper", async () => {
  await cluster.member(0).must("CLUSTER", "KEEPER", "healthy", "nothing to do");
  const words = ["cluster", "restore", cluster.member(0).address, backup];
  expect((await runAtollAs("atoll", words)).errors).toContain("may interrupt the restore");
});
