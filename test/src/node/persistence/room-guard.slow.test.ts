/** A server on a disk that has little more room than two copies of its data. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { infoNumber, infoText } from "../../../../src/resp/info-fields.ts";
import { FaultySystem } from "../../../support/faults/faults.ts";
import { otherKernel } from "../../../support/faults/other-kernel.ts";
import { missingMount, mountDisk, unmount } from "../../../support/faults/small-disk.ts";
import { orSoak } from "../../../support/run/effort.ts";
import { missingProgram, unless } from "../../../support/run/needs.ts";
import {
  rewrite,
  run,
  untilAppended,
  untilRewritten,
} from "../../../support/servers/append-only.ts";
import { spawnServer, startServer, until } from "../../../support/servers/server.ts";

const MB = 1024 * 1024;
/** The values are random, so the attempt to compress them only takes time. */
const uncompressed = ["--rdbcompression", "no"];

async function onDisk(bytes: number, body: (directory: string) => Promise<unknown>) {
  const directory = mountDisk(bytes)!;
  try {
    await body(directory);
  } finally {
    unmount(directory);
  }
}

const info = async (client) => String(await client.must("INFO", "persistence"));

function overwriteOnSmallDisk(rounds: number, { args = [], env = {} }) {
  const body = async (client) => {
    const value = randomBytes(64 * 1024);
    for (let round = 0; round < rounds; round++) {
      const writes = Array.from({ length: 256 }, (_, key) => ["SET", key, value]);
      expect(new Set((await client.pipeline(writes)).map(String))).toEqual(new Set(["OK"]));
    }
    await untilRewritten(client);
    expect(infoText(await info(client), "aof_last_bgrewrite_status")).toBe("ok");
    await until(async () => !(await info(client)).includes("aof_rewrite_missing_bytes"));
  };
  // A server with a full disk would refuse to stop.
  const options = { args: [...uncompressed, ...args], env, end: "SIGKILL" };
  return onDisk(42 * MB, (directory) => run(directory, body, options));
}

test.skipIf(missingMount !== undefined).each(["1mb", "64mb"])(
  "16 MB that are only overwritten never fill 42 MB, with auto-aof-rewrite-min-size %s",
  (size) => overwriteOnSmallDisk(orSoak(4, 20), { args: ["--auto-aof-rewrite-min-size", size] }),
);

unless(missingMount ?? missingProgram("cc"), test)(
  "writes do not fill a disk that is slow to sync, and to free the files that a rewrite has replaced",
  () => overwriteOnSmallDisk(orSoak(3, 10), { env: otherKernel("slow-disk") }),
);

/** Sends a transaction that the disk refuses. It needs a connection of its own, which the server then closes. */
async function overfill(server, commands) {
  const writer = await server.connect();
  await Promise.allSettled([
    writer.pipeline([["MULTI"], ...commands, ["INCR", "count"], ["EXEC"]]),
  ]);
  await server.untilLogged("No space left");
}

test.skipIf(missingMount !== undefined)(
  "a rewrite makes room for a transaction that is larger than the free space, and stores it once",
  () =>
    onDisk(40 * MB, async (directory) => {
      const value = randomBytes(MB);
      const overwrites = (length) => Array(length).fill(["SET", "key", value]);
      const body = async (client, server) => {
        await client.pipeline(overwrites(25));
        await overfill(server, overwrites(20));
        await until(async () => (await client.call("SET", "key", 1)) === "OK");
      };
      await run(directory, body, { args: uncompressed, end: "SIGKILL" });
      expect(await run(directory, (client) => client.must("GET", "count"))).toBe("1");
    }),
);

test.skipIf(missingMount !== undefined).each([
  ["that write", 2, false],
  ["a rewrite", 30, true],
])("after a refused write, a full disk needs only the room for %s", (_, megabytes, rewrites) =>
  onDisk(30 * MB, async (directory) => {
    const filler = join(directory, "filler");
    const overwrites = Array(megabytes).fill(["SET", "key", randomBytes(MB)]);
    const body = async (client, server) => {
      await client.must("SET", "large", randomBytes(6 * MB));
      await untilAppended(client);
      writeFileSync(filler, Buffer.alloc(23 * MB));
      await overfill(server, overwrites);
      // These must not delay the automatic rewrite.
      for (let attempt = 0; attempt < 5; attempt++) await client.must("BGREWRITEAOF");
      await server.untilLogged("rewrite failed: No space left");
      truncateSync(filler, (rewrites ? 0 : 20) * MB);
      await until(async () => (await client.call("SET", "key", 1)) === "OK");
      expect(server.log.includes("rewriting started")).toBe(rewrites);
    };
    await run(directory, body, { args: uncompressed });
    expect(await run(directory, (client) => client.must("GET", "count"))).toBe("1");
  }),
);

unless(missingMount ?? missingProgram("cc"), test)(
  "a replica's log works again if its new file has room only when the old ones are freed",
  () =>
    onDisk(40 * MB, async (directory) => {
      const primary = await startServer({
        args: ["--save", "", "--repl-diskless-sync-delay", "0"],
      });
      const overwrites = (length) => Array(length).fill(["SET", "key", Buffer.alloc(MB)]);
      const body = async (client, replica) => {
        const writer = await primary.connect();
        const overflow = () => writer.pipeline([["MULTI"], ...overwrites(20), ["EXEC"]]);
        await replica.untilLogged("rewrite terminated with success");
        await client.must("CONFIG", "SET", "rdb-key-save-delay", 1_000_000);
        await writer.pipeline(overwrites(25));
        await overflow();
        await replica.untilLogged(/lacks the latest writes.*rewriting started/s);
        await overflow();
        await replica.untilLogged("The AOF file has been rewritten");
        expect(infoText(await info(client), "aof_last_write_status")).toBe("ok");
      };
      const args = [
        "--replicaof",
        "127.0.0.1",
        String(primary.port),
        "--replica-ignore-disk-write-errors",
        "yes",
      ];
      const options = { args, env: otherKernel("slow-disk"), end: "SIGKILL" };
      await run(directory, body, options).finally(() => primary.stop());
    }),
);

unless(missingMount ?? missingProgram("cc"), test)(
  "data that arrives before the snapshot of a rewrite does not inflate the estimate for the next one",
  () =>
    onDisk(48 * MB, async (directory) => {
      await using system = new FaultySystem();
      const body = async (client) => {
        system.fail("stall", "EIO", "*manifest*");
        await client.must("BGREWRITEAOF");
        const value = randomBytes(64 * 1024);
        await client.pipeline(Array.from({ length: 256 }, (_, key) => ["SET", key, value]));
        system.repair("stall");
        await untilRewritten(client);
        await until(async () => !(await info(client)).includes("aof_rewrite_missing_bytes"));
      };
      await run(directory, body, { args: uncompressed, env: system.env });
    }),
);

test.skipIf(missingMount !== undefined)(
  "the writes of a primary do not fill its replica's disk",
  () =>
    onDisk(42 * MB, async (directory) => {
      const primary = await startServer({
        args: ["--save", "", "--repl-diskless-sync-delay", "0"],
      });
      const body = async (client, replica) => {
        const writer = await primary.connect();
        await writer.must("WAIT", 1, 0);
        await until(async () => (await info(client)).includes("aof_rewrites:1"));
        const value = randomBytes(64 * 1024);
        for (let round = 0; round < 4; round++)
          await writer.pipeline(Array.from({ length: 256 }, (_, key) => ["SET", key, value]));
        await writer.must("WAIT", 1, 0);
        expect(replica.log).not.toMatch(/No space|failed/);
      };
      const args = [...uncompressed, "--replicaof", "127.0.0.1", String(primary.port)];
      await run(directory, body, { args, end: "SIGKILL" }).finally(() => primary.stop());
    }),
);

test.skipIf(missingMount !== undefined)(
  "a server says when short commands have made too much data",
  () =>
    onDisk(20 * MB, async (directory) => {
      const missing = async (client) => infoNumber(await info(client), "aof_rewrite_missing_bytes");
      await run(directory, async (client) => {
        await client.must("SET", 0, randomBytes(MB));
        expect(await missing(client)).toBeUndefined();
        for (let key = 1; key < 30; key++) await client.must("COPY", 0, key);
        await until(async () => (await missing(client)) > 10 * MB);
      });
      expect(await run(directory, missing)).toBeGreaterThan(10 * MB);
    }),
);

test.skipIf(missingMount !== undefined).each(["BGSAVE", "BGREWRITEAOF"])(
  "writes during a slow %s leave the room for the next rewrite",
  (command) =>
    onDisk(64 * MB, (directory) =>
      run(directory, async (client, server) => {
        const value = randomBytes(64 * 1024);
        const overwrite = () =>
          client.pipeline(Array.from({ length: 256 }, (_, key) => ["SET", key, value]));
        await client.must("CONFIG", "SET", "rdbcompression", "no");
        await overwrite();
        await client.must("CONFIG", "SET", "rdb-key-save-delay", 4000);
        // It is saved last, so the snapshot lasts although all other keys are overwritten.
        await client.pipeline([
          ["SELECT", 1],
          ...Array.from({ length: 300 }, (_, key) => ["SET", key, 1]),
          ["SELECT", 0],
        ]);
        await client.must(command);
        await client.must("CONFIG", "SET", "auto-aof-rewrite-min-size", "1gb");
        for (let round = 0; round < 5; round++) {
          expect(new Set(await overwrite())).toEqual(new Set(["OK"]));
          // The rewrites after the first pause need not be slow.
          if (server.log.includes("writes wait until"))
            await client.must("CONFIG", "SET", "rdb-key-save-delay", 0);
        }
        expect(server.log).toContain("writes wait until");
        expect(server.log).not.toMatch(/No space|failed/);
      }),
    ),
);

test.skipIf(missingMount !== undefined)(
  "a restart does not change the room that a rewrite needs",
  () =>
    onDisk(24 * MB, async (directory) => {
      const write = async (client) => {
        const writes = Array.from({ length: 800 }, (_, key) => ["SET", key, randomBytes(10_000)]);
        expect(new Set(await client.pipeline(writes))).toEqual(new Set(["OK"]));
      };
      await run(directory, (client) => write(client).then(() => rewrite(client)));
      // `run` would ask during the load, which brings the engine's figures up to date.
      const server = await spawnServer({
        directory,
        args: [...uncompressed, "--appendonly", "yes", "--save", ""],
      });
      try {
        await server.untilLogged("Ready to accept");
        const client = await server.connect();
        expect(await info(client)).not.toContain("aof_rewrite_missing_bytes");
        for (let round = 0; round < 3; round++) await write(client);
      } finally {
        await server.signal("SIGKILL");
      }
    }),
);

test.skipIf(missingMount !== undefined)(
  "data that arrives during a rewrite leaves room for the next one",
  () =>
    onDisk(42 * MB, (directory) => {
      const body = async (client) => {
        await client.must("SET", "first", 1);
        await client.must("CONFIG", "SET", "rdb-key-save-delay", 2_000_000);
        await client.must("BGREWRITEAOF");
        const value = randomBytes(64 * 1024);
        const writes = Array.from({ length: 1024 }, (_, key) => ["SET", key % 256, value]);
        // The delay holds for the rewrite that has begun.
        await client.must("CONFIG", "SET", "rdb-key-save-delay", 0);
        expect(new Set(await client.pipeline(writes))).toEqual(new Set(["OK"]));
      };
      return run(directory, body, { args: uncompressed, end: "SIGKILL" });
    }),
);
