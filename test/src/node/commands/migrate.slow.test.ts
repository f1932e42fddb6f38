/** MIGRATE between Atoll and redis-server, in all directions: what arrives, what stays, and who waits meanwhile. */
import { afterAll, describe, expect, test } from "bun:test";
import { connect, createServer, type Socket } from "node:net";
import type { Argument, RespClient } from "../../../support/clients/resp-client.ts";
import { testWithRedis } from "../../../support/servers/oracle.ts";
import { startServer, type TestServer, until } from "../../../support/servers/server.ts";
import { infoFields } from "../../../support/servers/shared-server.ts";

const debug = ["--enable-debug-command", "yes", "--save", ""];
const servers: TestServer[] = [];
afterAll(() => Promise.all(servers.map((server) => server.stop())));

async function open(real = false, ...args: string[]): Promise<[TestServer, RespClient]> {
  const server = await startServer({ real, args: [...debug, ...args] });
  servers.push(server);
  return [server, await server.connect()];
}

const samples: Argument[][] = [
  ["SET", "text", "value"],
  ["SET", "number", 42, "PX", 9_000_000],
  ["RPUSH", "list", "a", 1, "x".repeat(10_000)],
  ["SADD", "integers", 1, 2, 3],
  ["SADD", "set", "a", "b"],
  ["HSET", "hash", "field", "value"],
  ["ZADD", "zset", 1.5, "a", 2, "b"],
  ["XADD", "stream", "1-1", "field", "value"],
  ["XGROUP", "CREATE", "stream", "group", 0],
  ["XREADGROUP", "GROUP", "group", "consumer", "STREAMS", "stream", ">"],
];
const keys = ["text", "number", "list", "integers", "set", "hash", "zset", "stream"];

for (const [fromReal, toReal] of [
  [false, false],
  [false, true],
  [true, false],
] as const) {
  const names = [fromReal, toReal].map((real) => (real ? "redis-server" : "atoll"));
  const run = fromReal || toReal ? testWithRedis : test;
  run(`from ${names.join(" to ")}, every type arrives unchanged and is deleted here`, async () => {
    const [, source] = await open(fromReal);
    const [{ port }, target] = await open(toReal);
    for (const command of samples) await source.must(...command);
    const digests = await source.must("DEBUG", "DIGEST-VALUE", ...keys);
    expect(
      await source.must("MIGRATE", "127.0.0.1", port, "", 3, 5000, "KEYS", "none", ...keys),
    ).toBe("OK");
    expect(await source.must("DBSIZE")).toBe(0);
    await target.must("SELECT", 3);
    expect(await target.must("DEBUG", "DIGEST-VALUE", ...keys)).toEqual(digests);
    expect(Number(await target.must("PTTL", "number"))).toBeGreaterThan(8_000_000);
    expect(await target.must("PTTL", "text")).toBe(-1);
  });
}

const [, client] = await open();
const [{ port }, target] = await open(false, "--requirepass", "secret");
await target.must("AUTH", "secret");

describe("options and errors", () => {
  const migrate = (key: Argument, ...options: Argument[]): Promise<unknown> =>
    client.call("MIGRATE", "127.0.0.1", port, key, 0, 1000, ...options);
  const auth = ["AUTH", "secret"];

  test("COPY, REPLACE, AUTH and AUTH2", async () => {
    await client.must("SET", "k", 1);
    expect(await migrate("k", "COPY", ...auth)).toBe("OK");
    expect(await client.must("GET", "k")).toBe("1");
    const busy = "ERR Target instance replied with error: BUSYKEY Target key name already exists.";
    expect(String(await migrate("k", ...auth))).toContain(busy);
    expect(await client.must("GET", "k")).toBe("1");
    expect(await migrate("k", "REPLACE", "AUTH2", "default", "secret")).toBe("OK");
    expect(await client.must("EXISTS", "k")).toBe(0);
    expect(await target.must("GET", "k")).toBe("1");
    expect(await migrate("k")).toBe("NOKEY");
    expect(await client.must("INFO", "stats")).toContain("migrate_cached_sockets:1");
  });

  test("errors are those of Redis", async () => {
    await client.must("SET", "k", 1);
    const refused = async (text: string, reply: Promise<unknown>): Promise<void> => {
      expect(String(await reply)).toContain(text);
    };
    await refused("ERR syntax error", migrate("k", "WHAT"));
    await refused("ERR syntax error", migrate("k", "AUTH"));
    await refused(
      "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string",
      migrate("k", "KEYS", "a"),
    );
    await refused(
      "ERR value is not an integer or out of range",
      client.call("MIGRATE", "127.0.0.1", port, "k", "x", 10),
    );
    await refused("WRONGPASS", migrate("k", "AUTH", "wrong"));
    await refused(
      "IOERR error or timeout connecting to the client",
      client.call("MIGRATE", "127.0.0.1", 1, "k", 0, 100),
    );
    expect(await client.must("GET", "k")).toBe("1");
  });

  test("a target that does not answer in time leaves the key here, and writable", async () => {
    await client.must("SET", "slow", 1);
    await target.must("CLIENT", "PAUSE", 60_000, "WRITE");
    const reply = client.call("MIGRATE", "127.0.0.1", port, "slow", 0, 100, ...auth);
    expect(String(await reply)).toContain("IOERR error or timeout reading to target instance");
    await target.must("CLIENT", "UNPAUSE");
    expect(await client.must("INCR", "slow")).toBe(2);
  });
});

test("writers of a moving key wait until it has moved; readers and others do not", async () => {
  const [{ port }, target] = await open();
  const [source, client] = await open();
  const mover = client;
  const writer = await source.connect();
  const other = await source.connect();
  const members = Array.from({ length: 200_000 }, (_, index) => `member ${index}`);
  for (let at = 0; at < members.length; at += 50_000) {
    await client.must("SADD", "big", ...members.slice(at, at + 50_000));
  }
  await target.must("CLIENT", "PAUSE", 100_000, "WRITE");
  const moved = mover.call("MIGRATE", "127.0.0.1", port, "big", 0, 60_000);
  await until(async () => String(await other.must("CLIENT", "LIST")).includes("cmd=migrate"));
  const added = writer.call("SADD", "big", "late");
  const flushed = (await source.connect()).call("FLUSHALL");
  expect(await other.must("SCARD", "big")).toBe(members.length);
  expect(await other.must("SET", "another", 1)).toBe("OK");
  expect(infoFields(String(await other.must("INFO", "stats"))).get("migrate_cached_sockets")).toBe(
    "1",
  );
  await target.must("CLIENT", "UNPAUSE");
  expect(await moved).toBe("OK");
  expect(await added).toBe(1);
  expect(await flushed).toBe("OK");
  expect(await target.must("SCARD", "big")).toBe(members.length);
});

/** A server whose connections `serve` handles. `number` counts them from 1. */
async function fakeTarget(serve: (socket: Socket, number: number) => void): Promise<number> {
  let count = 0;
  const server = createServer((socket) => {
    socket.on("error", () => undefined);
    serve(socket, ++count);
  });
  afterAll(() => server.close());
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return (server.address() as { port: number }).port;
}

const reading = "IOERR error or timeout reading to target instance";

describe("targets that are no servers of this kind", () => {
  for (const [name, answer] of [
    ["a web server", "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n"],
    ["an endless line", "+".repeat(100_000)],
    ["another type of reply", ":1\r\n"],
  ] as const) {
    test(`${name}: the key stays here`, async () => {
      const port = await fakeTarget((socket) => socket.on("data", () => socket.write(answer)));
      await client.must("SET", "kept", 1);
      const reply = await client.call("MIGRATE", "127.0.0.1", port, "kept", 0, 60_000);
      expect(String(reply)).toContain(reading);
      expect(await client.must("GET", "kept")).toBe("1");
    });
  }

  test("a reply that nobody waits for does not confirm the next key", async () => {
    let surplus = (): Promise<void> => Promise.reject(new Error("no connection"));
    const port = await fakeTarget((socket, number) => {
      if (number > 1) return;
      // For SELECT and RESTORE.
      socket.once("data", () => socket.write("+OK\r\n+OK\r\n"));
      surplus = () =>
        new Promise((resolve) => socket.on("close", () => resolve()).write("+OK\r\n"));
    });
    await client.must("MSET", "first", 1, "second", 2);
    expect(await client.must("MIGRATE", "127.0.0.1", port, "first", 0, 5000)).toBe("OK");
    await surplus();
    const reply = await client.call("MIGRATE", "127.0.0.1", port, "second", 0, 100);
    expect(String(reply)).toContain(reading);
    expect(await client.must("GET", "second")).toBe("2");
  });
});

test("a silent target keeps the keys only for a second after the client has left", async () => {
  const port = await fakeTarget(() => undefined);
  const [server, other] = await open();
  await other.must("SET", "held", 1);
  const mover = await server.connect();
  mover.call("MIGRATE", "127.0.0.1", port, "held", 0, 120_000).catch(() => undefined);
  await until(async () => String(await other.must("CLIENT", "LIST")).includes("cmd=migrate"));
  mover.close();
  expect(await other.must("INCR", "held")).toBe(2);
});

test("a connection that breaks within a large value is replaced, and the value arrives", async () => {
  const [real, there] = await open();
  const port = await fakeTarget((socket, number) => {
    if (number === 1) {
      socket.once("data", () => socket.destroy());
      return;
    }
    const onward = connect(real.port, "127.0.0.1");
    onward.on("error", () => undefined);
    socket.pipe(onward).pipe(socket);
  });
  const [, here] = await open();
  const members = Array.from({ length: 100_000 }, (_, index) => `member ${index}`);
  await here.must("SADD", "small", ...members.slice(0, 3000));
  for (let at = 0; at < members.length; at += 50_000) {
    await here.must("SADD", "big", ...members.slice(at, at + 50_000));
  }
  const moved = here.call("MIGRATE", "127.0.0.1", port, "", 0, 20_000, "KEYS", "small", "big");
  expect(await moved).toBe("OK");
  expect(await there.must("SCARD", "small")).toBe(3000);
  expect(await there.must("SCARD", "big")).toBe(members.length);
});

test("keys after one that the target refuses do not stay on both nodes", async () => {
  await client.must("MSET", "refused", 1, "taken", 2);
  await target.must("SET", "refused", 0);
  const words = ["127.0.0.1", port, "", 0, 20_000, "AUTH", "secret", "KEYS", "refused", "taken"];
  expect(String(await client.call("MIGRATE", ...words))).toContain("BUSYKEY");
  expect(await client.must("MGET", "refused", "taken")).toEqual(["1", null]);
});

for (const count of [3, 20_000]) {
  test(`a hash of ${count} fields, of which one expires, is sent to Valkey in its format`, async () => {
    const payloads: Buffer[] = [];
    const port = await fakeTarget((socket) => {
      let text = "";
      socket.once("data", () => socket.write("+OK\r\n"));
      socket.on("data", (bytes: Buffer) => {
        text += bytes.toString("latin1");
        const payload = /expiring\r\n\$1\r\n0\r\n\$\d+\r\n(.*)\r\n\$7\r\nREPLACE\r\n$/s.exec(
          text,
        )?.[1];
        if (payload === undefined) return;
        text = "";
        payloads.push(Buffer.from(payload, "latin1"));
        socket.write(payload.charCodeAt(0) === 22 ? "+OK\r\n" : "-ERR Bad data format\r\n");
      });
    });
    const fields = Array.from({ length: count }, (_, at) => [`field${at}`, at]);
    await client.must("HSET", "expiring", ...fields.flat());
    await client.must("HPEXPIREAT", "expiring", 4e12, "FIELDS", 1, "field1");
    const digest = await client.must("DEBUG", "DIGEST-VALUE", "expiring");
    await client.must("MIGRATE", "127.0.0.1", port, "expiring", 0, 20_000, "REPLACE");
    await client.must("RESTORE", "expiring", 0, payloads[1] as Buffer);
    expect(await client.must("DEBUG", "DIGEST-VALUE", "expiring")).toEqual(digest);
    expect(await client.must("HPEXPIRETIME", "expiring", "FIELDS", 2, "field0", "field1")).toEqual([
      -1, 4e12,
    ]);
  });
}
