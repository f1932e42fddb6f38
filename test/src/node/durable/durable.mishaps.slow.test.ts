/** The durable mode when a failure meets something else: a bad disk, a backup, a long script, or a crowd of clients. */

import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { diskAppendFiles } from "../../../../src/io/files/append-files.ts";
import type { ClusterMember } from "../../../support/cluster/cluster.ts";
import { durable, factsOf, folderOf, logOf, untilWhole } from "../../../support/cluster/durable.ts";
import { PlainCluster } from "../../../support/plain/plain.ts";
import { orSoak } from "../../../support/run/effort.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { unless } from "../../../support/run/needs.ts";
import { elapse } from "../../../support/run/time.ts";
import { rewrite, untilRewritten } from "../../../support/servers/append-only.ts";
import { atollCommand, spawnServer, until } from "../../../support/servers/server.ts";

let shard: PlainCluster;
afterEach(() => shard?.stop());

/** Returns the nodes, the primary first. */
async function start(nodeTimeoutMs: number, ...settings: (string | number)[]) {
  shard = await PlainCluster.start({ shards: 1, replicas: 2, args: durable, nodeTimeoutMs });
  const primary = await untilWhole(shard.cluster);
  if (settings.length > 0) await primary.must("CONFIG", "SET", ...settings);
  return [primary, ...shard.cluster.members.filter((each) => each !== primary)];
}

/** The replicas have fewer databases. */
async function startUnequal() {
  const ownArgs = ["16", "2", "1"].map((count) => ["--cluster-databases", count]);
  shard = await PlainCluster.start({
    shards: 1,
    replicas: 2,
    args: durable,
    ownArgs,
    nodeTimeoutMs: scaled(2000),
  });
  const primary = await untilWhole(shard.cluster);
  await primary.must("SET", "x", "zero");
  await primary.must("WAITAOF", 1, 2, 0);
  // The replica with one database would accept a full copy, and then be elected with the unconfirmed write.
  await primary.must("CONFIG", "SET", "repl-diskless-sync-delay", 600);
  return primary;
}

const untilCopies = (member: ClusterMember, count: number) =>
  until(async () => (await factsOf(member)).trouble.startsWith(`${count} of 3 nodes`), 20_000);

async function rewriteOn(member: ClusterMember) {
  const client = await member.running.connect();
  await untilRewritten(client);
  await rewrite(client);
}

const spin = (seconds: number) =>
  `local t = redis.call('TIME')[1] while redis.call('TIME')[1] - t <= ${seconds} do end`;

async function crashAndDamage(damaged: readonly ClusterMember[]) {
  await damaged[0].must("SET", "reading", "1234 kWh");
  await damaged[0].must("WAITAOF", 1, 2, 0);
  await Promise.all(shard.cluster.members.map((member) => member.kill()));
  for (const path of damaged.map(logOf))
    writeFileSync(path, readFileSync(path, "latin1").replace("1234 kWh", "9234 kWh"), "latin1");
}

test("a changed byte in the primary's file does not reach the other copies", async () => {
  const members = await start(scaled(2000));
  await crashAndDamage([members[0]]);
  const check = (at: number, ...options: string[]) =>
    Bun.$`${atollCommand()} check-aof ${options} ${logOf(members[at])}`.nothrow().quiet();
  const bad = await check(0);
  const good = await check(1);
  expect((await check(0, "--truncate-to-timestamp", "1")).text()).toContain("checksum");
  for (const member of members) await member.start();
  expect(await (await untilWhole(shard.cluster)).call("GET", "reading")).toBe("1234 kWh");
  expect(members.map(({ log }) => log.includes("checksum"))).toEqual([true, false, false]);
  expect([bad.exitCode, good.exitCode]).toEqual([1, 0]);
  expect(bad.text()).toContain("does not match its checksum");
});

test("when all files have changed, LOSE-DATA accepts one for good, also if its rewrite fails at first", async () => {
  const members = await start(scaled(2000));
  const [primary] = members;
  await crashAndDamage(members);
  for (const member of members) await member.start();
  await untilCopies(primary, 0);
  expect(readFileSync(logOf(primary), "latin1")).toContain("9234 kWh");
  const obstacle = logOf(primary).replace(/\d+(?=\.incr)/, (number) => `${Number(number) + 1}`);
  mkdirSync(obstacle);
  await primary.must("CLUSTER", "FAILOVER", "LOSE-DATA");
  await until(() => primary.log.split("AOF rewrite failed").length > 4);
  rmdirSync(obstacle);
  expect(await (await untilWhole(shard.cluster)).call("GET", "reading")).toBe("9234 kWh");
  await until(() => /AOF rewrite failed.*rewrite terminated with success/s.test(primary.log));
  await Bun.$`${atollCommand()} check-aof ${logOf(primary)}`.quiet();
});

const damages = {
  "is replaced": "cp -p *.incr.aof ../copy; mv ../copy *.incr.aof",
  "is cut": "truncate -s 0 *.incr.aof",
  "loses its base": "rm *.base.rdb",
  "loses its folder": 'mv "$PWD" ../gone',
  "has its base cut": "truncate -s 20 *.base.rdb",
};
const damagePairs = [
  ["is replaced", "loses its base"],
  ["is cut", "loses its folder"],
  ...orSoak([], Object.keys(damages)).map((damage) => [damage, damage]),
];

test.each(damagePairs)(
  "files are written anew if the primary's %s and a replica's %s",
  async (first, second) => {
    const [primary, replica, behind] = await start(scaled(2000));
    await primary.must("SET", "{a}early", 1);
    await behind.kill();
    // The other cases need the early write in the incremental file.
    if (first.includes("base")) await rewriteOn(primary);
    if (second.includes("base")) await rewriteOn(replica);
    await Bun.$`sh -c ${damages[first]}`.cwd(folderOf(primary));
    await Bun.$`sh -c ${damages[second]}`.cwd(folderOf(replica));
    await primary.must("SET", "{a}late", 2);
    const isRenewed = ({ log }: ClusterMember) =>
      /Another program.*rewrite terminated with success/s.test(log);
    await until(() => [primary, replica].every(isRenewed), 10_000);
    await Promise.all([primary.kill(), replica.kill()]);
    await Promise.all([replica.start(), behind.start()]);
    const values = () => replica.call("MGET", "{a}early", "{a}late");
    await until(async () => Array.isArray(await values()), 30_000);
    expect(await values()).toEqual(["1", "2"]);
  },
);

test.each([
  ["alone", "SELECT 5\r\nSET x five\r\n"],
  ["in a transaction", "MULTI\r\nSET x half\r\nSELECT 5\r\nSET x five\r\nEXEC\r\n"],
])("a write to a database that the replicas lack changes no other: %s", async (_, commands) => {
  const primary = await startUnequal();
  (await shard.connect(0)).send(commands);
  for (const replica of [shard.member(1), shard.member(2)]) {
    await until(() => replica.log.includes("== CRITICAL =="));
    expect(readFileSync(logOf(replica), "latin1")).not.toMatch(/five|half/);
  }
  await primary.kill();
  const values = () => Promise.all([1, 2].map((at) => shard.member(at).call("GET", "x")));
  await until(async () => (await values()).some((value) => typeof value === "string"), 30_000);
  expect(await values()).toContain("zero");
});

test("replicas that have run a part of a transaction take it back, and stay copies", async () => {
  const primary = await startUnequal();
  (await shard.connect(0)).send("MULTI\r\nMOVE x 5\r\nAPPEND x new\r\nEXEC\r\n");
  const replicas = [shard.member(1), shard.member(2)];
  await until(() =>
    replicas.every(({ log }) => /== CRITICAL ==.*DB loaded from append/s.test(log)),
  );
  await primary.kill();
  const values = () => Promise.all(replicas.map((replica) => replica.call("GET", "x")));
  await until(async () => (await values()).some((value) => typeof value === "string"), 30_000);
  expect(await values()).toContain("zero");
  for (const member of [primary, ...replicas]) {
    await member.kill();
    member.args.push("--cluster-databases", "16");
    await member.start();
  }
  const next = await untilWhole(shard.cluster);
  expect(await next.call("GET", "x")).toBe("zero");
  expect(await next.call("INFO", "keyspace")).not.toContain("db5");
});

test("a nodes.conf that has lost its terms makes no majority with a replica that is behind", async () => {
  const [primary, replica, behind] = await start(scaled(2000));
  await behind.kill();
  await primary.must("SET", "a", "confirmed");
  await Promise.all([primary.kill(), replica.kill()]);
  const whole = replica.nodesConf;
  const ofEarlierRelease = whole.replace(/^vars (hasChecksum|checksum) .*\n/gm, "");
  for (const [text, cause] of [
    [whole.replace(/vars current.*/s, ""), "it is truncated"],
    [whole.replace(" durable 1,", " durable 9,"), "it does not match its checksum"],
    [ofEarlierRelease.replace(/vars .*/s, ""), "it is truncated"],
    [ofEarlierRelease.replace(/ durable \S+/, ""), "but the append-only file has term"],
  ]) {
    writeFileSync(join(replica.directory, "nodes.conf"), text);
    const server = await spawnServer({
      cluster: true,
      args: replica.args,
      directory: replica.directory,
    });
    await server.untilLogged(cause);
    expect(await server.process.exited).toBe(1);
  }
  writeFileSync(join(replica.directory, "nodes.conf"), ofEarlierRelease);
  for (const member of [behind, replica, primary]) await member.start();
  expect(await (await untilWhole(shard.cluster)).call("GET", "a")).toBe("confirmed");
});

/** Only the first two nodes get the last write. The replica's earlier files are in `<folder>.old`. */
async function startWithOldFiles(rewrites = false) {
  const [primary, replica, behind] = await start(scaled(2000));
  await primary.must("SET", "a", "old");
  await primary.must("WAITAOF", 1, 2, 0);
  await behind.kill();
  cpSync(folderOf(replica), `${folderOf(replica)}.old`, { recursive: true });
  if (rewrites) await rewriteOn(replica);
  await primary.must("EVAL", "redis.call('SET', 'a', 'new') redis.call('SET', '{a}b', 1)", 1, "a");
  return [primary, replica, behind];
}

const setbacks = {
  file: (folder, path) => renameSync(path.replace(folder, `${folder}.old`), path),
  folder(folder) {
    renameSync(folder, `${folder}.gone`);
    renameSync(`${folder}.old`, folder);
  },
  transaction: (_, path) => truncateSync(path, readFileSync(path).indexOf("new\r\n") + 5),
};

test.each(orSoak(["folder"], Object.keys(setbacks)))(
  "a %s that was set back claims nothing after a crash",
  async (kind) => {
    const [primary, replica, behind] = await startWithOldFiles(kind === "folder");
    await replica.must("CONFIG", "SET", "rdb-key-save-delay", 30_000_000);
    // It would make a new folder between the two steps.
    replica.pause();
    setbacks[kind](folderOf(replica), logOf(replica));
    replica.resume();
    await until(() => /Another program.*rewriting started/s.test(replica.log));
    await Promise.all([primary.kill(), replica.kill()]);
    await replica.start();
    await until(() => replica.log.includes(".void says"));
    await behind.start();
    await elapse(scaled(7000));
    await untilCopies(replica, 1);
    await primary.start();
    expect(await (await untilWhole(shard.cluster)).call("GET", "a")).toBe("new");
    expect(existsSync(`${folderOf(replica)}.void`)).toBe(false);
  },
);

const hasReserve = diskAppendFiles.overwritesInPlace(tmpdir());
unless(hasReserve ? undefined : "needs ext4 or XFS", test)(
  "a node does not blame another program when it has removed its own reserved space",
  async () => {
    const args = [...durable, "--aof-preallocate", "yes"];
    shard = await PlainCluster.start({ shards: 1, replicas: 2, args, nodeTimeoutMs: scaled(2000) });
    const primary = await untilWhole(shard.cluster);
    const replica = shard.cluster.members.find((each) => each !== primary);
    for (const member of [primary, replica]) {
      await until(async () => {
        await primary.must("INCR", "count");
        return Number((await member.fields("persistence")).get("aof_preallocated_bytes")) > 0;
      });
    }
    const nextFileCheck = () => elapse(1500);
    await nextFileCheck();
    await primary.must("CONFIG", "SET", "rdb-key-save-delay", 30_000_000);
    await primary.must("BGREWRITEAOF");
    await replica.must("CONFIG", "SET", "aof-preallocate", "no");
    await nextFileCheck();
    expect([primary, replica].filter(({ log }) => log.includes("Another program")).length).toBe(0);
    await primary.must("INCR", "count");
  },
);

test("a file that is set back just before an orderly stop is written anew", async () => {
  const [primary, replica, behind] = await startWithOldFiles();
  setbacks.file(folderOf(replica), logOf(replica));
  // It is refused if the cron was faster, and its rewrite still runs.
  const client = await replica.running.connect();
  await until(() => {
    if (!client.closed) client.send("SHUTDOWN NOSAVE NOW\r\n");
    return client.closed;
  });
  await Promise.all([primary.kill(), replica.kill()]);
  await Promise.all([replica.start(), behind.start()]);
  await until(async () => typeof (await replica.call("GET", "a")) === "string", 30_000);
  expect(await replica.call("GET", "a")).toBe("new");
});

test("a copy whose new files have failed again and again soon writes them when it can", async () => {
  const [primary, replica] = await start(scaled(2000));
  await primary.must("SET", "large", randomBytes(100_000));
  await primary.must("WAITAOF", 1, 2, 0);
  const limit = (bytes: string) => Bun.$`prlimit --pid ${replica.pid} --fsize=${bytes}:`;
  await limit("50000");
  rmSync(logOf(replica));
  await until(() => replica.log.split("AOF rewrite failed").length > 3, 10_000);
  await limit("unlimited");
  await until(
    () => /AOF rewrite failed.*rewrite terminated with success/s.test(replica.log),
    20_000,
  );
});

test("a member that writes wait for does not wait for a backup, nor for further replicas", async () => {
  const [primary, first, second] = await start(scaled(2000));
  for (let key = 0; key < 60; key++) await primary.must("SETRANGE", key, 1 << 20, "x");
  await primary.must("CONFIG", "SET", "rdb-key-save-delay", 1_000_000);
  const backup = await primary.running.connect();
  await backup.must("REPLCONF", "capa", "eof", "rdb-only", 1);
  backup.send("SYNC\r\n");
  await until(() => backup.leftover.includes("$EOF"));
  await primary.must("CONFIG", "SET", "repl-diskless-sync-delay", 600);
  await first.kill();
  rmSync(folderOf(first), { recursive: true });
  await first.start();
  await until(async () => /connected_slaves:3/.test(String(await primary.call("INFO"))), 20_000);
  expect(primary.log).not.toContain("Aborting the snapshot");
  await second.kill();
  await backup.untilClosed(10_000);
  await primary.must("CONFIG", "SET", "rdb-key-save-delay", 0);
  await until(async () => (await primary.call("SET", "a", 1)) === "OK", 30_000);
});

test("a member that writes wait for does not wait for a rewrite", async () => {
  const [primary, first, second] = await start(scaled(2000));
  for (let key = 0; key < 60; key++) await primary.must("SET", key, "x");
  await Promise.all([first.kill(), second.kill()]);
  await primary.must("CONFIG", "SET", "rdb-key-save-delay", 1_000_000);
  await primary.must("BGREWRITEAOF");
  rmSync(folderOf(first), { recursive: true });
  await first.start();
  await until(
    () => /Killing running AOF rewrite.*Starting BGSAVE for SYNC/s.test(primary.log),
    20_000,
  );
  await primary.must("CONFIG", "SET", "rdb-key-save-delay", 0);
  await until(async () => (await primary.call("SET", "a", 1)) === "OK", 30_000);
});

test("a long script closes no client while one replica is down", async () => {
  const [primary, replica] = await start(scaled(1000), "busy-reply-threshold", 100);
  await replica.kill();
  const client = await primary.running.connect();
  const commands = [
    ["SET", "a", 1],
    ["EVAL", `${spin(scaled(6))} return redis.call('INCR', 'a')`, 0],
  ];
  expect(await client.pipeline(commands)).toEqual(["OK", 2]);
});

test("a primary whose clients leave no place for its replicas says so", async () => {
  const [primary] = await start(scaled(2000), "maxclients", 1);
  await primary.must("CLIENT", "KILL", "TYPE", "replica");
  await until(async () => /because of maxclients/.test((await factsOf(primary)).trouble), 20_000);
  await primary.must("CONFIG", "SET", "maxclients", 100);
  expect(await (await untilWhole(shard.cluster)).call("SET", "a", 1)).toBe("OK");
});

describe("a shard in which no node dies", () => {
  let shared: PlainCluster;
  let primary: ClusterMember;
  let replicas: ClusterMember[];

  beforeAll(async () => {
    const args = [...durable, "--enable-protected-configs", "yes"];
    shared = await PlainCluster.start({
      shards: 1,
      replicas: 2,
      args,
      nodeTimeoutMs: scaled(60_000),
    });
  });
  beforeEach(async () => {
    primary = await untilWhole(shared.cluster);
    replicas = shared.cluster.members.filter((each) => each !== primary);
    // A connection that has used data would have its later replies held, too.
    primary.dropConnection();
  });
  afterEach(() => {
    for (const replica of replicas) replica.resume();
  });
  afterAll(() => shared.stop());

  test("the files cannot leave their folder", async () => {
    const before = await primary.must("CONFIG", "GET", "dir");
    const reply = await primary.call("CONFIG", "SET", "dir", folderOf(primary));
    expect(String(reply)).toContain("must stay with its nodes.conf");
    expect(await primary.must("CONFIG", "GET", "dir")).toEqual(before);
    await primary.must("SET", "a", 1);
    await primary.must("WAITAOF", 1, 2, 0);
    expect(primary.log).not.toMatch(/Another program|[Ff]ailed/);
  });

  test.each([
    ["maxmemory-clients", "4mb"],
    ["maxclients", 16],
  ])("the held replies of clients that gave up stay within %s", async (name, limit) => {
    const [, usual] = await primary.must("CONFIG", "GET", name);
    await primary.must("CONFIG", "SET", name, limit);
    await primary.must("CONFIG", "RESETSTAT");
    await primary.must("SETRANGE", "large", 250_000, "x");
    const writer = await primary.running.connect();
    const watcher = await primary.running.connect();
    for (const replica of replicas) replica.pause();
    // A read waits only for the writes to its own slot.
    const written = writer.call("SET", "{large}a", 1);
    const figure = async (field: string) =>
      Number(new RegExp(`${field}:(\\d+)`).exec(String(await watcher.call("INFO")))![1]);
    await until(async () => (await figure("held_clients")) === 1);
    // From here on only the reads of READONLY clients run. Before, the others would race with that moment.
    await until(async () => String(await watcher.call("INFO")).includes("durable_state:waiting"));
    const connected = await figure("connected_clients");
    for (let count = 2; count <= 40; count++) {
      const client = await primary.running.connect();
      client.send("READONLY\r\nGET large\r\n");
      await until(async () => (await figure("keyspace_hits")) >= count - 1);
      client.close();
      await until(async () => (await figure("connected_clients")) === connected);
    }
    const heldBytes = await figure("held_bytes");
    for (const replica of replicas) replica.resume();
    expect(heldBytes).toBeWithin(250_000, 4 << 20);
    expect(await written).toBe("OK");
    await until(async () => (await figure("held_bytes")) === 0);
    await primary.must("CONFIG", "SET", name, usual);
    await primary.must("CLIENT", "KILL", "TYPE", "normal");
  });

  test("the acknowledgement for a WAIT releases nothing that a running script has written", async () => {
    await primary.must("CONFIG", "SET", "busy-reply-threshold", 300);
    const open = () => primary.running.connect();
    const waiter = await open();
    const caller = await open();
    const subscriber = await open();
    await subscriber.must("SUBSCRIBE", "news");
    await waiter.must("SET", "k", 1);
    // The request for acknowledgements stays due until the script begins.
    await primary.must("CLIENT", "PAUSE", 60_000, "WRITE");
    waiter.send("WAIT 3 0\r\n");
    const publish = "for i = 1, 40 do redis.call('PUBLISH', 'news', (' '):rep(50000)) end";
    // The first PING below is refused with BUSY, which ends the script.
    const wait = "repeat for i = 1, 1e5 do end until redis.call('INFO', 'errorstats'):find('BUSY')";
    const result = caller.call("EVAL", `redis.call('INCR', 'd') ${publish} ${wait} return 1`, 0);
    await until(async () => /blocked_clients:2/.test(String(await primary.call("INFO"))));
    await primary.must("CLIENT", "UNPAUSE");
    await elapse(1200);
    for (const replica of replicas) replica.pause();
    await until(async () => (await primary.call("PING")) === "PONG", 20_000);
    await elapse(300);
    const early = subscriber.leftover.length;
    for (const replica of replicas) replica.resume();
    expect(early).toBe(0);
    expect(await result).toBe(1);
  });
});
