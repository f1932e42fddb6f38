/** The durable mode with real processes. While both replicas are stopped, no write can be confirmed. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { rmSync, statSync, truncateSync } from "node:fs";
import { hashSlot } from "../../../support/clients/hash-slot.ts";
import { type Argument, RespClient } from "../../../support/clients/resp-client.ts";
import { type ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import {
  durable,
  factsOf,
  folderOf,
  logOf,
  untilWhole,
  withFile,
} from "../../../support/cluster/durable.ts";
import { PlainCluster, sendAndEnd } from "../../../support/plain/plain.ts";
import { orSoak } from "../../../support/run/effort.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { freePort } from "../../../support/run/ports.ts";
import { elapse } from "../../../support/run/time.ts";
import { atollCommand, spawnServer, until } from "../../../support/servers/server.ts";

const FAILOVERS = orSoak(1, 3);

describe("output that could show a write waits for it", () => {
  const httpPort = freePort();
  let shard: PlainCluster;
  const open = (index = 0) => shard.connect(index);

  // The fourth node has no durable mode, and only carries clients.
  beforeAll(async () => {
    const rest = ["--http-port", `${httpPort}`, "--http-rest", "yes", "--http-rest-token", "t"];
    const ownArgs = [[...durable, ...rest], durable, durable];
    shard = await PlainCluster.start({
      shards: 1,
      replicas: 3,
      ownArgs,
      nodeTimeoutMs: scaled(20_000),
    });
    await shard.member(0).must("CONFIG", "SET", "notify-keyspace-events", "K$");
  });
  afterAll(() => shard.stop());

  /** Each action must make the primary hold output for one more client. Returns their results. */
  async function held(...actions: (() => Promise<unknown>)[]): Promise<unknown[]> {
    const primary = await untilWhole(shard.cluster);
    const results: Promise<unknown>[] = [];
    let answered = 0;
    for (const index of [1, 2]) shard.member(index).pause();
    try {
      for (const action of actions) {
        results.push(action().finally(() => answered++));
        await until(async () => (await factsOf(primary)).heldClients >= results.length);
      }
      expect(answered).toBe(0);
      shard.member(1).resume();
      return await Promise.all(results);
    } finally {
      for (const index of [1, 2]) shard.member(index).resume();
    }
  }

  const call =
    (index: number, ...words: Argument[]) =>
    async () =>
      (await open(index)).rawCall(...words);
  const push = (client: RespClient) => () => until(() => client.pushes.length > 0, 20_000);

  test("reads and errors, on the usual port, the plain port, a tunnel and REST", async () => {
    const headers = { authorization: "Bearer t" };
    const results = await held(
      call(0, "SET", "a", "x"),
      call(3, "GET", "a"),
      call(0, "LLEN", "a"),
      call(0, "DBSIZE"),
      call(0, "EVAL_RO", "return redis.call('GET', 'a')", 0),
      () => sendAndEnd(shard.member(0).port, "CLUSTER COUNTKEYSINSLOT 15495\r\n"),
      async () => (await fetch(`http://127.0.0.1:${httpPort}/get/a`, { headers })).text(),
    );
    const value = "$1\r\nx\r\n";
    const wrong = expect.stringContaining("WRONGTYPE");
    expect(results).toEqual(["+OK\r\n", value, wrong, ":1\r\n", value, ":1\r\n", '{"result":"x"}']);
    expect(await factsOf(shard.member(0))).toMatchObject({
      heldBytes: 0,
      waits: 7,
      closedClients: 0,
    });
  });

  test("reads wait for the majority also when all writes are committed", async () => {
    await (await open()).must("SET", "fresh", "x");
    const headers = { authorization: "Bearer t" };
    const results = await held(
      call(0, "GET", "fresh"),
      call(3, "GET", "fresh"),
      call(0, "KEYS", "fre*"),
      () => sendAndEnd(shard.member(0).port, "GET fresh\r\nREADONLY\r\nRESET\r\n"),
      call(0, "SETNX", "fresh", "y"),
      call(0, "BLPOP", "empty", "0.01"),
      () => sendAndEnd(shard.member(0).port, "MULTI\r\nGET fresh\r\nEXEC\r\n"),
      async () => (await fetch(`http://127.0.0.1:${httpPort}/get/fresh`, { headers })).text(),
    );
    const value = "$1\r\nx\r\n";
    expect(results).toEqual([
      ...[value, value, "*1\r\n$5\r\nfresh\r\n", `${value}+OK\r\n+RESET\r\n`, ":0\r\n", "*-1\r\n"],
      ...[`+OK\r\n+QUEUED\r\n*1\r\n${value}`, '{"result":"x"}'],
    ]);
  });

  test("READONLY, the directive, and commands without data need no round trip", async () => {
    const primary = await untilWhole(shard.cluster);
    const client = await open();
    const carried = await open(3);
    await client.must("SET", "stale", "x");
    for (const index of [1, 2]) shard.member(index).pause();
    try {
      expect(await client.pipeline([["PING"], ["PUBLISH", "c", 1]])).toEqual(["PONG", 0]);
      await primary.must("CONFIG", "SET", "cluster-durable-stale-reads", "yes");
      expect(await client.must("GET", "stale")).toBe("x");
      expect((await factsOf(primary)).hasFreshReads).toBe(false);
      await primary.must("CONFIG", "SET", "cluster-durable-stale-reads", "no");
      expect((await factsOf(primary)).hasFreshReads).toBe(true);
      for (const each of [client, carried]) {
        await each.must("READONLY");
        expect(await each.must("GET", "stale")).toBe("x");
      }
    } finally {
      for (const index of [1, 2]) shard.member(index).resume();
    }
  });

  test("a client that half-closes, resets or quits still gets its replies", async () => {
    const ports = [shard.member(0).port, shard.plainPort(0), shard.plainPort(3)];
    for (const port of ports) {
      const results = await held(
        () => sendAndEnd(port, "SET b 1\r\nBLPOP none 0\r\n"),
        () => sendAndEnd(port, "EXISTS b\r\nRESET\r\nQUIT\r\n"),
      );
      expect(results).toEqual(["+OK\r\n", ":1\r\n+RESET\r\n+OK\r\n"]);
    }
  });

  test("a woken BLPOP, and an EXEC that WATCH aborts", async () => {
    const waiter = await open(3);
    const watcher = await open();
    const popped = waiter.call("BLPOP", "jobs", 0);
    await watcher.pipeline([["WATCH", "jobs"], ["MULTI"]]);
    await until(async () => /blocked_clients:1/.test(String(await shard.member(0).call("INFO"))));
    const results = await held(
      call(0, "RPUSH", "jobs", "j"),
      () => popped,
      () => watcher.call("EXEC"),
    );
    expect(results).toEqual([":1\r\n", ["jobs", "j"], null]);
  });

  test("key events, invalidations and MONITOR", async () => {
    const subscriber = await open();
    const cache = await open();
    const monitor = await open();
    await subscriber.must("SUBSCRIBE", "__keyspace@0__:c");
    await cache.pipeline([
      ["HELLO", 3],
      ["CLIENT", "TRACKING", "ON", "BCAST"],
    ]);
    await monitor.must("MONITOR");
    const shown = () => until(() => monitor.leftover.includes('"SET"'), 20_000);
    const [, event] = await held(
      call(0, "SET", "c", 1),
      () => subscriber.next(),
      push(cache),
      shown,
    );
    expect(event).toEqual(["message", "__keyspace@0__:c", "set"]);
    for (const client of [subscriber, cache, monitor]) client.close();
  });

  test("what leaves in the middle of a transaction or script", async () => {
    const client = await open();
    const subscriber = await open();
    await subscriber.must("SUBSCRIBE", "news");
    const script = "redis.call('SET', 'd', 1) redis.call('PUBLISH', 'news', ('x'):rep(2^20))";
    await held(call(0, "EVAL", script, 0), () => subscriber.next());
    await client.pipeline([
      ["MULTI"],
      ["SETRANGE", "d", 1 << 20, "x"],
      ["GET", "d"],
      ["LASTSAVE"],
      ["GET", "d"],
    ]);
    await held(() => {
      client.send("EXEC\r\n");
      return until(() => client.leftover !== "", 20_000);
    });
  });

  test("a client with too many held replies stops, and continues", async () => {
    const client = await open();
    await client.must("SETRANGE", "e", 1 << 20, "x");
    const reads = Array.from({ length: 40 }, () => ["GET", "e"]);
    let heldBytes = 0;
    const look = async () => {
      await elapse(300);
      heldBytes = (await factsOf(shard.member(0))).heldBytes;
      return (await open()).call("EXISTS", "e");
    };
    const [replies] = await held(() => client.pipeline([["SET", "f", 1], ...reads]), look);
    expect(replies).toHaveLength(41);
    expect(heldBytes).toBeWithin(1 << 20, 20 << 20);
  });

  test("WAITAOF and writes that replicas do not get are answered", async () => {
    const client = await open();
    const script = "redis.set_repl(redis.REPL_NONE) return redis.call('INCR', 'own')";
    const commands = [
      ["EVAL", script, 0],
      ["SET", "g", 1],
      ["WAITAOF", 1, 2, 0],
    ];
    expect(await client.pipeline(commands)).toEqual([1, "OK", [1, 2]]);
  });

  test("nothing turns the mode off, or gives it a second shard", async () => {
    const refusal = async (line: string) => String(await shard.member(0).call(...line.split(" ")));
    const { id } = shard.member(3);
    expect(await refusal("CONFIG SET cluster-durable no")).toContain("cannot be turned off");
    expect(await refusal("CONFIG SET appendonly no")).toContain("cluster-durable needs");
    expect(await refusal("CLUSTER DELSLOTS 1")).toContain("one shard");
    expect(await refusal(`CLUSTER SETSLOT 1 MIGRATING ${id}`)).toContain("one shard");
    expect(await refusal(`CLUSTER MIGRATESLOTS SLOTSRANGE 1 1 NODE ${id}`)).toContain("one shard");
    expect(await held(call(0, "SET", "h", 1))).toEqual(["+OK\r\n"]);
  });
});

describe("a shard that was switched while it ran", () => {
  let shard: PlainCluster;
  const others = (primary: ClusterMember) =>
    shard.cluster.members.filter((each) => each !== primary) as [ClusterMember, ClusterMember];

  beforeAll(async () => {
    shard = await PlainCluster.start({
      shards: 1,
      replicas: 2,
      args: withFile,
      nodeTimeoutMs: scaled(2000),
    });
  });
  afterAll(() => shard.stop());

  /** Counts up until the action has ended or the node redirects. No reply may be missing. */
  async function countDuring(primary: ClusterMember, action: () => Promise<unknown>) {
    const client = await primary.running.connect();
    let isOver = false;
    let count = Number(await client.must("INCR", "count"));
    const ended = action().finally(() => {
      isOver = true;
    });
    while (!isOver) {
      const reply = await client.call("INCR", "count");
      if (/MOVED/.test(String(reply))) break;
      expect(reply).toBe(++count);
    }
    await ended;
    expect(await (await untilWhole(shard.cluster)).call("GET", "count")).toBe(String(count));
  }

  test("the switch causes no error", () =>
    countDuring(shard.member(0), async () => {
      for (const index of [2, 1, 0])
        await shard.member(index).must("CONFIG", "SET", "cluster-durable", "yes");
      await untilWhole(shard.cluster);
    }));

  test("a planned failover closes no client", async () => {
    for (let round = 0; round < FAILOVERS; round++) {
      const primary = await untilWhole(shard.cluster);
      await countDuring(primary, async () => {
        await others(primary)[0].must("CLUSTER", "FAILOVER");
        await until(async () => (await factsOf(primary)).state === "none");
      });
    }
  });

  test("a planned failover answers every read, or redirects it", async () => {
    for (let round = 0; round < FAILOVERS; round++) {
      const primary = await untilSettled();
      const readers = [["PING"], ["WATCH", "count"], ["BLPOP", "none", "0.001"]].map(
        async (first) => {
          const client = await primary.running.connect();
          while (!/MOVED/.test(String(await client.pipeline([first, ["GET", "count"]]))));
        },
      );
      await others(primary)[0].must("CLUSTER", "FAILOVER");
      await Promise.all(readers);
      expect((await factsOf(primary)).closedClients).toBe(0);
    }
  });

  test("a client of a former primary gets no stale reply, also in a pipeline without keys", async () => {
    const primary = await untilWhole(shard.cluster);
    const fresh = await primary.running.connect();
    const stale = await primary.running.connect();
    await stale.must("READONLY");
    for (const client of [fresh, stale]) await client.must("KEYS", "count");
    const [heir] = others(primary);
    await heir.must("CLUSTER", "FAILOVER");
    await until(async () => (await primary.must("ROLE"))[0] === "slave");
    fresh.send("PING\r\nGET count\r\nKEYS count\r\nDBSIZE\r\n");
    await fresh.untilClosed();
    const moved = (slot) => `-MOVED ${slot} 127.0.0.1:${heir.port}\r\n`;
    expect(fresh.leftover).toBe(`+PONG\r\n${moved(hashSlot("count"))}${moved(0)}`);
    for (const client of [stale, await primary.running.connect()])
      expect(await client.call("KEYS", "count")).toEqual(["count"]);
  });

  test("without a majority, a client that waits is closed, and later commands do not run", async () => {
    const primary = await untilWhole(shard.cluster);
    await primary.must("CONFIG", "SET", "cluster-allow-reads-when-down", "yes");
    const waiter = await primary.running.connect();
    await waiter.must("GET", "open");
    waiter.send("WAIT 3 0\r\n");
    for (const member of others(primary)) member.pause();
    const client = await primary.running.connect();
    client.send("SET open 1\r\n");
    await client.untilClosed(20_000);
    await waiter.untilClosed();
    expect(client.leftover).toBe("");
    for (const line of ["GET open", "KEYS *", "FLUSHALL", "SET late 1", "EVAL return(1) 0"])
      expect(String(await primary.call(...line.split(" ")))).toContain("CLUSTERDOWN");
    expect(await factsOf(primary)).toMatchObject({ state: "refusing", closedClients: 1 });
    expect(await primary.call("CLUSTER", "INFO")).toContain("cluster_state:fail");
    for (const member of others(primary)) member.resume();
    expect(await (await untilWhole(shard.cluster)).call("GET", "late")).toBeNull();
  });

  test("a primary that is cut off refuses reads, also without keys, unless they may be stale", async () => {
    const primary = await untilWhole(shard.cluster);
    await primary.must("SET", "cut", 1);
    await primary.must("CONFIG", "SET", "cluster-allow-reads-when-down", "no");
    const client = await primary.running.connect();
    const blocked = await primary.running.connect();
    const popped = blocked.call("BLPOP", "none", 0);
    await until(async () => /blocked_clients:1/.test(String(await primary.call("INFO"))));
    await client.must("GET", "cut");
    for (const member of others(primary)) member.pause();
    try {
      const late = await primary.running.connect();
      late.send("BLPOP none 0\r\n");
      client.send("KEYS cut\r\n");
      await late.untilClosed(20_000);
      await client.untilClosed(20_000);
      expect(client.leftover).toBe("");
      expect(String(await popped)).toContain("CLUSTERDOWN");
      const other = await primary.running.connect();
      expect(String(await other.call("KEYS", "cut"))).toContain("CLUSTERDOWN");
      expect(await other.pipeline([["READONLY"], ["KEYS", "cut"], ["READWRITE"]])).toEqual([
        "OK",
        ["cut"],
        "OK",
      ]);
      await primary.must("CONFIG", "SET", "cluster-allow-reads-when-down", "yes");
      expect(await other.call("GET", "cut")).toBe("1");
    } finally {
      for (const member of others(primary)) member.resume();
    }
  });

  /** Returns the primary once all nodes have its term and suspect nobody. Nodes that were frozen may hold an election first. */
  async function untilSettled() {
    const { runningMembers } = shard.cluster;
    await until(async () => {
      const { term } = await factsOf(await untilWhole(shard.cluster));
      for (const member of runningMembers) {
        const nodes = String(await member.must("CLUSTER", "NODES"));
        if (/fail|disconnected/.test(nodes) || (await factsOf(member)).term !== term) return false;
      }
      return true;
    });
    return untilWhole(shard.cluster);
  }

  test.each(["FORCE", "TAKEOVER"])("%s succeeds while the primary serves reads", async (how) => {
    // A primary that steps down may close a connection that has used data, so the test watches on new ones.
    for (const member of shard.cluster.runningMembers) member.dropConnection();
    for (let round = 0; round < FAILOVERS; round++) {
      const primary = await untilSettled();
      // The heir serves only if it has all confirmed writes, and it may have been the primary until a moment ago.
      await primary.must("SET", "round", round);
      await primary.must("WAITAOF", 1, 2, 0);
      const readers = Array.from({ length: 4 }, async () => {
        const client = await primary.running.connect();
        while (
          !/MOVED|closed/.test(String(await client.call("GET", "count").catch(() => "closed")))
        );
      });
      const [heir] = others(primary);
      const { term } = await factsOf(primary);
      await heir.must("CLUSTER", "FAILOVER", how);
      await until(async () => (await factsOf(heir)).state === "confirming", scaled(4000));
      await Promise.all(readers);
      expect((await factsOf(heir)).term).toBe(term + 1);
    }
  });

  test("the reads of a turn share one PING", async () => {
    const primary = await untilWhole(shard.cluster);
    const offset = async () => Number((await primary.must("ROLE"))[1]);
    const before = await offset();
    const client = await primary.running.connect();
    await client.pipeline(Array(50).fill(["GET", "count"]));
    // One more may be that of the period.
    expect([14, 28]).toContain((await offset()) - before);
  });

  test("pings and reads cause no write to the disk", async () => {
    const primary = await untilWhole(shard.cluster);
    await primary.must("CONFIG", "SET", "repl-ping-replica-period", 1);
    await primary.must("SET", "idle", 1);
    await primary.must("WAITAOF", 1, 2, 0);
    const sizes = () => shard.cluster.members.map((member) => statSync(logOf(member)).size);
    const before = sizes();
    for (let read = 0; read < 200; read++) await primary.must("GET", "idle");
    await elapse(2200);
    expect(sizes()).toEqual(before);
  });

  test("the mode and the data outlast a rewrite and the death of all, without the directive", async () => {
    const { members } = shard.cluster;
    for (const member of members) {
      await member.must("BGREWRITEAOF");
      await until(async () => /aof_rewrite_in_progress:0/.test(String(await member.call("INFO"))));
    }
    await Promise.all(members.map((member) => member.kill()));
    await Promise.all(members.map((member) => member.start()));
    expect(await (await untilWhole(shard.cluster)).call("GET", "idle")).toBe("1");
  });

  test.each(["cut", "deleted"])(
    "a primary whose file is %s does not win with a replica that is behind",
    async (loss) => {
      const primary = await untilWhole(shard.cluster);
      const [behind] = others(primary);
      await behind.kill();
      await primary.must("SET", "early", 1);
      await primary.must("WAITAOF", 1, 1, 0);
      const { size } = statSync(logOf(primary));
      await primary.must("SET", loss, 1);
      await primary.kill();
      if (loss === "cut") truncateSync(logOf(primary), size);
      else rmSync(folderOf(primary), { recursive: true });
      await Promise.all([behind.start(), primary.start()]);
      expect(await (await untilWhole(shard.cluster)).call("GET", loss)).toBe("1");
    },
  );

  test("a crash right after an orderly stop and a start leaves the copies whole", async () => {
    const { members } = shard.cluster;
    await Promise.all(members.map((member) => member.running.signal("SIGTERM")));
    for (const member of members) {
      await member.untilEnded();
      await member.start();
      await member.kill();
    }
    await Promise.all(members.map((member) => member.start()));
    expect(await (await untilWhole(shard.cluster)).call("GET", "idle")).toBe("1");
  });

  test("a member gets no snapshot that is older than its request", async () => {
    const primary = await untilWhole(shard.cluster);
    const { term } = await factsOf(primary);
    await primary.must("CONFIG", "SET", "rdb-key-save-delay", 200_000);
    const tool = await primary.running.connect();
    const member = await primary.running.connect();
    const offsetOf = async (client: RespClient) => {
      client.send("PSYNC ? -1\r\n");
      await until(() => /FULLRESYNC .*\r/.test(client.leftover), 20_000);
      return Number(/FULLRESYNC \w+ (\d+)/.exec(client.leftover)?.[1]);
    };
    await member.must("REPLCONF", "durable", `${"f".repeat(40)}:${term}`);
    const first = await offsetOf(tool);
    await primary.must("SET", "later", 1);
    expect(await offsetOf(member)).toBeGreaterThan(first);
    for (const client of [tool, member]) client.close();
    await primary.must("CONFIG", "SET", "rdb-key-save-delay", 0);
  });

  test("a primary that cannot write says so, and hands over", async () => {
    const primary = await untilWhole(shard.cluster);
    await primary.must("CONFIG", "SET", "replica-ignore-disk-write-errors", "yes");
    await primary.must("SET", "large", "x".repeat(100_000));
    const limit = (bytes: string) => Bun.$`prlimit --pid ${primary.pid} --fsize=${bytes}:`;
    await limit("50000");
    expect(await primary.call("SET", "full", 1)).toBe("OK");
    await until(async () => /cannot write its files/.test((await factsOf(primary)).trouble));
    await until(async () => (await factsOf(primary)).state === "none", 20_000);
    await limit("unlimited");
    expect(await (await untilWhole(shard.cluster)).call("GET", "full")).toBe("1");
  });

  test("a file that check-aof has cut makes no majority with a replica that is behind", async () => {
    const primary = await untilWhole(shard.cluster);
    const [behind, damaged] = others(primary);
    await behind.kill();
    await primary.must("SET", "sector", 1);
    await Promise.all([primary.kill(), damaged.kill()]);
    const text = await Bun.file(logOf(damaged)).text();
    await Bun.write(logOf(damaged), text.replace("$6\r\nsector", "?6\r\nsector"));
    await Bun.$`echo y | ${atollCommand()} check-aof --fix ${logOf(damaged)}`.quiet();
    await Promise.all([behind.start(), damaged.start()]);
    await until(async () => /^1 of 3 nodes/.test((await factsOf(damaged)).trouble), 20_000);
    await elapse(scaled(4000));
    await primary.start();
    expect(await (await untilWhole(shard.cluster)).call("GET", "sector")).toBe("1");
  });

  test("a replica that is reset returns as another node", async () => {
    const primary = await untilWhole(shard.cluster);
    const [replica] = others(primary);
    await replica.must("CLUSTER", "RESET", "SOFT");
    const id = String(await replica.must("CLUSTER", "MYID"));
    expect(id).not.toBe(replica.id);
    await replica.must("CLUSTER", "MEET", primary.host, primary.port);
    await until(async () => (await replica.call("CLUSTER", "REPLICATE", primary.id)) === "OK");
    await until(async () => !(await factsOf(primary)).memberIds.includes(replica.id), 20_000);
    expect((await factsOf(primary)).currentIds).toContain(id);
  });
});

test.each([
  [["--cluster-durable", "yes"], "needs 'cluster-enabled yes' and 'appendonly yes'"],
  [[...durable, "--cluster-witness", "yes"], "no witness"],
])("%j stops the start", async (args, text) => {
  const server = await spawnServer({ cluster: true, args });
  await server.untilLogged(text);
  expect(await server.process.exited).toBe(1);
  await server.stop();
});

test("writes do not wait for a primary that loads its files", async () => {
  const ownArgs = [["--key-load-delay", "2000", "--loading-process-events-interval-bytes", "1024"]];
  const shard = await PlainCluster.start({
    shards: 1,
    replicas: 2,
    args: durable,
    ownArgs,
    nodeTimeoutMs: scaled(20_000),
  });
  try {
    const primary = await untilWhole(shard.cluster);
    await (await shard.connect(0)).pipeline(Array.from({ length: 4000 }, () => ["INCR", "n"]));
    await primary.kill();
    const started = primary.start();
    await until(() => [1, 2].some((index) => /Leading term/.test(shard.member(index).log)), 20_000);
    const look = await RespClient.connect({ port: primary.port });
    expect(await look.call("INFO", "persistence")).toContain("\nloading:1");
    await started;
    expect(await (await untilWhole(shard.cluster)).call("GET", "n")).toBe("4000");
    // It has become a replica in the middle of its file, and none of those commands was redirected.
    expect(primary.log).toMatch(/Reconfiguring myself as a replica.*DB loaded from incr file/s);
    expect(primary.log).not.toContain("commands of the append only file");
  } finally {
    await shard.stop();
  }
});

test("a cluster of two shards cannot be switched", async () => {
  const cluster = await TestCluster.start({ kinds: ["atoll", "atoll"], args: withFile });
  try {
    await cluster.form(2);
    const reply = await cluster.member(0).call("CONFIG", "SET", "cluster-durable", "yes");
    expect(String(reply)).toContain("one shard, not 2");
    expect(await factsOf(cluster.member(0))).toBeUndefined();
  } finally {
    await cluster.stop();
  }
});
