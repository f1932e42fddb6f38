/** Files cross both ways between Atoll and redis-server 7.0: every type in every encoding, with expiry times. */

import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RespClient } from "../support/clients/resp-client.ts";
import { firstOf } from "../support/run/effort.ts";
import { describeWithRedis } from "../support/servers/oracle.ts";
import { startServer, until } from "../support/servers/server.ts";

const directory = mkdtempSync(join(tmpdir(), "atoll-crossing-"));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const numbered = (count: number, each: (index: number) => (string | number)[]): string[] =>
  Array.from({ length: count }, (_, index) => each(index))
    .flat()
    .map(String);
const noise = Array.from({ length: 300 }, (_, at) => String.fromCharCode(33 + ((at * 37) % 90)));

/** Keys with the commands that create them, and the encoding that both servers give them. */
const keys: readonly (readonly [encoding: string, ...command: string[]][])[] = [
  [
    ["int", "SET", "int", "-2147483649"],
    ["embstr", "SET", "embstr", "short"],
    ["raw", "SET", "raw", noise.join("")],
    ["raw", "SET", "compressible", "ab".repeat(5000)],
    ["raw", "SETBIT", "bitmap", "100000", "1"],
    ["raw", "PFADD", "sparse", ...numbered(40, (at) => [at])],
    ["raw", "PFADD", "dense", ...numbered(2000, (at) => [at])],
  ],
  [
    ["quicklist", "RPUSH", "list", "a", "1", "-70000", "x".repeat(300)],
    ["quicklist", "RPUSH", "list-nodes", ...numbered(3000, (at) => [`element-${at}`])],
    ["quicklist", "RPUSH", "list-plain", "a", "p".repeat(2000), "b"],
  ],
  [
    ["intset", "SADD", "intset16", "1", "-2", "300"],
    ["intset", "SADD", "intset32", "1", "-200000"],
    ["intset", "SADD", "intset64", "1", "9223372036854775807"],
    ["hashtable", "SADD", "set", "a", "1", ""],
    ["hashtable", "SADD", "set-large", ...numbered(3000, (at) => [at * 3])],
  ],
  [
    ["listpack", "ZADD", "zset", "1.5", "a", "-inf", "b", "1e300", "c", "-0", "d", "3", "5"],
    ["skiplist", "ZADD", "zset-long", "0.1", "m".repeat(100), "inf", "n"],
    ["skiplist", "ZADD", "zset-large", ...numbered(3000, (at) => [at / 7, `m${at % 2999}`])],
  ],
  [
    ["listpack", "HSET", "hash", "field", "value", "7", "-8", "", "x"],
    ["hashtable", "HSET", "hash-long", "field", "v".repeat(100)],
    ["hashtable", "HSET", "hash-large", ...numbered(3000, (at) => [`f${at}`, at])],
  ],
  [["stream", "XADD", "stream", "5-1", "f", "v", "number", "12"]],
];
const more: readonly string[][] = [
  ...numbered(250, (at) => [at]).map((at) => ["XADD", "stream", `6-${at}`, "f", at]),
  ["XDEL", "stream", "6-7", "6-249"],
  ["XGROUP", "CREATE", "stream", "group", "0"],
  ["XGROUP", "CREATE", "stream", "idle", "$", "ENTRIESREAD", "3"],
  ["XREADGROUP", "GROUP", "group", "reader", "COUNT", "5", "STREAMS", "stream", ">"],
  ["XGROUP", "CREATECONSUMER", "stream", "group", "other"],
  ["XGROUP", "CREATE", "stream-empty", "group", "$", "MKSTREAM"],
  ["PEXPIREAT", "int", "4000000000000"],
  ["PEXPIREAT", "list", "4000000000001"],
  ["PEXPIREAT", "hash-large", "4000000000002"],
  ["SELECT", "15"],
  ["SET", "elsewhere", "1", "PXAT", "4000000000003"],
  ["SELECT", "0"],
];

async function fill(client: RespClient): Promise<void> {
  for (const [, ...command] of keys.flat()) await client.must(...command);
  for (const command of more) await client.must(...command);
}

/** Returns everything that must be the same after a crossing. */
async function content(client: RespClient): Promise<Record<string, unknown>> {
  const shown: Record<string, unknown> = { digest: await client.must("DEBUG", "DIGEST") };
  for (const [encoding, , key] of keys.flat()) {
    const found = await client.must("OBJECT", "ENCODING", key as string);
    shown[key as string] = [found, await client.must("PEXPIRETIME", key as string)];
    expect([key, found]).toEqual([key, encoding]);
  }
  shown["groups"] = JSON.stringify(await client.must("XPENDING", "stream", "group", "-", "+", 9))
    // The time since the last delivery.
    .replace(/,\d+,1\]/g, "]");
  return shown;
}

const routes = [
  ["redis-server, Atoll, redis-server", [true, false, true]],
  ["Atoll, redis-server, Atoll", [false, true, false]],
] as const;

describeWithRedis("an RDB file crosses", () => {
  test.each(firstOf(1, routes))("%s", (_, makers) =>
    cross(makers, ["--save", "900 1"], async (client) => {
      await client.must("SAVE");
      expect(readFileSync(join(directory, "dump.rdb")).toString("latin1", 0, 9)).toBe("REDIS0010");
    }),
  );
});

const folder = join(directory, "appendonlydir");
const logged = ["--save", "", "--appendonly", "yes", "--aof-timestamp-enabled", "yes"];

/** Makes the log short, so that later commands are in another file than the base. */
async function rewrite(client: RespClient): Promise<void> {
  await client.must("BGREWRITEAOF");
  await untilInfo(client, "aof_rewrite_in_progress:0");
}

const untilInfo = (client: RespClient, field: string): Promise<void> =>
  until(async () => String(await client.must("INFO", "persistence")).includes(field));

for (const [format, preamble, head] of [
  ["an RDB file", "yes", "REDIS0010"],
  ["commands", "no", "#TS:"],
] as const) {
  describeWithRedis(`append-only files cross, with a base of ${format}`, () => {
    test.each(firstOf(1, routes))("%s", (_, makers) =>
      cross(makers, [...logged, "--aof-use-rdb-preamble", preamble], async (client) => {
        await rewrite(client);
        const [base] = readdirSync(folder).filter((name) => name.includes(".base."));
        expect(readFileSync(join(folder, base as string), "latin1")).toStartWith(head);
        await client.must("INCR", "crossings");
      }),
    );

    test("as the single file of Redis 6", async () => {
      empty();
      const before = await visit(true, [...logged, "--aof-use-rdb-preamble", preamble], fill);
      const parts = readdirSync(folder).filter((name) => !name.endsWith(".manifest"));
      const whole = Buffer.concat(parts.sort().map((name) => readFileSync(join(folder, name))));
      for (const real of [true, false]) {
        empty();
        writeFileSync(join(directory, "appendonly.aof"), whole);
        expect(await visit(real, logged)).toEqual(before);
      }
    });
  });
}

function empty(): void {
  for (const name of readdirSync(directory)) {
    rmSync(join(directory, name), { recursive: true, force: true });
  }
}

/** Each server loads the files of the one before it, and `save` writes its own. */
async function cross(
  makers: readonly boolean[],
  args: readonly string[],
  save: (client: RespClient) => Promise<void>,
): Promise<void> {
  empty();
  let before: Record<string, unknown> | undefined;
  for (const real of makers) {
    before = await visit(real, args, async (client) => {
      if (before === undefined) await fill(client);
      else expect(await content(client)).toEqual(before);
      await save(client);
    });
  }
}

/** Starts a server in the directory, runs `body`, and returns the content at its end. */
async function visit(
  real: boolean,
  args: readonly string[],
  body: (client: RespClient) => Promise<void> = async () => undefined,
): Promise<Record<string, unknown>> {
  const server = await startServer({
    real,
    directory,
    args: ["--enable-debug-command", "yes", ...args],
  });
  try {
    const client = await server.connect();
    await untilInfo(client, "\nloading:0");
    await body(client);
    return await content(client);
  } finally {
    await server.stop();
  }
}
