/** Queries by labels in clusters of real processes. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { keyHashSlot } from "../../../../src/base/redis/hash-slot.ts";
import { double, seriesValue, string, unsigned } from "../../../assembly/types/series/format.ts";
import { type Caller, RespClient } from "../../../support/clients/resp-client.ts";
import { type ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { durable, untilWhole } from "../../../support/cluster/durable.ts";
import { SecretFiles } from "../../../support/cluster/secrets.ts";
import { signed } from "../../../support/engine/payload.ts";
import { PlainCluster } from "../../../support/plain/plain.ts";
import { orSoak } from "../../../support/run/effort.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { pace } from "../../../support/run/time.ts";
import { settle, untilBlocked } from "../../../support/servers/barriers.ts";
import { testWithLater } from "../../../support/servers/later-servers.ts";
import { until } from "../../../support/servers/server.ts";
import { TestAuthority } from "../../../support/servers/tls.ts";

// Of three primaries, the first, second and third have the keys b, c and a. Of two, the first has b and c.
const keys = ["a", "b", "c"];
const index = (from: Caller, filter = "kind=room") => from.call("TS.QUERYINDEX", filter);
const add = (key: string, value = 1, kind = "room") =>
  ["TS.ADD", key, 10, value, "LABELS", "kind", kind] as const;
const incomplete = ({ address }: ClusterMember) =>
  `ERR TSDB: the answer would be incomplete, because the shard at ${address}`;
const setSlot = (member: ClusterMember, slot: number, state: string, other: ClusterMember) =>
  member.must("CLUSTER", "SETSLOT", slot, state, other.id);
const migrate = (source: ClusterMember, target: ClusterMember, ...words: string[]) =>
  source.must("MIGRATE", target.host, target.port, "", 0, scaled(5000), ...words);

describe("three shards, a replica of the first, and a primary without slots", () => {
  let plain: PlainCluster;
  let httpPort: number;
  const clients: RespClient[] = [];
  const everyNode = (...words: string[]) =>
    Promise.all(plain.cluster.members.map((member) => member.must(...words)));
  const connect = async (at: number) => {
    clients.push(await RespClient.connect({ port: plain.member(at).port }));
    return clients.at(-1)!;
  };

  beforeAll(async () => {
    httpPort = freePorts(1);
    const rest = [
      "--http-rest",
      "yes",
      "--http-rest-token",
      "all",
      "--http-rest-read-only-token",
      "reads",
    ];
    plain = await PlainCluster.start({
      shards: 3,
      replicas: 1,
      empty: 1,
      args: ["--cluster-databases", "2", "--cluster-allow-replica-migration", "no"],
      ownArgs: { 1: ["--http-port", String(httpPort), ...rest] },
    });
    const writer = await plain.connect(0);
    for (const [at, key] of keys.entries()) await writer.must(...add(key, at + 1));
  });
  afterAll(async () => {
    for (const client of clients) client.close();
    await plain.stop();
  });

  test.each([0, 3, 4])("node %i gives the whole answer on both ports", async (at) => {
    for (const client of [await connect(at), await plain.connect(at)]) {
      const each = (shape: (sample: unknown) => unknown) =>
        keys.map((key, value) => [key, [], shape([10, String(value + 1)])]);
      const replies = await client.pipeline([
        ["TS.QUERYINDEX", "kind=room"],
        ["TS.MGET", "FILTER", "kind=room"],
        ["PING"],
        ["TS.MRANGE", "-", "+", "FILTER", "kind=room"],
        ["TS.MREVRANGE", "-", "+", "FILTER", "kind=room", "GROUPBY", "kind", "REDUCE", "sum"],
      ]);
      expect(replies as unknown).toEqual([
        keys,
        each((sample) => sample),
        "PONG",
        each((sample) => [sample]),
        [["kind=room", [], [[10, "6"]]]],
      ]);
    }
  });

  test("REST gives it too, but not to the read-only token", async () => {
    const get = async (token: string) => {
      const url = `http://127.0.0.1:${httpPort}/ts.queryindex/kind=room`;
      return (await fetch(url, { headers: { authorization: `Bearer ${token}` } })).json();
    };
    expect(await get("all")).toEqual({ result: keys });
    expect(await get("reads")).toEqual({ error: expect.stringContaining("NOPERM") });
  });

  test("on the plain port TS.MADD takes any keys, with one time for all stars", async () => {
    const client = await plain.connect(3);
    for (const key of keys) await client.must("TS.CREATE", `{${key}}more`);
    const samples = ["{a}more * 1", "none 5 1", "{b}more 7 1", "{c}more * 1"];
    const replies = (await client.must("TS.MADD", ...samples.join(" ").split(" "))) as unknown[];
    expect(replies).toEqual([expect.any(Number), expect.any(Error), 7, replies[0]]);
    expect(await client.call("TS.GET", "{b}more")).toEqual([7, "1"]);
    expect(String(await client.call("TS.MADD", "a", 1, 1, "b"))).toContain("wrong number");
  });

  test("the log names a rule whose keys a restore has put into different shards", async () => {
    const member = plain.member(0);
    const other = plain.member(2);
    await member.must("CONFIG", "SET", "hide-user-data-from-log", "no");
    const rule = [string("a"), ...[10, 0, 3, -1].map(unsigned), double(0)];
    const client = await connect(0);
    await client.must(
      "RESTORE",
      "{b}source",
      0,
      signed(seriesValue({ key: "{b}source", rules: [rule] })),
    );
    for (const time of [1, 20]) await client.must("TS.ADD", "{b}source", time, 1);
    await until(() => member.log.includes('"a" gets no more samples'));
    expect([
      member.log.split("gets no more samples").length,
      await other.must("TS.GET", "a"),
    ]).toEqual([2, [10, "1"]]);
    await client.must("DEL", "{b}source");
  });

  test("each database has its own series", async () => {
    const client = await plain.connect(0);
    await client.must("SELECT", 1);
    for (const key of ["{a}1", "{b}1"]) await client.must(...add(key));
    expect(await index(client)).toEqual(["{a}1", "{b}1"]);
    await client.must("FLUSHDB");
  });

  test("a transaction and a script get an error", async () => {
    for (const client of [await connect(0), await plain.connect(0)]) {
      const replies = await client.pipeline([
        ["MULTI"],
        ["TS.QUERYINDEX", "kind=room"],
        ["EXEC"],
        ["EVAL", "return redis.call('TS.QUERYINDEX', 'kind=room')", 0],
      ]);
      for (const reply of replies.slice(2)) expect(String(reply)).toContain("needs all shards");
    }
  });

  test("a user sees the keys that the asked node and their owner let it read", async () => {
    await everyNode("ACL", "SETUSER", "app", "on", ">secret", "~*", "+ts.queryindex");
    await everyNode("CONFIG", "SET", "requirepass", "other");
    const app = await connect(0);
    const usual = await connect(0);
    await app.must("AUTH", "app", "secret");
    await usual.must("AUTH", "other");
    expect([await index(app), await index(usual)]).toEqual([keys, keys]);
    await plain.member(1).must("ACL", "SETUSER", "app", "resetkeys");
    expect(await index(app)).toEqual(["a", "b"]);
    await plain.member(0).must("ACL", "SETUSER", "app", "resetkeys", "~b");
    expect(await index(app)).toEqual(["b"]);
    await plain.member(2).must("ACL", "SETUSER", "app", "-@all");
    expect(String(await index(app))).toContain(`${incomplete(plain.member(2))} replies: NOPERM`);
    await everyNode("CONFIG", "SET", "requirepass", "");
  });

  test("a slot whose keys are on two nodes shows each once, and the source's copy counts", async () => {
    const source = plain.member(2);
    const target = plain.member(4);
    const slot = keyHashSlot("open");
    expect(slot).toBeGreaterThan(10_922);
    const names = ["{open}1", "{open}2", "{open}3"];
    for (const key of names) await source.must(...add(key, 1, "open"));
    await setSlot(target, slot, "IMPORTING", source);
    await setSlot(source, slot, "MIGRATING", target);
    await migrate(source, target, "KEYS", "{open}1");
    await migrate(source, target, "COPY", "KEYS", "{open}2");
    await source.must("TS.ADD", "{open}2", 11, 2);
    for (const member of plain.cluster.members) {
      expect(await member.call("TS.MGET", "FILTER", "kind=open")).toEqual(
        names.map((key, at) => [key, [], at === 1 ? [11, "2"] : [10, "1"]]),
      );
    }
    await migrate(source, target, "REPLACE", "KEYS", ...names);
    for (const member of [target, source]) await setSlot(member, slot, "NODE", target);
    expect(await index(plain.member(3), "kind=open")).toEqual(names);
  });

  test("no series is missed while its slot moves to and fro, in both ways", async () => {
    const names = Array.from({ length: 40 }, (_, at) => `{c}${100 + at}`);
    const slot = keyHashSlot("c");
    let source = plain.member(1);
    let target = plain.member(2);
    for (const key of names) await source.must(...add(key, 1, "moving"));
    let isMoving = true;
    const readers = [0, 1, 2].map(async (at) => {
      const client = await connect(at);
      for (; isMoving; await pace(orSoak(20, 0)))
        expect(await index(client, "kind=moving")).toEqual(names);
    });
    const move = async () => {
      for (let round = 0; round < orSoak(4, 40); round++) {
        if (round % 4 < 2) {
          await setSlot(target, slot, "IMPORTING", source);
          await setSlot(source, slot, "MIGRATING", target);
          for (const key of (await source.must("CLUSTER", "GETKEYSINSLOT", slot, 99)) as string[])
            await migrate(source, target, "KEYS", key);
          for (const member of [target, source]) await setSlot(member, slot, "NODE", target);
        } else {
          await source.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.id);
          await until(async () => (await target.call("EXISTS", "c")) === 1);
        }
        await plain.cluster.untilAgreed();
        [source, target] = [target, source];
      }
    };
    await Promise.all([move().finally(() => (isMoving = false)), ...readers]);
  });

  test("a query waits for a failover, and fails by name for a frozen shard without replica", async () => {
    await plain.cluster.untilInSync();
    await plain.member(0).kill();
    const during = index(await connect(1));
    await settle(plain.member(1));
    // The replica may have been elected already.
    await plain.member(3).call("CLUSTER", "FAILOVER", "TAKEOVER");
    expect(await during).toEqual(keys);
    await plain.member(0).start();
    await plain.cluster.untilOk();
    const frozen = plain.member(2);
    const client = await plain.connect(1);
    const leaving = await connect(1);
    frozen.pause();
    const reply = index(client);
    leaving.send("TS.QUERYINDEX kind=room\r\n");
    await untilBlocked(plain.member(1), 2);
    leaving.close();
    await untilBlocked(plain.member(1), 1);
    expect(String(await reply)).toContain(`${incomplete(frozen)} does not answer`);
    frozen.resume();
    await plain.cluster.untilOk();
    expect(await index(client)).toEqual(keys);
  });

  test("a slot without an owner is an error", async () => {
    await plain.member(1).must("CLUSTER", "DELSLOTS", 6000);
    expect(String(await index(plain.member(1)))).toContain("some slots have no owner");
  });
});

test("over TLS and with a secret, a certificate's user has its rights on all shards", async () => {
  const authority = new TestAuthority();
  const secrets = new SecretFiles();
  const tls = authority.clientOptions;
  const cluster = await TestCluster.start({
    kinds: ["atoll", "atoll"],
    nodeTimeoutMs: scaled(15_000),
    places: [0, 1].map(() => ({ host: "127.0.0.1", tls })),
    args: [
      ...[...authority.serverArguments, "--tls-cluster", "yes", "--tls-auth-clients-user", "CN"],
      ...secrets.argumentsFor("all", "0123456789abcdef".repeat(4)),
    ],
  });
  try {
    await cluster.form(2);
    for (const key of [...keys, "{a}2"]) await cluster.callCluster(...add(key));
    for (const [at, member] of cluster.members.entries()) {
      await member.must("ACL", "SETUSER", "app", "on", ">unknown", at ? "~a" : "~*", "+@read");
      await member.must("CONFIG", "SET", "cluster-secret-users", "yes");
    }
    const { cert, key } = authority.issue("app", { usage: ["client"] });
    const { port } = cluster.member(0);
    const client = await RespClient.connect({ port, tls: { ...tls, cert, key } });
    expect(await index(client)).toEqual(keys);
    expect(await index(cluster.member(0))).toEqual([...keys, "{a}2"]);
  } finally {
    await cluster.stop();
    authority.remove();
    secrets.remove();
  }
});

test("in a durable shard, the replicas answer with what the primary has confirmed", async () => {
  const plain = await PlainCluster.start({ shards: 1, replicas: 2, args: durable });
  try {
    const primary = await untilWhole(plain.cluster);
    await primary.must(...add("a"));
    const script = "return redis.call('TS.QUERYINDEX', 'kind=room')";
    expect(await primary.call("EVAL", script, 0)).toEqual(["a"]);
    const client = await RespClient.connect({ port: primary.port });
    for (const from of [client, plain.member(1), await plain.connect(0), await plain.connect(1)])
      expect(await index(from)).toEqual(["a"]);
    // Other commands without keys would now end this connection, as it has had fresh reads from this node's own data.
    await plain.member(1).must("CLUSTER", "FAILOVER");
    await until(async () => (await primary.fields("replication")).get("role") === "slave");
    await plain.cluster.untilOk();
    await plain.cluster.callCluster(...add("b"));
    expect(await index(client)).toEqual(["a", "b"]);
    client.close();
  } finally {
    await plain.stop();
  }
});

testWithLater(
  ["valkey9"],
  "a shard of Valkey has no series, but may hand a slot over",
  async () => {
    const cluster = await TestCluster.start({ kinds: ["atoll", "valkey9"] });
    try {
      await cluster.form(2);
      const atoll = cluster.member(0);
      const valkey = cluster.member(1);
      await atoll.must(...add("b"));
      expect(await index(atoll)).toEqual(["b"]);
      await setSlot(atoll, keyHashSlot("a"), "IMPORTING", valkey);
      await setSlot(valkey, keyHashSlot("a"), "MIGRATING", atoll);
      await atoll.must("ASKING");
      await atoll.must(...add("a"));
      expect(await index(atoll)).toEqual(["a", "b"]);
    } finally {
      await cluster.stop();
    }
  },
);
