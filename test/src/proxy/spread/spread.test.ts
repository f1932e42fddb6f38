import { afterAll, beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { keyHashSlot } from "../../../../src/base/redis/hash-slot.ts";
import { ReplyError, type RespClient } from "../../../support/clients/resp-client.ts";
import { PlainCluster, sendAndEnd } from "../../../support/plain/plain.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { until } from "../../../support/servers/server.ts";

// The keys b, c and a are on the first, second and third primary.
const keys = ["b", "c", "a"];
const many = Array.from({ length: 300 }, (_, index) => `key:${index}`);
const crossSlot = new ReplyError("CROSSSLOT Keys in request don't hash to the same slot");
const errorLike = (pattern: RegExp) =>
  expect.objectContaining({ message: expect.stringMatching(pattern) });

let plain: PlainCluster;
let client: RespClient;
const nodes = () => plain.cluster.runningMembers;
const everyNode = (...words: string[]) => Promise.all(nodes().map((it) => it.call(...words)));
const blockedOn = (index: number, count: number) =>
  until(async () =>
    String(await plain.member(index).call("INFO", "clients")).includes(`blocked_clients:${count}`),
  );

async function scanAll(from: () => RespClient, ...options: (string | number)[]) {
  const found: string[] = [];
  let cursor = "0";
  do {
    const [next, some] = (await from().must("SCAN", cursor, ...options)) as [string, string[]];
    expect(Number(next)).toBeLessThan(2 ** 31);
    found.push(...some);
    cursor = next;
  } while (cursor !== "0");
  return found.sort();
}

beforeAll(async () => {
  const args = ["--cluster-databases", "4", "--cluster-node-timeout", `${scaled(15000)}`];
  plain = await PlainCluster.start({ shards: 3, replicas: 1, args });
});
afterAll(() => plain.stop());
beforeEach(async () => {
  client = await plain.connect(0);
  await client.must("FLUSHALL");
});

describe("commands with keys", () => {
  test.each([0, 3])("node %i serves every key, and a pipeline keeps its order", async (index) => {
    const own = await plain.connect(index);
    const commands = many.flatMap((key, at) => [
      ["SET", key, at],
      ["ECHO", key],
      ["INCR", key],
    ]);
    expect(await own.pipeline(commands)).toEqual(many.flatMap((key, at) => ["OK", key, at + 1]));
    expect(await own.pipeline(many.map((key) => ["GET", key]))).toEqual(
      many.map((_, at) => String(at + 1)),
    );
  });

  test("MGET, MSET, DEL, UNLINK, EXISTS and TOUCH span the shards", async () => {
    const commands = [
      ["MSET", "a", 1, "b", 2, "c", 3, "a", 4],
      ["MGET", "a", "none", "b", "c", "a"],
      ["EXISTS", "a", "b", "a", "none"],
      ["TOUCH", "a", "b", "none"],
      ["DEL", "a", "b", "a"],
      ["UNLINK", "a", "c"],
      ["MSET", "a", 1, "b"],
    ];
    expect(await client.pipeline(commands)).toEqual([
      "OK",
      ["4", null, "2", "3", "4"],
      3,
      2,
      2,
      1,
      new ReplyError("ERR wrong number of arguments for 'mset' command"),
    ]);
  });

  test("what must be atomic is not split", async () => {
    const commands = [
      ["MSETNX", "a", 1, "b", 2],
      ["RENAME", "a", "b"],
      ["BLPOP", "a", "b", 0],
      ["EVAL", "return 1", 2, "a", "b"],
      ["WATCH", "a", "b"],
    ];
    expect(await client.pipeline(commands)).toEqual(commands.map(() => crossSlot));
    expect(await client.call("DBSIZE")).toBe(0);
  });

  test("values of several megabytes pass in both directions", async () => {
    const value = "v".repeat(3_000_000);
    const commands = keys.flatMap((key) => [
      ["SET", key, value],
      ["GET", key],
    ]);
    const replies = await client.pipeline([...commands, ["MGET", ...keys]]);
    expect(replies.flat().map((it) => String(it).length)).toEqual([
      ...keys.flatMap(() => [2, value.length]),
      ...keys.map(() => value.length),
    ]);
  });

  test("protocol, database and CLIENT REPLY hold on every owner", async () => {
    await client.pipeline([
      ["HELLO", 3],
      ["SELECT", 2],
      ["HSET", "a", "f", "v"],
    ]);
    expect(await client.rawCall("HGETALL", "a")).toBe("%1\r\n$1\r\nf\r\n$1\r\nv\r\n");
    expect(await client.rawCall("MGET", "b", "c")).toBe("*2\r\n_\r\n_\r\n");
    expect(await (await plain.connect(0)).call("EXISTS", "a")).toBe(0);
    client.send("CLIENT REPLY SKIP\r\nINCR c\r\nCLIENT REPLY OFF\r\nINCR c\r\nDBSIZE\r\n");
    expect(
      await client.pipeline([
        ["CLIENT", "REPLY", "ON"],
        ["GET", "c"],
      ]),
    ).toEqual(["OK", "2"]);
    client.send("CLIENT REPLY SKIP\r\nINCR c\r\n");
    expect(await client.call("INCR", "c")).toBe(4);
  });

  test("a client that has sent everything still gets its replies", async () => {
    const replies = await sendAndEnd(plain.plainPort(0), "SET a 1\r\nGET a\r\nDBSIZE\r\n");
    expect(replies).toBe("+OK\r\n$1\r\n1\r\n:1\r\n");
  });

  test("a protocol error comes after the earlier replies", async () => {
    const replies = await sendAndEnd(plain.plainPort(0), "INCR a\r\n*1\r\n$x\r\nINCR a\r\n");
    expect(replies).toBe(":1\r\n-ERR Protocol error: invalid bulk length\r\n");
  });

  test("a blocked client holds up no other, and takes nothing once it has left", async () => {
    const other = await plain.connect(0);
    const popped = other.call("BLPOP", "a", 0);
    await blockedOn(2, 1);
    await client.must("RPUSH", "a", "job");
    expect(await popped).toEqual(["a", "job"]);
    other.send("BLPOP a 0\r\n");
    await blockedOn(2, 1);
    other.close();
    await blockedOn(2, 0);
    expect(
      await client.pipeline([
        ["RPUSH", "a", "job"],
        ["LLEN", "a"],
      ]),
    ).toEqual([1, 1]);
  });
});

describe("commands for all shards", () => {
  beforeEach(() => client.must("MSET", ...many.flatMap((key) => [key, 1])));

  test("KEYS, DBSIZE, RANDOMKEY and FLUSHALL", async () => {
    expect(((await client.call("KEYS", "*")) as string[]).sort()).toEqual([...many].sort());
    expect(await client.call("DBSIZE")).toBe(many.length);
    expect(many).toContain((await client.call("RANDOMKEY")) as string);
    expect(await client.pipeline([["FLUSHALL"], ["DBSIZE"], ["RANDOMKEY"]])).toEqual([
      "OK",
      0,
      null,
    ]);
  });

  test("SCAN gives each key and repeats no step, also when each call goes to another node", async () => {
    const tagged = many.map((key) => `{a}${key}`);
    await client.must("MSET", ...tagged.flatMap((key) => [key, 1]));
    const clients = [client, await plain.connect(3)];
    const next = () => clients.reverse()[0] as RespClient;
    const all = [...many, ...tagged].sort();
    const found = await scanAll(next);
    expect([...new Set(found)]).toEqual(all);
    // A shortened cursor repeats a key with one hash seed in 1300. A repeated step would add at least ten.
    expect(found.length).toBeLessThanOrEqual(all.length + 2);
    expect(await scanAll(next, "MATCH", "key:7", "COUNT", 1000)).toEqual(["key:7"]);
    expect(await client.call("SCAN", "x")).toEqual(new ReplyError("ERR invalid cursor"));
    expect(await client.call("SCAN", 0, "COUNT", 0)).toEqual(new ReplyError("ERR syntax error"));
  });

  test("a script is known on all shards after SCRIPT LOAD, or after one EVAL", async () => {
    const loaded = (await client.must("SCRIPT", "LOAD", "return 1")) as string;
    expect(await everyNode("SCRIPT", "EXISTS", loaded)).toEqual(nodes().map(() => [1]));
    await client.must("EVAL", "return KEYS[1]", 1, "c");
    const name = new Bun.CryptoHasher("sha1").update("return KEYS[1]").digest("hex");
    expect(await client.pipeline(keys.map((key) => ["EVALSHA", name, 1, key]))).toEqual(keys);
    expect(await client.call("SCRIPT", "EXISTS", name, "none")).toEqual([1, 0]);
    await client.must("SCRIPT", "FLUSH");
    expect(await client.call("EVALSHA", name, 1, "a")).toEqual(errorLike(/^NOSCRIPT/));
  });

  test("FUNCTION LOAD", async () => {
    const library = "#!lua name=l\nredis.register_function('f', function(keys) return keys[1] end)";
    expect(await client.call("FUNCTION", "LOAD", library)).toBe("l");
    expect(await client.pipeline(keys.map((key) => ["FCALL", "f", 1, key]))).toEqual(keys);
    expect(await client.call("FUNCTION", "FLUSH")).toBe("OK");
  });

  test("SCRIPT KILL ends a script on another node", async () => {
    await everyNode("CONFIG", "SET", "busy-reply-threshold", "20");
    const running = (await plain.connect(0)).call("EVAL", "while true do end", 1, "a");
    await until(async () => (await client.call("SCRIPT", "KILL")) === "OK");
    expect(await running).toEqual(errorLike(/killed/));
    await everyNode("CONFIG", "SET", "busy-reply-threshold", "5000");
  });

  test("WAIT gives the least of the shards that the client has written to", async () => {
    // Only the first shard has a replica.
    const own = await plain.connect(1);
    expect(
      await own.pipeline([
        ["SET", "b", 1],
        ["WAIT", 1, 0],
      ]),
    ).toEqual(["OK", 1]);
    expect(
      await own.pipeline([
        ["SET", "a", 1],
        ["WAIT", 1, 10],
      ]),
    ).toEqual(["OK", 0]);
    expect(await own.call("WAIT", 1, -1)).toEqual(new ReplyError("ERR timeout is negative"));
  });
});

describe("transactions", () => {
  test("one slot runs whole, and several are refused", async () => {
    const run = async (...commands: string[][]) =>
      (await client.pipeline([["MULTI"], ...commands, ["EXEC"]])).at(-1);
    expect(await run(["INCR", "a"], ["PING"], ["INCR", "{a}2"])).toEqual([1, "PONG", 1]);
    expect(await run(["INCR", "a"], ["INCR", "b"])).toEqual(crossSlot);
    expect(await run(["INCR", "a"], ["NONE"])).toEqual(errorLike(/^EXECABORT/));
    expect(await run(["INCR", "a"], ["FLUSHALL"])).toEqual(errorLike(/^EXECABORT/));
    expect(await run(["INCR", "a"], ["SELECT", "1"])).toEqual(errorLike(/^EXECABORT.*'select'/));
    expect(await run(["CLIENT", "SETNAME", "x"], ["CLIENT", "GETNAME"])).toEqual(["OK", "x"]);
    await client.pipeline([["MULTI"], ["INCR", "a"], ["DISCARD"]]);
    expect(await run(["MGET", "a", "{a}2"])).toEqual([["1", "1"]]);
  });

  test("WATCH sees another client's write, until EXEC or UNWATCH", async () => {
    const other = await plain.connect(1);
    const run = async () => (await client.pipeline([["MULTI"], ["INCR", "a"], ["EXEC"]])).at(-1);
    await client.must("WATCH", "a");
    expect(await run()).toEqual([1]);
    await client.must("WATCH", "a");
    await other.must("INCR", "a");
    expect(await run()).toBeNull();
    await client.pipeline([["WATCH", "a"], ["UNWATCH"], ["WATCH", "{a}2"]]);
    await other.must("INCR", "a");
    expect(await run()).toEqual([4]);
  });
});

describe("messages", () => {
  test.each([0, 3])("node %i passes on the notifications of all shards, once", async (index) => {
    await client.must("CONFIG", "SET", "notify-keyspace-events", "E$");
    const listener = await plain.connect(index);
    await listener.must("PSUBSCRIBE", "*");
    for (const key of keys) {
      await client.must("SET", key, 1);
      expect(await listener.next()).toEqual(["pmessage", "*", "__keyevent@0__:set", key]);
    }
    await client.must("WAIT", 0, 0);
    await client.must("PUBLISH", "news", "last");
    expect(await listener.next()).toEqual(["pmessage", "*", "news", "last"]);
    expect(await listener.call("PING")).toEqual(["pong", ""]);
    listener.close();
    await client.must("CONFIG", "SET", "notify-keyspace-events", "");
    await until(async () => (await everyNode("PUBSUB", "NUMPAT")).every((count) => count === 0));
  });

  test("shard channels of any slots", async () => {
    const listener = await plain.connect(0);
    expect(await listener.call("SSUBSCRIBE", "a", "b")).toEqual(["ssubscribe", "a", 1]);
    expect(await listener.next()).toEqual(["ssubscribe", "b", 2]);
    for (const channel of ["a", "b"]) {
      expect(await client.call("SPUBLISH", channel, "hello")).toBe(1);
      expect(await listener.next()).toEqual(["smessage", channel, "hello"]);
    }
    expect(await listener.call("GET", "a")).toEqual(errorLike(/only \(P\|S\)SUBSCRIBE/));
    expect(await listener.call("SUNSUBSCRIBE", "a")).toEqual(["sunsubscribe", "a", 1]);
    await until(async () => (await client.call("SPUBLISH", "a", "hello")) === 0);
  });
});

describe("rights", () => {
  test("commands and scripts run as the client's user on every owner", async () => {
    await everyNode(
      "ACL",
      "SETUSER",
      "app",
      "on",
      ">secret",
      "~a",
      "~b",
      "+@all",
      "-del",
      "-@dangerous",
    );
    await client.must("AUTH", "app", "secret");
    expect(
      await client.pipeline([
        ["SET", "a", 1],
        ["SET", "b", 1],
      ]),
    ).toEqual(["OK", "OK"]);
    expect(await client.call("MGET", "a", "c")).toEqual(errorLike(/^NOPERM/));
    for (const key of ["a", "b"]) {
      const reply = await client.call("EVAL", "return redis.call('DEL', KEYS[1])", 1, key);
      expect(reply).toEqual(errorLike(/no permissions to run the 'del'/));
    }
    expect(await scanAll(() => client)).toEqual(["a", "b"]);
    // A wrong password changes nothing.
    expect(await client.call("AUTH", "app", "wrong")).toEqual(errorLike(/^WRONGPASS/));
    expect(
      await client.pipeline([
        ["SELECT", 1],
        ["GET", "a"],
      ]),
    ).toEqual(["OK", null]);
  });

  test("a user that the owner lacks is refused, and does not become default", async () => {
    await plain.member(0).call("ACL", "SETUSER", "local", "on", ">secret", "~*", "+@all");
    await client.must("HELLO", 2, "AUTH", "local", "secret");
    expect(await client.call("SET", "a", 1)).toEqual(errorLike(/refuses this client: WRONGPASS/));
    expect(await plain.member(2).call("DBSIZE")).toBe(0);
  });

  test("a client stays logged in when its password is changed", async () => {
    await everyNode("ACL", "SETUSER", "old", "on", ">first", "~*", "+@all", "-del");
    await client.must("AUTH", "old", "first");
    await everyNode("ACL", "SETUSER", "old", "resetpass", ">second");
    const reply = await client.call("EVAL", "return redis.call('DEL', KEYS[1])", 1, "a");
    expect(reply).toEqual(errorLike(/no permissions to run the 'del'/));
  });
});

test("a slot that is half moved is served, and scanned on both nodes", async () => {
  const source = plain.member(2);
  const target = plain.member(1);
  const slot = keyHashSlot("a");
  const sourceId = await source.call("CLUSTER", "MYID");
  const targetId = await target.call("CLUSTER", "MYID");
  const move = (key: string) => source.call("MIGRATE", target.host, target.port, key, 0, 5000);
  await client.must("MSET", "{a}1", 1, "{a}2", 2);
  await target.call("CLUSTER", "SETSLOT", slot, "IMPORTING", String(sourceId));
  await source.call("CLUSTER", "SETSLOT", slot, "MIGRATING", String(targetId));
  await move("{a}1");
  const commands = [
    ["INCR", "{a}1"],
    ["INCR", "{a}2"],
    ["INCR", "{a}1"],
    ["MGET", "{a}1", "{a}2", "b"],
  ];
  expect(await client.pipeline(commands)).toEqual([2, 3, 3, ["3", "3", null]]);
  const watched = [["WATCH", "{a}1"], ["MULTI"], ["INCR", "{a}1"], ["EXEC"]];
  expect((await client.pipeline(watched)).at(-1)).toEqual([4]);
  expect(await scanAll(() => client, "COUNT", 1)).toEqual(["{a}1", "{a}2"]);
  // It needs both keys on one node, and waits for that.
  const renamed = client.call("RENAME", "{a}1", "{a}2");
  await until(async () => String(await source.call("INFO", "errorstats")).includes("TRYAGAIN"));
  await move("{a}2");
  expect(await renamed).toBe("OK");
  for (const node of [target, source])
    await node.call("CLUSTER", "SETSLOT", slot, "NODE", String(targetId));
  expect(await client.call("GET", "{a}2")).toBe("4");
});
