/** CLIENT TRACKING: what `test/compat/tracking.slow.test.ts` cannot compare with redis-server. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test";
import { BasicClientSideCache, createClient } from "redis";
import {
  invalidated,
  trackingClient,
  untilInvalidated,
} from "../../../support/clients/invalidations.ts";
import { RawConnection } from "../../../support/clients/raw-connection.ts";
import type { Argument, RespClient } from "../../../support/clients/resp-client.ts";
import { startServer, until } from "../../../support/servers/server.ts";
import { Shared } from "../../../support/servers/shared-server.ts";

const shared = new Shared({
  args: ["--enable-debug-command", "yes", "--repl-diskless-sync-delay", "0", "--save", ""],
});
const track = (...options: Argument[]): Promise<RespClient> =>
  trackingClient(shared.server.port, ...options);
const counter = async (name: string): Promise<number> => Number((await shared.info()).get(name));
const keys = (count: number): string[] => Array.from({ length: count }, (_, at) => `key:${at}`);
const push = (key: string): string =>
  `>2\r\n$10\r\ninvalidate\r\n*1\r\n$${key.length}\r\n${key}\r\n`;

async function rawTracker(): Promise<RawConnection> {
  const raw = new RawConnection();
  await raw.open(shared.server.port);
  await raw.sayAll(["HELLO 3", "CLIENT TRACKING on"], "+OK");
  return raw;
}

beforeEach(() => shared.call("FLUSHALL"));
afterEach(async () => {
  for (const type of ["normal", "pubsub"]) await shared.call("CLIENT", "KILL", "TYPE", type);
  await shared.call("CONFIG", "SET", "maxmemory", 0, "tracking-table-max-keys", 1_000_000);
});

describe("a key is invalidated", () => {
  test("when it or one of its fields expires, also with NOLOOP", async () => {
    const client = await track("NOLOOP");
    const lines = "MULTI,SET a 1 PX 1,HSET h f 1 g 2,HPEXPIRE h 1 FIELDS 1 f,GET a,HGET h f,EXEC";
    await client.pipeline(lines.split(",").map((line) => line.split(" ")));
    await untilInvalidated(client, "a", "h");
  });

  test("when it is evicted, before the reply of the command that needed the memory", async () => {
    const raw = await rawTracker();
    await raw.sayAll(["SET a 1", "GET a"], "$1");
    await shared.call("DEBUG", "PAUSE-CRON", 1);
    const limit = "CONFIG SET maxmemory 1 maxmemory-policy allkeys-lru";
    const received = await raw.sayAll([limit, "PING"], "PONG");
    await shared.call("DEBUG", "PAUSE-CRON", 0);
    expect(received).toBe(`+OK\r\n${push("a")}+PONG\r\n`);
  });

  test("when a script has read it without declaring it", async () => {
    const client = await track();
    await client.must("EVAL_RO", "return redis.call('get', 'read')", 1, "declared");
    await shared.call("MSET", "read", 1, "declared", 1, "other", 1);
    expect(await invalidated(client)).toEqual(["read", "declared"]);
  });

  test("after the reply of a script that has served other clients meanwhile", async () => {
    const raw = await rawTracker();
    const script = "redis.call('get','a') redis.call('set','a',1) for i=1,3e6 do end return 7";
    const name = await shared.call("SCRIPT", "LOAD", script);
    const limit = (ms: number): string => `CONFIG SET busy-reply-threshold ${ms}`;
    const received = await raw.sayAll([limit(1), `EVALSHA ${name} 0`, limit(5000), "PING"], "PONG");
    expect(received).toBe(`+OK\r\n:7\r\n${push("a")}+OK\r\n+PONG\r\n`);
    await shared.server.untilLogged("Slow script detected");
  });

  test("in a database that is used for the first time", async () => {
    const client = await track();
    await client.pipeline([
      ["SELECT", 13],
      ["GET", "a"],
      ["SET", "a", 1],
    ]);
    expect(await invalidated(client)).toEqual(["a"]);
  });

  test("for a client that is blocked", async () => {
    const client = await track();
    await client.must("GET", "a");
    client.send("BLPOP list 0\r\n");
    await until(async () => (await counter("blocked_clients")) === 1);
    await shared.call("SET", "a", 1);
    await untilInvalidated(client, "a");
  });

  test("on a replica, by its primary's writes and by a full synchronization", async () => {
    const replica = await startServer({ args: ["--save", ""] });
    try {
      const client = await trackingClient(replica.port);
      await client.must("REPLICAOF", "127.0.0.1", shared.server.port);
      await untilInvalidated(client, null);
      await until(async () => String(await client.call("ROLE")).includes("connected"), 20_000);
      await client.must("GET", "a");
      await shared.call("SET", "a", 1);
      await untilInvalidated(client, "a");
    } finally {
      await replica.stop();
    }
  });
});

test.each(["FLUSHALL ASYNC", "SWAPDB 0 1", "DEBUG RELOAD"])(
  "%s invalidates all keys, and tracking continues",
  async (line) => {
    const client = await track();
    await shared.call("SET", "a", 1);
    await client.must("GET", "a");
    await shared.call(...line.split(" "));
    expect(await counter("tracking_total_keys")).toBe(0);
    await client.must("GET", "a");
    await shared.call("SET", "a", 2);
    expect(await invalidated(client)).toEqual([null, "a"]);
  },
);

describe("the table", () => {
  test("stays within its limit, and clients learn which keys have left it", async () => {
    const client = await track();
    await shared.call("CONFIG", "SET", "tracking-table-max-keys", 3000);
    await client.must("EXISTS", ...keys(4000));
    expect(await counter("tracking_total_keys")).toBe(3000);
    await shared.call("CONFIG", "SET", "tracking-table-max-keys", 10);
    await until(async () => (await counter("tracking_total_keys")) === 10, 20_000);
    expect(new Set(await invalidated(client)).size).toBe(3990);
  });

  test("forgets clients that are gone, and only those", async () => {
    const staying = await track();
    await staying.must("EXISTS", ...keys(10));
    const leaving = await Promise.all(keys(5).map(() => track()));
    for (const client of leaving) await client.must("EXISTS", ...keys(3000));
    expect(await counter("tracking_total_items")).toBe(15_010);
    for (const client of leaving) client.close();
    await until(async () => (await counter("tracking_total_items")) === 10, 20_000);
    expect(await counter("tracking_total_keys")).toBe(10);
    await shared.call("SET", "key:3", 1);
    expect(await invalidated(staying)).toEqual(["key:3"]);
  });
});

describe("REDIRECT", () => {
  test("uses the protocol of the receiver, and reports when that one is gone", async () => {
    const receiver = await shared.server.connect();
    const id = Number(await receiver.must("CLIENT", "ID"));
    await receiver.must("SUBSCRIBE", "__redis__:invalidate");
    const client = await track("REDIRECT", id, "BCAST");
    await shared.call("FLUSHALL");
    expect(await receiver.nextRaw()).toEndWith("invalidate\r\n$-1\r\n");
    await shared.call("CLIENT", "KILL", "ID", id);
    await shared.call("FLUSHALL");
    expect(await client.call("CLIENT", "INFO")).toMatch(new RegExp(`flags=tRB .* redir=${id} `));
    expect(client.pushes).toEqual([{ items: ["tracking-redir-broken", id] }]);
  });
});

test("BCAST names only keys that the user may read", async () => {
  await shared.call("ACL", "SETUSER", "app", "on", "nopass", "+@all", "~app:*", "%W~log:*");
  const client = await track("BCAST");
  await client.must("AUTH", "app", "any");
  await shared.call("MSET", "secret", 1, "log:1", 1, "app:1", 1);
  await untilInvalidated(client, "app:1");
  expect(await invalidated(client)).toEqual(["app:1"]);
});

test("keys that have found no space in the messages make all keys invalid", async () => {
  const client = await track();
  const script = `for i = 1, 170 do
    local key = string.rep('k', 1e5) .. i  redis.call('get', key)  redis.call('set', key, 1)
  end`;
  await client.must("EVAL", script, 0);
  expect((await invalidated(client)).indexOf(null)).toBe(0);
});

test("RESET ends tracking", async () => {
  const client = await track("BCAST", "PREFIX", "a", "PREFIX", "b");
  const counters = () => Promise.all(["tracking_clients", "tracking_total_prefixes"].map(counter));
  expect(await counters()).toEqual([1, 2]);
  await client.must("RESET");
  expect(await counters()).toEqual([0, 0]);
});

test("prefixes that overlap or are too many get one error", async () => {
  const fault = (names: string[]): Promise<string> =>
    shared.fails("CLIENT", "TRACKING", "on", "BCAST", ...names.flatMap((it) => ["PREFIX", it]));
  expect(await fault(["x", "ab", "a"])).toContain("'ab' overlaps with another provided prefix 'a'");
  expect(await fault(keys(10_001))).toContain("at most 10000 prefixes");
  expect(await shared.call("CLIENT", "GETREDIR")).toBe(-1);
});

test("the cache of node-redis answers reads until the key changes", async () => {
  const cache = new BasicClientSideCache();
  const url = `redis://127.0.0.1:${shared.server.port}`;
  const client = await createClient({ url, RESP: 3, clientSideCache: cache }).connect();
  try {
    await shared.call("SET", "a", "old");
    for (let round = 0; round < 5; round++) expect(await client.get("a")).toBe("old");
    expect(cache.stats().hitCount).toBe(4);
    await shared.call("SET", "a", "new");
    await until(async () => (await client.get("a")) === "new");
    await shared.call("FLUSHALL");
    await until(async () => (await client.get("a")) === null);
  } finally {
    client.destroy();
  }
});
