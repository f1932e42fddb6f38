/** What may happen on the target of an atomic migration while the keys arrive. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { runAtollAs } from "../../../support/clients/clients.ts";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import { encodeCommand, type RespClient } from "../../../support/clients/resp-client.ts";
import { type ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { until } from "../../../support/servers/server.ts";

const WAIT_MS = 30_000;
let cluster: TestCluster;
let source: ClusterMember;
let target: ClusterMember;
let replica: ClusterMember;

beforeAll(async () => {
  const args = ["--appendonly", "yes", "--enable-debug-command", "yes"];
  cluster = await TestCluster.start({
    kinds: Array(3).fill("atoll"),
    args,
    nodeTimeoutMs: scaled(15_000),
  });
  await cluster.form(2, () => 1);
  [source, target, replica] = [cluster.member(0), cluster.member(1), cluster.member(2)];
});

afterAll(() => cluster.stop());

const keysOf = async (member: ClusterMember, tag: string): Promise<number> =>
  Number(await member.call("CLUSTER", "COUNTKEYSINSLOT", hashSlot(tag)));

const migrate = (tag: string): Promise<unknown> =>
  source.must(
    "CLUSTER",
    "MIGRATESLOTS",
    "SLOTSRANGE",
    hashSlot(tag),
    hashSlot(tag),
    "NODE",
    target.id,
  );

/** Returns the fields of the newest job when it has ended. */
async function outcome(member = source): Promise<string> {
  const newest = async () =>
    String(((await member.must("CLUSTER", "GETSLOTMIGRATIONS")) as unknown[])[0]);
  await until(async () => /state,(success|failed)/.test(await newest()), WAIT_MS);
  return newest();
}

/** Starts a migration that would take a minute, and waits until `receiver` has some of its keys. */
async function beginSlowly(tag: string, receiver: ClusterMember): Promise<void> {
  await source.must("DEBUG", "POPULATE", 30_000, `{${tag}}`, 100);
  await source.must("CONFIG", "SET", "rdb-key-save-delay", 2000);
  await migrate(tag);
  await until(async () => (await keysOf(receiver, tag)) > 0, WAIT_MS);
}

async function expectNothingLeft(tag: string): Promise<void> {
  expect(await outcome()).toContain("failed");
  await source.must("CONFIG", "SET", "rdb-key-save-delay", 0);
  await until(async () => (await keysOf(target, tag)) === 0, WAIT_MS);
  expect(String(await target.must("CLUSTER", "NODES"))).not.toContain("[");
}

/** Acts as the source of a migration, of which the real source knows nothing. Returns when the keys have arrived. */
async function sendKeys(tag: string, lines: readonly string[]): Promise<RespClient> {
  const sender = await target.running.connect();
  const range = ["SLOTSRANGE", hashSlot(tag), hashSlot(tag)];
  await sender.must("CLUSTER", "SYNCSLOTS", "BEGIN", "SOURCE", source.id, "NAME", tag, ...range);
  for (const line of lines) sender.send(encodeCommand(line.split(" ")));
  expect(await sender.must("CLUSTER", "SYNCSLOTS", "MARK")).toBe("SAVED");
  expect(await sender.next()).toBe("ACK");
  return sender;
}

test.each(["FLUSHDB", "FLUSHALL"])(
  "%s on the target ends the migration, and the source keeps its keys",
  async (command) => {
    const isOfSource = async (tag: string) => (await source.call("GET", `{${tag}}`)) === null;
    let tag = command;
    while (!(await isOfSource(tag))) tag += "x";
    await beginSlowly(tag, target);
    await target.must(command);
    await expectNothingLeft(tag);
    expect(await keysOf(source, tag)).toBe(30_000);
    await source.must("FLUSHALL");
  },
);

test("arriving keys are not evicted, and the job fails when no others are left", async () => {
  const lines = Array.from({ length: 200 }, (_, at) => `SET {g}${at} 1 EX 1000`);
  const sender = await sendKeys("g", lines);
  const limit = Number((await target.fields("memory")).get("used_memory")) + 8_000_000;
  for (const policy of ["allkeys-lru", "allkeys-random", "volatile-ttl"]) {
    await target.must("SETRANGE", "a", 16_000_000, 1);
    await target.must("EXPIRE", "a", 2000);
    await target.must("CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", limit);
    await until(async () => (await keysOf(target, "a")) === 0, WAIT_MS);
    await target.must("CONFIG", "SET", "maxmemory", 0);
    expect(await keysOf(target, "g")).toBe(200);
  }
  await target.must("CONFIG", "SET", "maxmemory", 1);
  const result = await outcome(target);
  await target.must("CONFIG", "SET", "maxmemory-policy", "noeviction", "maxmemory", 0);
  sender.close();
  expect(result).toContain("maxmemory");
});

test("arriving keys cause no keyspace notifications: the source sends those", async () => {
  const listener = await target.running.connect();
  await listener.must("SUBSCRIBE", "__keyevent@0__:set");
  await target.must("CONFIG", "SET", "notify-keyspace-events", "E$");
  const sender = await sendKeys("r", ["SET r 1"]);
  await target.must("SET", "a", 1);
  await target.must("CONFIG", "SET", "notify-keyspace-events", "");
  expect(await listener.next()).toEqual(["message", "__keyevent@0__:set", "a"]);
  await target.must("DEL", "a");
  for (const client of [listener, sender]) client.close();
});

test("the connection of an earlier attempt does not take the keys with it when it closes", async () => {
  const sender = await sendKeys("n", []);
  await source.must("SET", "n", "moved");
  await migrate("n");
  expect(await outcome()).toContain("success");
  sender.close();
  const jobs = async () => String(await target.must("CLUSTER", "GETSLOTMIGRATIONS"));
  await until(async () => !(await jobs()).includes("streaming"));
  expect(await target.must("GET", "n")).toBe("moved");
});

test("a slot that has got another owner meanwhile is not taken", async () => {
  const sender = await sendKeys("k", []);
  // The source must not claim the slot again, and the cron must not notice the change first.
  source.pause();
  await target.must("DEBUG", "PAUSE-CRON", 1);
  await until(async () => {
    await target.call("CLUSTER", "DELSLOTS", hashSlot("k"));
    return (await target.fields("cluster")).get("cluster_slots_assigned") === "16383";
  });
  const reply = await sender.call("CLUSTER", "SYNCSLOTS", "PAUSED");
  await target.must("DEBUG", "PAUSE-CRON", 0);
  source.resume();
  expect(String(reply)).toContain("Another node has taken the slots");
  sender.close();
  await cluster.untilOk();
});

test("SETSLOT cannot change a slot that is moving, and one that the source has lost is not offered", async () => {
  const slot = hashSlot("s");
  await beginSlowly("s", target);
  const replies = [
    await source.call("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id),
    await target.call("CLUSTER", "SETSLOT", slot, "NODE", target.id),
  ];
  await source.must("CLUSTER", "DELSLOTS", slot);
  await source.must("CONFIG", "SET", "rdb-key-save-delay", 0);
  expect(String(replies)).toMatch(/Slot export in progress.*Slot import in progress/);
  await expectNothingLeft("s");
  await source.must("CLUSTER", "ADDSLOTS", slot);
  await cluster.untilOk();
});

test("a replica hides the copies, and deletes them as primary although the source knows of no job", async () => {
  await sendKeys("w", ["SET w 1"]);
  await until(async () => String(await replica.must("KEYS", "w")) === "", WAIT_MS);
  expect(await keysOf(replica, "w")).toBe(1);
  // TAKEOVER drops what the replica has not got yet, such as the deletions that end the test before.
  await until(async () => (await keysOf(replica, "s")) === 0, WAIT_MS);
  await replica.must("CLUSTER", "FAILOVER", "TAKEOVER");
  [target, replica] = [replica, target];
  await until(async () => (await keysOf(target, "w")) === 0, WAIT_MS);
  await cluster.untilOk();
});

test("a primary gives no slots away while its replica is taking over", async () => {
  const authRequest = 5;
  await source.must("DEBUG", "DROP-CLUSTER-PACKET-FILTER", authRequest);
  await replica.must("CLUSTER", "FAILOVER");
  await target.running.untilLogged("Manual failover requested");
  await target.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 9000, 9000, "NODE", source.id);
  const result = await outcome(target);
  await source.must("DEBUG", "DROP-CLUSTER-PACKET-FILTER", -1);
  await replica.must("CLUSTER", "FAILOVER", "TAKEOVER");
  [target, replica] = [replica, target];
  await cluster.untilOk();
  expect(result).toContain("A replica is taking over");
});

test("keys and fields do not expire before the source has sent its later writes", async () => {
  const sender = await target.running.connect();
  const range = ["SLOTSRANGE", hashSlot("b"), hashSlot("b")];
  await sender.must("CLUSTER", "SYNCSLOTS", "BEGIN", "SOURCE", source.id, "NAME", "job", ...range);
  const commands = [
    "SET {b}text 1",
    "PEXPIREAT {b}text 1000",
    "HSET {b}hash f 1",
    "HPEXPIREAT {b}hash 1000 FIELDS 1 f",
  ];
  // These get no replies.
  sender.pipeline(commands.map((line) => line.split(" "))).catch(() => undefined);
  await until(async () => (await keysOf(target, "b")) === 2, WAIT_MS);
  // A key of the target's own shows when the expiry cycle has run.
  await target.must("SET", "a", 1, "PX", 1200);
  await until(async () => (await keysOf(target, "a")) === 0, WAIT_MS);
  expect(await keysOf(target, "b")).toBe(2);
  sender.close();
});

test("functions move with the keys, unless these do not fit", async () => {
  await source.must(
    "FUNCTION",
    "LOAD",
    "#!lua name=one\nredis.register_function('one', function() return 1 end)",
  );
  await source.must("SET", "c", 1);
  await target.must("CONFIG", "SET", "maxmemory", 1);
  await migrate("c");
  await expectNothingLeft("c");
  expect(await outcome()).toContain("maxmemory");
  await target.must("CONFIG", "SET", "maxmemory", 0);
  await migrate("c");
  expect(await outcome()).toContain("success");
  expect(await target.must("FCALL", "one", 1, "c")).toBe(1);
});

test("a replica that replaces the target deletes what had arrived", async () => {
  await beginSlowly("f", replica);
  await replica.must("CLUSTER", "FAILOVER", "TAKEOVER");
  [target, replica] = [replica, target];
  await expectNothingLeft("f");
  await cluster.untilOk();
});

test("a target that has crashed deletes what had arrived, but not the keys from MIGRATE", async () => {
  await replica.kill();
  await target.must("CLUSTER", "FORGET", replica.id);
  await target.must("DEBUG", "POPULATE", 1, "{j}");
  await target.must("BGREWRITEAOF");
  await until(
    async () =>
      /aof_rewrite_in_progress:0\s+aof_rewrite_scheduled:0/.test(String(await target.must("INFO"))),
    WAIT_MS,
  );
  await beginSlowly("f", target);
  await target.kill();
  await target.start();
  await until(async () => (await keysOf(target, "f")) === 0, WAIT_MS);
  expect(await keysOf(target, "j")).toBe(1);
  await target.must("CLUSTER", "SETSLOT", hashSlot("j"), "STABLE");
  await expectNothingLeft("f");
  await cluster.untilOk();
});

test("atoll cluster reshard moves key by key if the source lacks the password of the target", async () => {
  for (const each of [source, target]) await each.must("CONFIG", "SET", "requirepass", "secret");
  const line = `cluster reshard ${source.address} --from ${source.id} --to ${target.id} --slots 1 --yes -a secret`;
  const run = await runAtollAs("atoll", line.split(" "));
  expect(run).toMatchObject({ code: 0 });
  expect(run.output).toContain("Moving slot 0 from 127");
  for (const each of [source, target]) await each.must("CONFIG", "SET", "requirepass", "");
});

test("a migration ends when its silent target is no member any more", async () => {
  await beginSlowly("f", target);
  target.pause();
  await source.must("CLUSTER", "FORGET", target.id);
  expect(await outcome()).toContain("The target has failed");
});
