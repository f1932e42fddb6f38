/** Ways to lose data around the append-only file: during its load, when it is created, and when it is switched on. */
import { describe, expect, test } from "bun:test";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { encodeCommand, type RespClient } from "../../support/clients/resp-client.ts";
import {
  common,
  filesOf,
  increment,
  rewrite,
  run,
  send,
  untilRewritten,
  withDirectory,
} from "../../support/servers/append-only.ts";
import { spawnServer, startServer, until } from "../../support/servers/server.ts";

const off = { args: ["--appendonly", "no"] };
const waitMs = 30_000;

function writeCommands(directory: string, lines: readonly string[]): void {
  const commands = lines.map((line) => encodeCommand(line.split(" ")));
  writeFileSync(join(directory, "appendonly.aof"), Buffer.concat(commands));
}

describe("during a long load", () => {
  const count = 100_000;
  const filler: string[] = Array(count).fill("INCR count");
  const slowly = "--key-load-delay 1000 --loading-process-events-interval-bytes 1024 --save 1 1";

  test("no key expires or is evicted, nothing is saved, and CLIENT KILL does not end it", () =>
    withDirectory(async (directory) => {
      const first = ["FLUSHALL", "SET kept 1 PXAT 5", "SETRANGE large 30000000 x"];
      writeCommands(directory, [...first, ...filler, "PERSIST kept", "DEL large"]);
      const args = `${slowly} --maxmemory 20mb --maxmemory-policy allkeys-lru`.split(" ");
      const server = await startServer({
        directory,
        args: [...common, ...args],
        whileLoading: true,
      });
      try {
        await server.untilLogged(/Still loading: \d+ bytes so far \(\d+%\)/, waitMs);
        const client = await server.connect();
        expect(await client.must("CLIENT", "KILL", "TYPE", "master")).toBe(0);
        expect(existsSync(join(directory, "dump.rdb"))).toBe(false);
        expect(await client.must("INFO", "stats")).toContain("evicted_keys:0");
        await client.must("CONFIG", "SET", "key-load-delay", 0);
        await server.untilLogged("Ready to accept", waitMs);
        expect(await client.must("MGET", "kept", "count")).toEqual(["1", String(count)]);
      } finally {
        await server.signal("SIGKILL");
      }
    }));

  test("SIGTERM does not replace the RDB file with a part of the data", () =>
    withDirectory(async (directory) => {
      writeCommands(directory, filler);
      const server = await startServer({
        directory,
        args: [...common, ...slowly.split(" ")],
        whileLoading: true,
      });
      expect(await server.signal("SIGTERM")).toBe(0);
      expect(existsSync(join(directory, "dump.rdb"))).toBe(false);
    }));
});

test.each([
  ["SELECT 99", "DB index is out of range"],
  ["SET a 2 LATER-OPTION", "syntax error"],
  ["LATER-COMMAND", "Unknown command 'LATER-COMMAND'"],
])("%s stops the start, also after a harmless error", (line, reason) =>
  withDirectory(async (directory) => {
    writeCommands(directory, ["SET a 1", "LPUSH a 1", line, "SET a 3"]);
    const server = await spawnServer({ directory, args: common });
    try {
      await server.untilLogged(reason, waitMs);
      expect(await server.process.exited).toBe(1);
    } finally {
      await server.stop();
    }
  }),
);

test("a base file with the signature of Valkey 9 loads", () =>
  withDirectory(async (directory) => {
    const rdb = `VALKEY080\x00\x01a\x011\xff${"\0".repeat(8)}`;
    writeFileSync(join(directory, "appendonly.aof"), rdb, "latin1");
    expect(await run(directory, (client) => client.must("GET", "a"))).toBe("1");
  }));

test("a second server in the same directory overwrites no commands", () =>
  withDirectory(async (directory) => {
    await run(directory, async (first) => {
      await run(directory, (second) => second.must("SET", "a long name of a key", 1));
      await first.must("SET", "b", 1);
    });
    expect(await run(directory, (client) => client.must("DBSIZE"))).toBe(2);
  }));

describe("a new append-only file", () => {
  test("has the data as it was loaded from the RDB file, and does not depend on that file", () =>
    withDirectory(async (directory) => {
      await run(
        directory,
        async (client) => {
          await send(client, ["DEBUG", "SET-ACTIVE-EXPIRE", 0], ["SET", "a", 5, "PX", 1], ["SAVE"]);
        },
        off,
      );
      await run(directory, (client) => client.must("INCR", "a"));
      writeFileSync(join(directory, "dump.rdb"), "a backup that is copied over it");
      expect(await run(directory, (client) => client.must("GET", "a"))).toBe("1");
    }));

  test("keeps files without a manifest when BGREWRITEAOF creates it, also after a second loss", () =>
    withDirectory(async (directory) => {
      const folder = join(directory, "appendonlydir");
      for (const key of ["first", "second", "third"]) {
        const writeBase = async (client: RespClient) => {
          await client.must("SET", key, 1);
          await rewrite(client);
          await rewrite(client);
        };
        await run(directory, writeBase, off);
        rmSync(join(folder, "appendonly.aof.manifest"));
      }
      const kept = join(folder, "appendonly.aof.2.base.rdb.unlisted");
      expect(readFileSync(kept, "latin1")).toContain("first");
      expect(readFileSync(`${kept}-2`, "latin1")).toContain("second");
    }));

  test("is not created over files whose manifest is damaged, however often that is tried", () =>
    withDirectory(async (directory) => {
      await run(directory, (client) => client.must("SET", "only-copy", 1));
      writeFileSync(join(directory, "appendonlydir", "appendonly.aof.manifest"), "");
      const switchOnTwice = async (client: RespClient) => {
        for (let count = 0; count < 2; count++) {
          const reply = await client.call("CONFIG", "SET", "appendonly", "yes");
          expect(String(reply)).toContain("Unable to turn on AOF");
        }
      };
      await run(directory, switchOnTwice, off);
      expect(readFileSync(increment(directory), "utf8")).toContain("only-copy");
    }));

  test("has function libraries as commands with aof-use-rdb-preamble no", () =>
    withDirectory(async (directory) => {
      await run(directory, async (client) => {
        const code = "#!lua name=l\nredis.register_function('f', function() return 'é' end)";
        await send(
          client,
          ["FUNCTION", "LOAD", code],
          ["CONFIG", "SET", "aof-use-rdb-preamble", "no"],
        );
        await rewrite(client);
      });
      expect(existsSync(join(directory, "appendonlydir", "appendonly.aof.2.base.aof"))).toBe(true);
      expect(await run(directory, (client) => client.must("FCALL", "f", 0))).toBe("é");
    }));
});

describe("appendonly is switched on", () => {
  const switchOn = ["CONFIG", "SET", "appendonly", "yes"];
  const delaySaves = (client: RespClient, microseconds: number): Promise<unknown> =>
    client.must("CONFIG", "SET", "rdb-key-save-delay", microseconds);

  test.each(["BGREWRITEAOF", "BGSAVE"])("during %s", (command) =>
    withDirectory(async (directory) => {
      await run(
        directory,
        async (client) => {
          await delaySaves(client, 50_000);
          await send(client, ["DEBUG", "POPULATE", 2000], [command], switchOn, ["INCR", "a"]);
          // During BGSAVE, a shutdown writes the file itself (`first-rewrite.slow.test.ts`).
          if (command === "BGREWRITEAOF")
            expect(String(await client.call("SHUTDOWN"))).toContain("Errors trying to SHUTDOWN");
          await delaySaves(client, 0);
          await untilRewritten(client);
          await client.must("INCR", "a");
        },
        off,
      );
      expect(await run(directory, (client) => client.must("GET", "a"))).toBe("2");
    }),
  );

  test("and off again: no file stays", () =>
    withDirectory((directory) =>
      run(
        directory,
        async (client) => {
          await delaySaves(client, 50_000);
          await send(client, ["DEBUG", "POPULATE", 2000], switchOn, [
            "CONFIG",
            "SET",
            "appendonly",
            "no",
          ]);
          expect(filesOf(directory)).toEqual([]);
        },
        off,
      ),
    ));

  test("while old files are kept: deleting them later spares the new ones", () =>
    withDirectory(async (directory) => {
      await run(directory, async (client) => {
        await client.must("CONFIG", "SET", "appendonly", "no", "aof-disable-auto-gc", "yes");
        await rewrite(client);
        await send(client, switchOn, ["INCR", "a"]);
        await untilRewritten(client);
        await client.must("CONFIG", "SET", "aof-disable-auto-gc", "no");
        expect(filesOf(directory)).toHaveLength(3);
      });
      expect(await run(directory, (client) => client.must("GET", "a"))).toBe("1");
    }));

  test("in a transaction: the file does not begin with a part of it", () =>
    withDirectory((directory) =>
      run(
        directory,
        async (client) => {
          await send(client, ["MULTI"], ["INCR", "a"], switchOn, ["INCR", "a"], ["EXEC"]);
          await untilRewritten(client);
          expect(readFileSync(increment(directory), "utf8")).toBe("");
        },
        off,
      ),
    ));
});

test("WAITAOF ends after PUBLISH, which is in the replication stream but not in the files", () =>
  withDirectory((directory) =>
    run(
      directory,
      async (client, { port }) => {
        const replica = await startServer({
          args: [...common, "--replicaof", "127.0.0.1", String(port)],
        });
        try {
          await client.must("SET", "a", 1);
          await until(async () => (await client.must("WAIT", 1, 100)) === 1, waitMs);
          for (const command of ["SET", "PUBLISH"]) {
            await client.must(command, "a", 2);
            expect(await client.must("WAITAOF", 1, 1, waitMs)).toEqual([1, 1]);
          }
        } finally {
          await replica.stop();
        }
      },
      { args: ["--repl-diskless-sync-delay", "0"] },
    ),
  ));
