/** Tests edge cases in which a plain client might notice that there are several shards. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import type { RespClient } from "../../../support/clients/resp-client.ts";
import { PlainCluster, sendAndEnd } from "../../../support/plain/plain.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { until } from "../../../support/servers/server.ts";

// The keys b and a are on the first and second primary. The third node has no slots.
let plain: PlainCluster;
let client: RespClient;
beforeAll(async () => {
  plain = await PlainCluster.start({
    shards: 2,
    empty: 1,
    args: ["--cluster-node-timeout", `${scaled(3000)}`],
  });
  client = await plain.connect(0);
});
afterAll(() => plain.stop());

test.each(["a", "b"])("a script at the key %s gets the whole answer, or an error", async (key) => {
  const run = (line: string) =>
    client.call("EVAL", "return redis.call(unpack(ARGV))", 1, key, ...line.split(" "));
  await client.must("SET", `{${key}}1`, 1);
  const other = key === "a" ? "b" : "a";
  for (const line of [
    "KEYS page:*",
    `KEYS {${other}}*`,
    "SCAN 0",
    "DBSIZE",
    "RANDOMKEY",
    "FLUSHDB",
    "FLUSHALL",
  ])
    expect(String(await run(line))).toContain("only one of several shards");
  expect(await run(`KEYS {${key}}*`)).toEqual([`{${key}}1`]);
  expect(await run(`SCAN 0 MATCH {${key}}*`)).toBeArray();
  expect(await plain.member(0).call("EVAL", "return redis.call('DBSIZE')", 0)).toBeNumber();
});

test.each(["a", "b"])("no way to fail makes a script at the key %s run again", async (key) => {
  const text = "READONLY You can't write against a read only replica.";
  const owner = plain.member(key === "a" ? 1 : 0);
  const counter = `{${key}}runs`;
  await owner.must("CONFIG", "RESETSTAT");
  await owner.must("CONFIG", "SET", "busy-reply-threshold", 1);
  const endings = [
    "return {err = ARGV[1]}",
    "error({err = ARGV[1]})",
    "for i = 1, 2e6 do end return {err = ARGV[1]}",
  ];
  const bodies = endings.map((ending) => `redis.call('INCR', KEYS[1]) ${ending}`);
  const library = `#!lua name=l\nredis.register_function('f', function(KEYS, ARGV) ${bodies[0]} end)`;
  await client.must("FUNCTION", "LOAD", "REPLACE", library);
  const calls = [...bodies.map((body) => ["EVAL", body]), ["FCALL", "f"]].map((words) => [
    ...words,
    1,
    counter,
    text,
  ]);
  for (const words of [...calls, ...calls])
    expect(await client.rawCall(...words)).toStartWith(`-${text}`);
  expect(await client.call("GET", counter)).toBe("8");
  expect(await owner.call("INFO", "commandstats")).not.toContain("cmdstat_multi");
  for (const words of calls) {
    await client.pipeline([["MULTI"], words]);
    expect(await client.rawCall("EXEC")).toStartWith(`*1\r\n-${text}`);
  }
  await owner.must("CONFIG", "SET", "busy-reply-threshold", 5000);
});

test("notify-keyspace-events reaches all nodes beside other directives", async () => {
  const name = "notify-keyspace-events";
  await client.must("CONFIG", "SET", "hz", 11, name, "Eg");
  expect(String(await client.call("CONFIG", "SET", name, "KA", "hz", "x"))).toContain("ERR");
  expect(
    String(await client.pipeline([["MULTI"], ["CONFIG", "SET", name, "KA"], ["EXEC"]])),
  ).toContain("all shards");
  const values = (directive: string) =>
    Promise.all(
      [0, 1, 2].map(async (at) => (await plain.member(at).must("CONFIG", "GET", directive))[1]),
    );
  expect([await values(name), await values("hz")]).toEqual([
    ["gE", "gE", "gE"],
    ["11", "10", "10"],
  ]);
});

test("another node drops the paused write of a client that has left", async () => {
  await plain.member(1).must("CLIENT", "PAUSE", 100_000, "WRITE");
  const patient = client.call("INCR", "{a}paused");
  expect(await sendAndEnd(plain.plainPort(0), "INCRBY {a}paused 10\r\n")).toBe("");
  await plain.member(1).must("CLIENT", "UNPAUSE");
  expect([await patient, await client.call("GET", "{a}paused")]).toEqual([1, "1"]);
});

test("cursors in a crowded slot fit into a double", async () => {
  await client.must("FLUSHALL");
  await client.must("EVAL", "for i = 1, 40000 do redis.call('SET', '{b}' .. i, 1) end", 1, "b");
  const found = new Set<string>();
  let cursor = 0;
  for (let step = 0; step < 2000; step++) {
    const [next, keys] = await client.must("SCAN", cursor, "COUNT", step < 1900 ? 1 : 5000);
    for (const key of keys) found.add(key);
    cursor = Number(next);
    expect(Number.isSafeInteger(cursor)).toBe(true);
    if (cursor === 0) break;
  }
  expect([cursor, found.size]).toEqual([0, 40_000]);
});

test("a failed node gets no job, and its worker waits on when it returns", async () => {
  const owner = plain.member(0);
  const frozen = plain.member(2);
  const blocked = (count: string) =>
    until(async () => (await owner.fields("clients")).get("blocked_clients") === count, 30_000);
  const first = (await plain.connect(2)).call("BLPOP", "b", 0);
  await blocked("1");
  const living = client.call("BLPOP", "b", 0);
  await blocked("2");
  frozen.pause();
  try {
    await blocked("1");
    await owner.must("RPUSH", "b", "job", "next");
    expect(await living).toEqual(["b", "job"]);
  } finally {
    frozen.resume();
  }
  expect(await first).toEqual(["b", "next"]);
});
