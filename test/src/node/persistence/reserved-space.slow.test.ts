/** `aof-preallocate` with real processes and files. `test/src/persistence/log-end.slow.test.ts` covers the power cuts. */

import { describe, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { diskAppendFiles } from "../../../../src/io/files/append-files.ts";
import { DiskDataFiles } from "../../../../src/io/files/data-files.ts";
import type { RespClient } from "../../../support/clients/resp-client.ts";
import { unless } from "../../../support/run/needs.ts";
import {
  common,
  filesOf,
  increment,
  rewrite,
  run,
  untilRewritten,
  withDirectory,
} from "../../../support/servers/append-only.ts";
import { testWithLater } from "../../../support/servers/later-servers.ts";
import { MIB, peakBytes } from "../../../support/servers/peak-memory.ts";
import { startServer, type TestServer, until } from "../../../support/servers/server.ts";
import { infoFields } from "../../../support/servers/shared-server.ts";
import { atoll } from "../../../support/tools/file-checks.ts";

const inSite = [
  "--cluster-enabled",
  "yes",
  "--cluster-bus-site",
  "site",
  "--cluster-bus-secret-file",
  "secret",
];
const info = async (client: RespClient, name: string) =>
  infoFields(String(await client.must("INFO", "persistence"))).get(name);
const check = (directory: string, ...words: string[]) =>
  atoll("redis-check-aof", [...words, "appendonlydir/appendonly.aof.manifest"], directory, "y\n");

async function runNode(
  directory: string,
  { preallocate = "yes", end = "SIGKILL" },
  body: (client: RespClient, server: TestServer) => Promise<void>,
): Promise<void> {
  const args = [...common, ...inSite, "--appendfsync", "always", "--aof-preallocate", preallocate];
  writeFileSync(`${directory}/secret`, "0123456789abcdef".repeat(4), { mode: 0o600 });
  const server = await startServer({ directory, cluster: true, args });
  try {
    await body(await server.connect(), server);
  } finally {
    await server.signal(end);
  }
}

async function serve(client: RespClient): Promise<void> {
  await client.must("CLUSTER", "ADDSLOTSRANGE", 0, 16383);
  await until(async () => String(await client.must("CLUSTER", "INFO")).includes("state:ok"));
}

async function count(client: RespClient): Promise<void> {
  for (let at = 0; at < 3; at++) {
    // No space is reserved while a sync runs in the background.
    await until(async () => (await info(client, "aof_pending_bio_fsync")) === "0");
    await client.must("INCR", "count");
  }
}

const missingDisk = diskAppendFiles.overwritesInPlace(tmpdir()) ? undefined : "needs ext4 or XFS";

unless(missingDisk, describe)("on ext4 or XFS", () => {
  test("a long file needs little more memory to load than a short one", () =>
    withDirectory(async (directory) => {
      const peaks: number[] = [];
      const overwrite = async (client: RespClient, server: TestServer) => {
        await server.untilLogged("Ready to accept");
        peaks.push(peakBytes(server.pid));
        if (peaks.length > 1) return;
        await client.must("CONFIG", "SET", "auto-aof-rewrite-percentage", 0);
        await serve(client);
        await client.pipeline(Array(1000).fill(["SET", "key", "v".repeat(100_000)]));
        expect(await info(client, "aof_preallocation")).toBe("on");
      };
      await runNode(directory, {}, overwrite);
      await runNode(directory, {}, overwrite);
      expect((peaks[1] - peaks[0]) / MIB).toBeLessThan(55);
    }));

  test("the server and check-aof remove the space after a crash, and a torn end with it", () =>
    withDirectory(async (directory) => {
      const path = increment(directory);
      let old: Buffer;
      let length: number;
      await runNode(directory, {}, async (client) => {
        await serve(client);
        await count(client);
        old = readFileSync(path);
        await client.must("SET", "last", "v".repeat(2000));
        expect(statSync(path).size).toBe(old.length);
        length = old.length - Number(await info(client, "aof_preallocated_bytes"));
        const baseBytes = Number(await info(client, "aof_base_size"));
        expect(await info(client, "aof_current_size")).toBe(String(baseBytes + length));
      });
      const crashed = readFileSync(path);
      const torn = Buffer.from(crashed);
      const sector = Math.ceil(crashed.indexOf("vvv") / 512) * 512;
      old.copy(torn, sector, sector, sector + 512);
      for (const isTorn of [false, true]) {
        const content = isTorn ? torn : crashed;
        writeFileSync(path, content);
        expect((await check(directory)).code).toBe(isTorn ? 1 : 0);
        expect((await check(directory, "--fix")).code).toBe(0);
        expect(statSync(path).size).toBe(isTorn ? crashed.lastIndexOf("*3") : length);
        writeFileSync(path, content);
        await runNode(directory, { preallocate: "no" }, async (client, server) => {
          expect(await client.must("DBSIZE")).toBe(isTorn ? 1 : 2);
          await until(() => server.log.includes("DB loaded from append only file"));
          expect(server.log.includes("cut-at")).toBe(isTorn);
          expect(filesOf(directory)).toHaveLength(isTorn ? 4 : 3);
        });
      }
      writeFileSync(path, crashed.fill(0, sector, sector + 512));
      expect((await check(directory)).code).toBe(1);
    }));

  test("an earlier state with reserved space counts as shorter, so it is no restore", () =>
    withDirectory(async (directory) => {
      let old: Buffer;
      await runNode(directory, { end: "SIGTERM" }, async (client) => {
        await serve(client);
        await count(client);
        old = readFileSync(increment(directory));
        await count(client);
      });
      const settings = {
        appenddirname: `${directory}/appendonlydir`,
        appendfilename: "appendonly.aof",
      };
      const files = new DiskDataFiles(new Map(Object.entries(settings)));
      const describedBytes = () => files.describeFolder().files.at(-1).bytes;
      const atStop = describedBytes();
      writeFileSync(increment(directory), old);
      expect(old.length).toBeGreaterThan(atStop);
      expect(describedBytes()).toBeLessThan(atStop);
    }));

  test("a single server refuses a log with a gap, and one that Redis has continued", () =>
    withDirectory(async (directory) => {
      const path = increment(directory);
      let old: Buffer;
      let length: number;
      await runNode(directory, {}, async (client) => {
        await serve(client);
        await count(client);
        old = readFileSync(path);
        length = old.length - Number(await info(client, "aof_preallocated_bytes"));
        await client.must("SET", "hidden", "v".repeat(2000));
        await count(client);
      });
      const boundary = 512 * (Math.ceil(length / 512) + 1);
      const select = Buffer.from("*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n");
      for (const [parts, message] of [
        [[old.subarray(0, boundary), readFileSync(path).subarray(boundary)], "has a gap at offset"],
        [[old.subarray(0, boundary + 100), select], "run BGREWRITEAOF"],
      ]) {
        writeFileSync(path, Buffer.concat(parts));
        const args = ["--appendonly", "yes", "--port", "0", "--unixsocket", "socket"];
        for (const result of [
          await check(directory),
          await atoll("redis-server", args, directory),
        ]) {
          expect(result.code).toBe(1);
          expect(JSON.stringify(result)).toContain(message);
        }
      }
    }));

  testWithLater(
    ["redis8"],
    "CONFIG SET works in both directions, and Redis loads the files after an orderly stop",
    () =>
      withDirectory(async (directory) => {
        const isTrimmed = (sequence: number) =>
          readFileSync(increment(directory, sequence), "latin1").endsWith("\r\n");
        await runNode(directory, { preallocate: "no", end: "SIGTERM" }, async (client) => {
          await serve(client);
          await count(client);
          await client.must(
            "CONFIG",
            "SET",
            "aof-preallocate",
            "yes",
            "aof-disable-auto-gc",
            "yes",
          );
          await until(async () => (await info(client, "aof_preallocation")) === "on");
          await untilRewritten(client);
          for (const [name, value, state] of [
            ["aof-preallocate", "yes", "off"],
            ["aof-load-truncated", "yes", "no-truncation"],
            ["appendfsync", "always", "no-syncs"],
          ]) {
            await count(client);
            expect(isTrimmed(2)).toBe(false);
            await client.must("CONFIG", "SET", name, "no");
            await count(client);
            expect([await info(client, "aof_preallocation"), isTrimmed(2)]).toEqual([state, true]);
            await client.must("CONFIG", "SET", name, value);
          }
          await count(client);
          await rewrite(client);
          await count(client);
          expect([isTrimmed(2), isTrimmed(3)]).toEqual([true, false]);
        });
        expect(
          await run(directory, (client) => client.must("GET", "count"), { real: "redis8" }),
        ).toBe("27");
      }),
  );
});

test("a server says why it does not reserve space", async () => {
  const expectState = (state: string) => async (client: RespClient, server: TestServer) => {
    expect(await info(client, "aof_preallocation")).toBe(state);
    await until(() => server.log.includes("'aof-preallocate' has no effect here"));
  };
  const directory = mkdtempSync("/dev/shm/atoll-aof-");
  try {
    await runNode(directory, {}, expectState("file-system"));
    await run(directory, expectState("no-checksums"), { args: ["--aof-preallocate", "yes"] });
  } finally {
    rmSync(directory, { recursive: true });
  }
});
