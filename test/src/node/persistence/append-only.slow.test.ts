/** The append-only file of a running server: what is in it, what a start makes of it, and who else can read it. */
import { describe, expect, test } from "bun:test";
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import {
  type Argument,
  encodeCommand,
  type RespClient,
} from "../../../support/clients/resp-client.ts";
import {
  common,
  digest,
  filesOf,
  increment,
  type Run,
  rewrite,
  run,
  send,
  untilAppended,
  untilRewritten,
  withDirectory,
} from "../../../support/servers/append-only.ts";
import { testWithRedis } from "../../../support/servers/oracle.ts";
import { spawnServer, startServer, until } from "../../../support/servers/server.ts";

describe("writes are there after a crash", () => {
  for (const policy of ["always", "everysec", "no"]) {
    test(`appendfsync ${policy}`, () =>
      withDirectory(async (directory) => {
        const options: Run = { args: ["--appendfsync", policy], end: "SIGKILL" };
        const before = await run(
          directory,
          async (client) => {
            await client.must("SET", "key", "value");
            await client.must("HSET", "hash", "field", "1", "other", "2");
            await client.must("EXPIRE", "hash", "1000");
            await send(
              client,
              ["SELECT", "5"],
              ["MULTI"],
              ["RPUSH", "l", "1", "2"],
              ["LPOP", "l"],
              ["EXEC"],
            );
            if (policy === "everysec") await untilAppended(client);
            return digest(client);
          },
          options,
        );
        await run(directory, async (client) => {
          expect(await digest(client)).toBe(before);
          await client.must("SELECT", "5");
          expect(await client.must("LRANGE", "l", "0", "-1")).toEqual(["2"]);
        });
      }));
  }

  test("with a rewrite in between, and one that did not end", () =>
    withDirectory(async (directory) => {
      const before = await run(
        directory,
        async (client) => {
          await client.must("DEBUG", "POPULATE", 1000);
          await client.must("SET", "counter", "1");
          await rewrite(client);
          const files =
            "appendonly.aof.2.base.rdb appendonly.aof.2.incr.aof appendonly.aof.manifest";
          await until(() => filesOf(directory).join(" ") === files);
          await client.must("INCR", "counter");
          await client.must("CONFIG", "SET", "rdb-key-save-delay", 1_000_000);
          // In one turn: the rewrite has only just begun when the last write comes.
          await send(client, ["BGREWRITEAOF"], ["INCR", "counter"]);
          return client.must("GET", "counter");
        },
        { end: "SIGKILL", args: ["--appendfsync", "always"] },
      );
      expect(before).toBe("3");
      await run(directory, async (client) => expect(await client.must("GET", "counter")).toBe("3"));
    }));

  test("with libraries that change while a rewrite begins", () =>
    withDirectory(async (directory) => {
      const load = (name: string): string[] => [
        ...["FUNCTION", "LOAD"],
        `#!lua name=${name}\nredis.register_function('${name}', function() return 1 end)`,
      ];
      const before = await run(directory, async (client) => {
        await client.must(...load("old"));
        await send(client, ["BGREWRITEAOF"], load("new"), ["FUNCTION", "DELETE", "old"]);
        await untilRewritten(client);
        return client.must("FUNCTION", "LIST");
      });
      expect(await run(directory, (client) => client.must("FUNCTION", "LIST"))).toEqual(before);
    }));

  test("keys whose time ended meanwhile are gone, unless a later command kept them", () =>
    withDirectory(async (directory) => {
      await run(
        directory,
        async (client) => {
          await client.must("DEBUG", "SET-ACTIVE-EXPIRE", 0);
          await send(client, ["SET", "gone", "1", "PX", "1"], ["SET", "kept", "1", "PX", "1"]);
          await rewrite(client);
        },
        { end: "SIGKILL" },
      );
      // As if these had come in time.
      const later = [
        ["PERSIST", "kept"],
        ["INCR", "kept"],
      ];
      appendFileSync(increment(directory, 2), Buffer.concat(later.map(encodeCommand)));
      await run(directory, async (client) => {
        expect(await client.must("MGET", "gone", "kept")).toEqual([null, "2"]);
      });
    }));
});

describe("a damaged end", () => {
  const torn: readonly (readonly [string, string])[] = [
    ["a part of a command", "*3\r\n$3\r\nSET\r\n$4\r\nlast\r\n$5\r\nva"],
    [
      "a transaction without EXEC",
      "*1\r\n$5\r\nMULTI\r\n*3\r\n$3\r\nSET\r\n$4\r\nlast\r\n$1\r\n1\r\n",
    ],
    ["zero bytes", "\0".repeat(100_000)],
    [
      "a command whose value is zero bytes",
      `*3\r\n$3\r\nSET\r\n$4\r\nlast\r\n$9\r\n${"\0".repeat(100)}`,
    ],
  ];
  for (const [what, end] of torn) {
    test(`${what} is cut off and kept, and later writes survive`, () =>
      withDirectory(async (directory) => {
        await run(directory, (client) => client.must("SET", "key", "1"));
        const path = increment(directory);
        const whole = readFileSync(path);
        appendFileSync(path, end);
        await run(directory, async (client, server) => {
          await server.untilLogged(`ended with ${end.length} bytes of an incomplete command`);
          await server.untilLogged(
            `The last whole command ('set') ends at offset ${whole.length}.`,
          );
          expect(await client.must("DBSIZE")).toBe(1);
          await client.must("SET", "later", "1");
        });
        expect(readFileSync(`${path}.cut-at-${whole.length}`, "latin1")).toBe(end);
        await run(directory, async (client) => expect(await client.must("GET", "later")).toBe("1"));
      }));
  }

  const damage: readonly (readonly [string, string])[] = [
    ["an invalid command", "*3\r\n$3\r\nSET\r\nx\r\n$1\r\n1\r\n"],
    [
      "a wrong length that hides a command",
      "*2\r\n$4\r\nINCR\r\n$9999\r\na\r\n*1\r\n$4\r\nPING\r\n",
    ],
  ];
  for (const [what, end] of damage) {
    test(`${what} stops the start, which names the offset`, () =>
      withDirectory(async (directory) => {
        await run(directory, (client) => client.must("SET", "key", "1"));
        const path = increment(directory);
        const offset = readFileSync(path).length;
        appendFileSync(path, end);
        const server = await spawnServer({ directory, args: common });
        expect(await server.process.exited).toBe(1);
        await server.untilLogged("Bad file format reading the append only file");
        await server.untilLogged(`at offset ${offset}, is damaged`);
        const args = ["--aof-load-corrupt-tail-max-size", String(end.length)];
        const count = (client: RespClient) => client.must("DBSIZE");
        expect(await run(directory, count, { args })).toBe(1);
      }));
  }

  test("aof-load-truncated no stops the start", () =>
    withDirectory(async (directory) => {
      await run(directory, (client) => client.must("SET", "key", "1"));
      appendFileSync(increment(directory), "*1\r\n$4\r\nPI");
      const server = await spawnServer({
        directory,
        args: [...common, "--aof-load-truncated", "no"],
      });
      expect(await server.process.exited).toBe(1);
      await server.untilLogged("Unexpected end of file reading the append only file");
    }));

  test("an unknown command stops the start", () =>
    withDirectory(async (directory) => {
      await run(directory, (client) => client.must("SET", "key", "1"));
      appendFileSync(increment(directory), "*2\r\n$3\r\nbla\r\n$1\r\n1\r\n");
      const server = await spawnServer({ directory, args: common });
      expect(await server.process.exited).toBe(1);
      await server.untilLogged("Unknown command 'bla' reading the append only file");
    }));
});

describe("files of other versions and settings", () => {
  test("a single file of an older Redis moves into the directory", () =>
    withDirectory(async (directory) => {
      writeFileSync(join(directory, "appendonly.aof"), encodeCommand(["SET", "old", "1"]));
      await run(directory, (client) => client.must("SET", "new", "1"), { end: "SIGKILL" });
      expect(existsSync(join(directory, "appendonly.aof"))).toBe(false);
      await run(directory, async (client) => expect(await client.must("DBSIZE")).toBe(2));
    }));

  test("without append-only files, the RDB file is loaded and becomes the base", () =>
    withDirectory(async (directory) => {
      await run(directory, (client) => client.must("SET", "a", "1"), {
        args: ["--appendonly", "no", "--save", "1 1"],
      });
      await run(directory, (client) => client.must("SET", "b", "1"), { end: "SIGKILL" });
      rmSync(join(directory, "dump.rdb"));
      await run(directory, async (client) => expect(await client.must("DBSIZE")).toBe(2));
    }));

  test("annotations with the time are skipped", () =>
    withDirectory(async (directory) => {
      const args = ["--aof-timestamp-enabled", "yes"];
      await run(directory, (client) => client.must("SET", "a", "1"), { args });
      expect(readFileSync(increment(directory), "latin1")).toMatch(/^#TS:\d+\r\n\*2\r\n/);
      appendFileSync(increment(directory), "#TS:1700000000\r\n");
      await run(directory, async (client, server) => {
        expect(await client.must("DBSIZE")).toBe(1);
        expect(server.log).not.toContain("incomplete");
      });
    }));

  test("switching on and off at run time", () =>
    withDirectory(async (directory) => {
      const off = ["--appendonly", "no"];
      await run(
        directory,
        async (client) => {
          await client.must("SET", "a", "1");
          await client.must("CONFIG", "SET", "appendonly", "yes");
          await client.must("SET", "b", "1");
          await until(() => existsSync(join(directory, "appendonlydir/appendonly.aof.manifest")));
          await client.must("SET", "c", "1");
          await untilAppended(client);
        },
        { args: off, end: "SIGKILL" },
      );
      await run(
        directory,
        async (client) => {
          expect(await client.must("DBSIZE")).toBe(3);
          await client.must("CONFIG", "SET", "appendonly", "no");
          await client.must("SET", "d", "1");
        },
        { end: "SIGKILL" },
      );
      await run(directory, async (client) => expect(await client.must("DBSIZE")).toBe(3));
    }));

  test("an invalid manifest stops the start", () =>
    withDirectory(async (directory) => {
      mkdirSync(join(directory, "appendonlydir"));
      writeFileSync(join(directory, "appendonlydir/appendonly.aof.manifest"), "file a seq 1\n");
      const server = await spawnServer({ directory, args: common });
      expect(await server.process.exited).toBe(1);
      await server.untilLogged("Invalid AOF manifest file format");
    }));

  testWithRedis("redis-server loads what Atoll has written, and the other way round", () =>
    withDirectory(async (directory) => {
      let last: unknown;
      for (const real of [false, true, false, true]) {
        last = await run(
          directory,
          async (client) => {
            if (last !== undefined) expect(await digest(client)).toBe(last);
            await client.must("RPUSH", "list", real ? "redis" : "atoll", "x".repeat(100));
            await rewrite(client);
            await client.must("ZADD", "zset", "1.5", real ? "redis" : "atoll");
            return digest(client);
          },
          { real, end: "SIGKILL", args: ["--appendfsync", "always"] },
        );
      }
    }),
  );
});

describe("aof-use-rdb-preamble no", () => {
  const args = ["--aof-use-rdb-preamble", "no"];
  const sample: Argument[][] = [
    ["SET", "text", "a b"],
    ["SET", "number", 12],
    ["SET", "expires", "x", "PXAT", 99999999999999],
    ["RPUSH", "list", "a", 1, "c".repeat(9000)],
    ["SADD", "integers", 3, 1, 2],
    ["SADD", "set", "member"],
    ["ZADD", "zset", 1.5, "a", 2, "b", -0.1, "c"],
    ["HSET", "hash", "field", "value", "other", 7],
    ["PEXPIREAT", "hash", 99999999999999],
    ["XADD", "stream", "1-1", "a", 1, "b", 2],
    ["XADD", "stream", "1-2", "a", 3],
    ["XADD", "stream", "2-1", "a", 4],
    ["XDEL", "stream", "2-1"],
    ["XGROUP", "CREATE", "stream", "group", "1-1", "ENTRIESREAD", 1],
    ["XGROUP", "CREATECONSUMER", "stream", "group", "idle"],
    ["XCLAIM", "stream", "group", "busy", 0, "1-1", "TIME", 1700000000000, "FORCE"],
    ["SELECT", 3],
    ["XGROUP", "CREATE", "empty", "group", "5-0", "MKSTREAM"],
    ["SELECT", 0],
  ];

  /** Rewrites the file, and returns the commands of the new base file in alphabetical order. */
  async function rewritten(directory: string, client: RespClient): Promise<string[]> {
    await send(client, ...sample);
    await rewrite(client);
    // The old one is removed a little later.
    const base = filesOf(directory).findLast((name) => name.includes(".base."));
    expect(base).toBe("appendonly.aof.2.base.aof");
    const text = readFileSync(join(directory, "appendonlydir", base as string), "latin1");
    return text.split(/(?=\*\d+\r\n\$)/).sort();
  }

  testWithRedis("the base file consists of the commands that Redis writes", () =>
    withDirectory(async (directory) => {
      const state = await run(
        directory,
        async (client) => [await rewritten(directory, client), await digest(client)],
        { args },
      );
      await withDirectory(async (other) => {
        const commands = (client: RespClient) => rewritten(other, client);
        expect(state[0]).toEqual(await run(other, commands, { args, real: true }));
      });
      for (const real of [false, true]) {
        expect(await run(directory, digest, { args, real })).toBe(state[1]);
      }
    }),
  );

  test("values that are written in steps", () =>
    withDirectory(async (directory) => {
      const before = await run(
        directory,
        async (client) => {
          await client.must("DEBUG", "POPULATE", 2000, "key", 100);
          await client.must("SET", "long", "x".repeat(3_000_000));
          for (const [add, key] of [
            ["SADD", "set"],
            ["RPUSH", "list"],
          ] as const) {
            const members = Array.from({ length: 20_000 }, (_, index) => `member ${index}`);
            await client.must(add, key, ...members);
          }
          await rewrite(client);
          return digest(client);
        },
        { args, end: "SIGKILL" },
      );
      expect(await run(directory, digest, { args })).toBe(before);
    }));
});

test("a replica's file has the data of its primary after a full synchronization", () =>
  withDirectory(async (directory) => {
    const primary = await startServer({ args: ["--repl-diskless-sync-delay", "0"] });
    try {
      const source = await primary.connect();
      await source.must("SET", "a", "1");
      await run(directory, (client) => client.must("SET", "own", "1"));
      await run(
        directory,
        async (client) => {
          await client.must("REPLICAOF", "127.0.0.1", primary.port);
          await until(async () => (await client.call("GET", "a")) === "1");
          await source.must("SET", "b", "1");
          await until(async () => (await client.call("GET", "b")) === "1");
          await until(() =>
            readFileSync(
              join(directory, "appendonlydir/appendonly.aof.manifest"),
              "latin1",
            ).includes("seq 2 type b"),
          );
        },
        { end: "SIGKILL", args: ["--appendfsync", "always"] },
      );
    } finally {
      await primary.stop();
    }
    await run(directory, async (client) => {
      expect(await client.must("MGET", "a", "b", "own")).toEqual(["1", "1", null]);
    });
  }));

test("WAITAOF waits until the client's write is on disk", () =>
  withDirectory((directory) =>
    run(
      directory,
      async (client) => {
        await client.must("SET", "a", "1");
        expect(await client.must("WAITAOF", 1, 0, 0)).toEqual([1, 0]);
        await client.must("CONFIG", "SET", "appendfsync", "no");
        await client.must("SET", "a", "2");
        expect(await client.must("WAITAOF", 0, 0, 0)).toEqual([0, 0]);
        await client.must("CONFIG", "SET", "appendfsync", "always");
        await client.must("SET", "a", "3");
        expect(await client.must("WAITAOF", 0, 0, 0)).toEqual([1, 0]);
      },
      { args: ["--appendfsync", "everysec"] },
    ),
  ));
