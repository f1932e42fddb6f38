/** A node of a durable shard that returns gets only the writes that it lacks. The tests share one shard. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { closeSync, openSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { type ClusterMember, TestCluster } from "../../support/cluster/cluster.ts";
import { durable, factsOf, folderOf, logOf, untilWhole } from "../../support/cluster/durable.ts";
import { testUnfinishedSyncs } from "../../support/cluster/unfinished-sync.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { rewrite } from "../../support/servers/append-only.ts";
import { until } from "../../support/servers/server.ts";

let cluster: TestCluster;
let round = 0;

beforeAll(async () => {
  const args = [
    ...durable,
    ...["--cluster-databases", "4", "--enable-debug-command", "yes"],
    ...["--repl-backlog-size", "16kb", "--repl-ping-replica-period", "1"],
    // With small nodes, `MAXLEN ~` trims after a few entries.
    ...["--stream-node-max-entries", "4"],
  ];
  const kinds = ["atoll", "atoll", "atoll"] as const;
  cluster = await TestCluster.start({ kinds, args, nodeTimeoutMs: scaled(1500) });
  await cluster.form(1);
});
afterAll(() => cluster.stop());

/** Returns the nodes, the primary first. */
async function whole() {
  const primary = await untilWhole(cluster);
  return [primary, ...cluster.members.filter((each) => each !== primary)];
}

/** More than the backlog holds, with all that the stream has and a file lacks. It ends in database 2. */
async function write(primary: ClusterMember) {
  const client = await primary.running.connect();
  const key = (name) => `{a}${name}`;
  for (let count = 0; count < 10; count++) {
    const script = "redis.call('INCR', KEYS[1]) redis.call('SADD', KEYS[2], ARGV[1])";
    const replies = await client.pipeline([
      ["SELECT", count % 3],
      ["RPUSH", key("list"), `${round++} ${"x".repeat(4000)}`],
      ["EVAL", script, 2, key("count"), key("set"), round],
      ["SET", key(round), "\r\n#CHECK:0::00000000\r\n", "EX", 9999],
      ["XADD", key("stream"), "MAXLEN", "~", 5, "*", "round", round],
      ["INCRBYFLOAT", key("float"), 0.1],
      ["SELECT", 2],
      ["INCR", key("count")],
      ...(count % 8 === 0 ? [["WAIT", 1, 0]] : []),
    ]);
    expect(replies.filter((reply) => reply instanceof Error)).toEqual([]);
  }
  return client;
}

/** Runs the story. Afterwards all nodes must have the same data, and must have written no new base. */
async function expectNoCopy(story: () => Promise<unknown>) {
  const bases = () =>
    cluster.members.map((member) =>
      readFileSync(join(folderOf(member), "appendonly.aof.manifest"), "latin1"),
    );
  const before = bases();
  await story();
  await expectEqualData();
  expect(bases()).toEqual(before);
}

async function expectEqualData() {
  const [primary] = await whole();
  await primary.must("INCR", "check");
  await primary.must("WAITAOF", 1, 2, 0);
  const digests = await Promise.all(cluster.members.map((each) => each.must("DEBUG", "DIGEST")));
  expect(new Set(digests).size).toBe(1);
}

test("a replica that was off gets its writes from the primary's file, also in the selected database", async () => {
  const [primary, replica] = await whole();
  const client = await write(primary);
  await client.must("WAITAOF", 1, 2, 0);
  await expectNoCopy(async () => {
    await replica.kill();
    await client.must("INCR", "{a}count");
    await write(primary);
    await replica.start();
  });
  expect(primary.log).toContain("bytes of the append only file");
});

test("after the death of all, it gets them from the file of another replica", async () => {
  const [primary, behind, other] = await whole();
  await expectNoCopy(async () => {
    await behind.kill();
    await write(primary);
    await Promise.all([primary.kill(), other.kill()]);
    await Promise.all([behind.start(), other.start()]);
    await until(async () => (await other.call("SET", "alone", 1)) === "OK", 30_000);
    await primary.start();
  });
  expect(other.log).toContain("bytes of the append only file");
});

test("a replica that has missed only pings counts without the next one", async () => {
  const [primary, replica, other] = await whole();
  await primary.must("WAITAOF", 1, 2, 0);
  await replica.kill();
  const offset = async () => (await primary.fields("replication")).get("master_repl_offset");
  const before = await offset();
  await until(async () => (await offset()) !== before);
  await other.kill();
  await primary.must("SHUTDOWN", "NOSAVE", "NOW").catch(() => undefined);
  await primary.untilEnded();
  // Both have the same writes, so either may be elected.
  const pair = [primary, replica];
  for (const each of pair) each.args.push("--repl-ping-replica-period", "3600");
  await expectNoCopy(async () => {
    await Promise.all([primary.start(), replica.start()]);
    const allFacts = () => Promise.all(pair.map((each) => factsOf(each)));
    await until(async () => (await allFacts()).some(({ state }) => state === "confirming"), 30_000);
    await other.start();
  });
  for (const each of pair) {
    each.args.splice(-2);
    await each.must("CONFIG", "SET", "repl-ping-replica-period", 1);
  }
});

test("the nodes of an idle shard continue after a rewrite and the death of all", async () => {
  const [primary] = await whole();
  const offset = async () => (await primary.fields("replication")).get("master_repl_offset");
  for (const member of cluster.members) {
    // Each new file begins after another ping.
    const before = await offset();
    await until(async () => (await offset()) !== before);
    await rewrite(await member.running.connect());
  }
  await expectNoCopy(async () => {
    await Promise.all(cluster.members.map((member) => member.kill()));
    await Promise.all(cluster.members.map((member) => member.start()));
  });
});

test.each(["is killed", "is cut off"])(
  "a primary that %s takes back what nobody has",
  async (fate) => {
    const [primary, ...replicas] = await whole();
    await write(primary);
    await expectNoCopy(async () => {
      for (const replica of replicas) replica.pause();
      const client = await primary.running.connect();
      client.send(
        "SET lost 1\r\nFUNCTION LOAD \"#!lua name=lost\\nredis.register_function('f', function() end)\"\r\n",
      );
      await until(() => readFileSync(logOf(primary), "latin1").includes("name=lost"));
      if (fate === "is killed") await primary.kill();
      else primary.pause();
      await Promise.all(replicas.map((replica) => replica.kill()));
      await Promise.all(replicas.map((replica) => replica.start()));
      const leader = async () => {
        for (const each of replicas) if ((await factsOf(each)).state === "confirming") return each;
      };
      await until(
        async () => (await leader())?.call("GET", "lost").then((reply) => reply === null),
        30_000,
      );
      await write(await leader());
      if (fate === "is killed") await primary.start();
      else primary.resume();
    });
    expect(await primary.must("FUNCTION", "LIST")).toEqual([]);
    expect(readFileSync(logOf(primary), "latin1")).not.toContain("lost");
    expect(readFileSync(join(folderOf(primary), "appendonly.aof.cut-off"), "latin1")).toContain(
      "lost",
    );
  },
);

testUnfinishedSyncs(async () => {
  await expectEqualData();
  return whole();
});

test("a primary that cannot repeat a command of its file gives way to a replica", async () => {
  const [primary, ...replicas] = await whole();
  const script = `redis.set_repl(redis.REPL_REPLICA) redis.call('SET', '{a}old', 1)
    redis.set_repl(redis.REPL_ALL) redis.call('RENAME', '{a}old', '{a}new')`;
  await primary.must("EVAL", script, 1, "{a}old");
  await expectEqualData();
  await Promise.all(cluster.members.map((each) => each.kill()));
  await Promise.all(cluster.members.map((each) => each.start()));
  const [next] = await whole();
  expect(replicas).toContain(next);
  expect(await next.must("GET", "{a}new")).toBe("1");
  expect(primary.log).toContain("Some commands in the append only file failed");
  await expectEqualData();
});

test("a write that only the replicas have on disk leads to one copy after the death of all", async () => {
  const [primary] = await whole();
  const restartAll = async () => {
    await Promise.all(cluster.members.map((each) => each.kill()));
    await Promise.all(cluster.members.map((each) => each.start()));
  };
  await primary.must("EVAL", "redis.set_repl(redis.REPL_REPLICA) redis.call('SET', 'apart', 1)", 0);
  await primary.must("SET", "confirmed", 1);
  await expectEqualData();
  await restartAll();
  await expectEqualData();
  expect(await cluster.callCluster("GET", "confirmed")).toBe("1");
  await expectNoCopy(restartAll);
});

test("a replica gets all data if the primary's file has changed, or has other writes than the stream", async () => {
  const [primary, replica] = await whole();
  const spoil = {
    byte: async () => {
      await primary.must("SET", "reading", "1234 kWh");
      const at = readFileSync(logOf(primary)).indexOf("1234 kWh");
      const file = openSync(logOf(primary), "r+");
      writeSync(file, "9", at);
      closeSync(file);
    },
    script: () => {
      const script = "redis.set_repl(redis.REPL_AOF) redis.call('INCR', 'own')";
      return primary.must("EVAL", script, 0);
    },
  };
  for (const action of Object.values(spoil)) {
    await replica.kill();
    await action();
    await write(primary);
    await replica.start();
    await until(() =>
      /Full resync from master.*AOF rewrite terminated with success/s.test(replica.log),
    );
    await whole();
    await replica.must("READONLY");
    expect(await replica.must("GET", "reading")).toBe("1234 kWh");
    expect(readFileSync(logOf(primary)).includes("9234 kWh")).toBe(false);
  }
});
