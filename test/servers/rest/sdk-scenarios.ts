/** What applications do with `@upstash/redis`. Keys that must be together have a hash tag, so all of it works on any cluster. */
import { expect, test } from "bun:test";
import { Redis, type RedisConfigNodejs } from "@upstash/redis";
import { until } from "../../support/servers/server.ts";

export const token = "the-token";
export const restArguments =
  `--http-rest yes --http-rest-token ${token} --http-rest-read-only-token read-only`.split(" ");

/** `url` is known only when the tests run. */
export function sdkScenarios(url: () => string): void {
  const sdk = (options: Partial<RedisConfigNodejs> = {}) =>
    new Redis({ url: url(), token, retry: false, enableTelemetry: false, ...options });
  for (const responseEncoding of ["base64", false] as const) {
    test(`every group of commands, with the encoding ${responseEncoding}`, async () => {
      const redis = sdk({ responseEncoding, enableAutoPipelining: responseEncoding === false });
      expect(await redis.flushall()).toBe("OK");
      for (const group of [stringsAndKeys, collections, specialTypes, scripts]) await group(redis);
    });
  }
  test("pipelines and transactions", () => batches(sdk()));
  test("subscriptions", () => subscriptions(sdk({ responseEncoding: "base64" })));
  test("errors", async () => {
    const redis = sdk({ enableAutoPipelining: false });
    await redis.set("text", "ä");
    await expect(redis.lpush("text", 1)).rejects.toThrow(/^WRONGTYPE/);
    await expect(redis.exec(["BLPOP", "list", 0])).rejects.toThrow(/it blocks/);
    await expect(redis.exec(["NOSUCH"])).rejects.toThrow(/unknown command/);
    await expect(redis.set("text", undefined)).rejects.toThrow(/not null/);
    await expect(sdk({ token: "wrong" }).get("text")).rejects.toThrow(/WRONGPASS/);
    const reader = sdk({ token: "read-only" });
    await expect(reader.del("text")).rejects.toThrow(/NOPERM/);
    expect(await reader.get<string>("text")).toBe("ä");
  });
  test("the token of an ACL user", async () => {
    const own = await sdk().exec<string>(["ACL", "RESTTOKEN", "app", "pass"]);
    const redis = sdk({ token: own });
    for (const key of ["app:a", "app:b", "app:c"]) expect(await redis.incr(key)).toBe(1);
    await expect(redis.get("other")).rejects.toThrow(/NOPERM/);
  });
}

/** Makes the calls one after the other. A failure shows the call. */
async function expectAll(
  pairs: [call: () => Promise<unknown>, expected: unknown][],
): Promise<void> {
  for (const [call, expected] of pairs) expect(await call(), String(call)).toEqual(expected);
}

async function stringsAndKeys(redis: Redis): Promise<void> {
  const value = { text: "ä😀\r\n", list: [1, null] };
  await expectAll([
    [() => redis.set("a", value, { ex: 1000 }), "OK"],
    [() => redis.set("a", 1, { nx: true }), null],
    [() => redis.mset({ b: "OK", c: true, d: "", e: "9007199254740993" }), "OK"],
    [
      () => redis.mget("a", "b", "c", "d", "e", "none"),
      [value, "OK", true, "", "9007199254740993", null],
    ],
    [() => redis.incrbyfloat("f", 0.25), 0.25],
    [() => redis.append("b", "!"), 3],
    [() => redis.type("a"), "string"],
    [() => redis.persist("a"), 1],
    [() => redis.ttl("a"), -1],
    [() => redis.rename("a", "{a}2"), "OK"],
    [() => redis.exists("b", "c", "none"), 2],
    [() => redis.del("d", "e", "f"), 3],
    [() => redis.dbsize(), 3],
    [async () => (await redis.keys("*")).sort(), ["b", "c", "{a}2"]],
    [() => redis.setrange("large", 3_000_000, "x"), 3_000_001],
    [async () => (await redis.getdel<string>("large"))?.length, 3_000_001],
    [() => redis.ping(), "PONG"],
    [() => redis.echo("hello"), "hello"],
    [() => redis.clientSetinfo("LIB-NAME", "sdk"), "OK"],
    [async () => (await redis.time()).length, 2],
  ]);
  const found: string[] = [];
  let cursor = "0";
  do {
    const [next, keys] = await redis.scan(cursor);
    found.push(...keys);
    cursor = next;
  } while (cursor !== "0");
  expect(found.sort()).toEqual(["b", "c", "{a}2"]);
}

function collections(redis: Redis): Promise<void> {
  return expectAll([
    [() => redis.hset("hash", { a: 1, b: { c: 2 } }), 2],
    [() => redis.hgetall("hash"), { a: 1, b: { c: 2 } }],
    [() => redis.hexpire("hash", ["a", "none"], 1000), [1, -2]],
    [() => redis.hgetall("none"), null],
    [() => redis.rpush("list", "a", "OK", "c"), 3],
    [() => redis.lmove("list", "{list}2", "right", "left"), "c"],
    [() => redis.lpop("list", 5), ["a", "OK"]],
    [() => redis.lpop("list", 5), null],
    [() => redis.sadd("set", 1, 2, 3), 3],
    [() => redis.smismember("set", [1, 4]), [1, 0]],
    [() => redis.sdiffstore("{set}2", "set", "{set}3"), 3],
    [() => redis.zadd("scores", { score: 1.5, member: "a" }, { score: 2, member: "b" }), 2],
    [() => redis.zrange("scores", "-inf", "(2", { byScore: true, withScores: true }), ["a", 1.5]],
    [() => redis.zpopmax("scores"), ["b", 2]],
  ]);
}

function specialTypes(redis: Redis): Promise<void> {
  const places = [0, 1].map((longitude) => ({ longitude, latitude: 0, member: `p${longitude}` }));
  return expectAll([
    [() => redis.setbit("bits", 7, 1), 0],
    [() => redis.bitcount("bits", 0, -1), 1],
    [() => redis.pfadd("visitors", "a", "b"), 1],
    [() => redis.pfcount("visitors"), 2],
    [() => redis.geoadd("places", places[0]!, places[1]!), 2],
    [() => redis.geodist("places", "p0", "p1", "KM"), "111.2260"],
    [() => redis.xadd("stream", "1-1", { a: 1 }), "1-1"],
    [() => redis.xrange("stream", "-", "+"), { "1-1": { a: 1 } }],
    [() => redis.xgroup("stream", { type: "CREATE", group: "g", id: "0" }), "OK"],
    [() => redis.xreadgroup("g", "c", "stream", ">"), [["stream", [["1-1", ["a", 1]]]]]],
    [() => redis.xack("stream", "g", "1-1"), 1],
  ]);
}

function scripts(redis: Redis): Promise<void> {
  // The rate limiters of Upstash have this first line.
  const body = "#!lua flags=allow-key-locking\nreturn redis.call('INCRBY', KEYS[1], ARGV[1])";
  const reader = redis.createScript("return redis.call('GET', KEYS[1])", { readonly: true });
  const code =
    "#!lua name=lib\nredis.register_function('first', function(keys) return keys[1] end)";
  return expectAll([
    [() => redis.scriptFlush(), "OK"],
    [() => redis.createScript(body).exec(["count"], ["2"]), 2],
    [async () => redis.evalsha(await redis.scriptLoad(body), ["other"], [3]), 3],
    [() => reader.exec(["count"], []), 2],
    [() => redis.functions.load({ code, replace: true }), "lib"],
    [() => redis.functions.call("first", ["key"]), "key"],
  ]);
}

async function batches(redis: Redis): Promise<void> {
  const names = Array.from({ length: 30 }, (_, at) => `n${at}`);
  expect(await Promise.all(names.map((name, at) => redis.incrby(name, at)))).toEqual(
    names.map((_, at) => at),
  );
  // The SDK has made one pipeline of them.
  expect((redis as Redis & { pipelineCounter: number }).pipelineCounter).toBe(1);
  const pipeline = redis.pipeline().set("p", "v").incr("p").get("n7");
  expect(await pipeline.exec({ keepErrors: true })).toEqual([
    { result: "OK" },
    { error: expect.stringContaining("not an integer") },
    { result: 7 },
  ] as never);
  const transactions = names.map((name) => redis.multi().del(name).incr(`{${name}}2`).exec());
  expect(await Promise.all(transactions)).toEqual(names.map(() => [1, 1]));
  await expect(redis.multi().set("p", "w").mset({}).exec()).rejects.toThrow(/wrong number/);
  expect(await redis.get<string>("p")).toBe("v");
  const syncToken = redis.readYourWritesSyncToken;
  await redis.set("p", "w");
  expect(redis.readYourWritesSyncToken).not.toBe(syncToken);
}

async function subscriptions(redis: Redis): Promise<void> {
  const subscribers = [redis.subscribe("news/ä"), redis.psubscribe("news*")] as const;
  const received: [unknown[], unknown[]] = [[], []];
  subscribers[0].on("subscribe", (count) => received[0].push(count));
  subscribers[0].on("message", ({ message }) => received[0].push(message));
  subscribers[1].on("psubscribe", (count) => received[1].push(count));
  subscribers[1].on("pmessage", ({ message }) => received[1].push(message));
  await until(() => received.every((each) => each.length === 1));
  const messages = [{ a: "ä,b" }, "two\n\ndata: message,news,lines", "x".repeat(100_000)];
  for (const message of messages) await redis.publish("news/ä", message);
  await until(() => received.every((each) => each.length > messages.length));
  expect(received).toEqual([
    [1, ...messages],
    [1, ...messages],
  ]);
  for (const subscriber of subscribers) await subscriber.unsubscribe();
  await until(async () => (await redis.publish("news/ä", "nobody")) === 0);
}
