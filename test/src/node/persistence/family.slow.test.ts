/**
 * Tests that real Redis and Valkey servers can read our snapshots, files and payloads that contain expiring hash
 * fields.
 */
import { afterEach, expect, test } from "bun:test";
import { cpSync, mkdtempSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { contentsOf } from "../../../support/replication/contents.ts";
import { field, follow, type Peer, Peers, settled } from "../../../support/replication/pair.ts";
import {
  laterProgram,
  laterServers,
  testWithLater,
} from "../../../support/servers/later-servers.ts";
import { until } from "../../../support/servers/server.ts";

let peers = new Peers();
afterEach(async () => {
  await peers.stop();
  peers = new Peers();
});

/** Starts an Atoll with a small hash, a table, and a hash that is saved in several slices. */
async function startFilled(...args: string[]): Promise<Peer> {
  const atoll = await peers.start("atoll", args);
  for (const size of [3, 600, 5000]) {
    const fields = Array.from({ length: size }, (_, at) => `f${at}`);
    const expiring = fields.filter((_, at) => at % 2 === 0);
    await atoll.client.must("HSET", `h${size}`, ...fields.flatMap((name, at) => [name, at]));
    await atoll.client.must("HEXPIRE", `h${size}`, 9000, "FIELDS", expiring.length, ...expiring);
  }
  await atoll.client.must("HSET", "plain", "a", "b");
  return atoll;
}

const signatureOf = (path: string): string => readFileSync(path).toString("latin1", 0, 9);

for (const diskless of ["yes", "no"]) {
  testWithLater(
    laterServers,
    `both families synchronize at once (diskless: ${diskless})`,
    async () => {
      const atoll = await startFilled("--repl-diskless-sync", diskless);
      const replicas = await Promise.all(laterServers.map((kind) => peers.start(kind)));
      await Promise.all(replicas.map((replica) => follow(replica, atoll)));
      for (const replica of replicas) await settled(atoll, replica);
      for (const command of [
        "HEXPIRE plain 9000 NX FIELDS 1 a",
        "HSETEX new FNX EX 9000 FIELDS 2 a 1 b 2.5",
        "HSETEX new KEEPTTL FIELDS 1 a 3",
        "HINCRBY new a 1",
        "HINCRBYFLOAT new b 0.25",
        "HPERSIST h3 FIELDS 1 f0",
        "HGETEX h3 EX 9000 FIELDS 1 f1",
        "HGETDEL h3 FIELDS 1 f2",
        "HSETEX other NX EX 9000 FIELDS 1 a 1",
        "MSETEX 2 a 1 b 2 EX 9000",
        "SET a 3 IFNE 2",
        "INCREX b BYINT 2 EX 9000",
        "BITOP DIFF c a b",
        "DELIFEQ a 3",
        "HEXPIRE h600 0 FIELDS 1 f0",
      ]) {
        await atoll.client.must(...command.split(" "));
      }
      const binary = await atoll.server.connect({ binary: true });
      await binary.must(
        "RESTORE",
        "copy",
        9_000_000,
        (await binary.must("DUMP", "h600")) as Uint8Array,
      );
      binary.close();
      for (const replica of replicas) {
        await settled(atoll, replica);
        expect(await contentsOf(replica.client)).toEqual(await contentsOf(atoll.client));
        expect(replica.server.log).not.toContain("CRITICAL");
      }
      expect(await field(atoll, "stats", "sync_full")).toBe("2");
      expect(atoll.server.log).not.toContain("did not announce its version");
    },
  );
}

for (const [kind, family] of [
  ["valkey9", "valkey"],
  ["redis8", "redis"],
] as const) {
  testWithLater(
    [kind],
    `${kind} reads all files and payloads of file-family ${family}`,
    async () => {
      const atoll = await startFilled("--file-family", family);
      const { client, server } = atoll;
      const expected = await contentsOf(client);
      const expectLoaded = async (name: string, ...args: string[]): Promise<Peer> => {
        const directory = mkdtempSync(join(server.directory, "copy-"));
        cpSync(join(server.directory, name), join(directory, name), { recursive: true });
        const reader = await peers.start(kind, args, directory);
        expect(await contentsOf(reader.client)).toEqual(expected);
        return reader;
      };
      await client.must("SAVE");
      await expectLoaded("dump.rdb");
      const fetch = [laterProgram(kind, "cli"), "-p", `${server.port}`, "--rdb", "fetched.rdb"];
      expect(
        await Bun.spawn(fetch, { cwd: server.directory, stderr: "ignore", stdout: "ignore" })
          .exited,
      ).toBe(0);
      const reader = await expectLoaded("fetched.rdb", "--dbfilename", "fetched.rdb");
      expect(server.log.includes("hashes with expiring fields (3)")).toBe(family === "redis");
      for (const preamble of ["yes", "no"]) {
        await client.must("CONFIG", "SET", "appendonly", "no");
        await client.must("CONFIG", "SET", "aof-use-rdb-preamble", preamble, "appendonly", "yes");
        await until(
          async () =>
            !/aof_rewrite_(in_progress|scheduled):1/.test(
              String(await client.must("INFO", "persistence")),
            ),
        );
        await expectLoaded("appendonlydir", "--appendonly", "yes");
      }
      await client.must("DEBUG", "RELOAD");
      const binary = await server.connect({ binary: true });
      for (const key of Object.keys(expected)) {
        await reader.client.must(
          "RESTORE",
          key,
          0,
          (await binary.must("DUMP", key)) as Uint8Array,
          "REPLACE",
        );
      }
      binary.close();
      expect(await contentsOf(reader.client)).toEqual(expected);
    },
  );
}

test("a file has the signature of Valkey only while a field expires", async () => {
  const { client, server } = await peers.start("atoll");
  const signatureAfter = async (command: string): Promise<string> => {
    await client.must(...command.split(" "));
    await client.must("SAVE");
    return signatureOf(join(server.directory, "dump.rdb"));
  };
  expect(await signatureAfter("HSETEX h EX 9000 FIELDS 1 a b")).toBe("REDIS0010");
  expect(await signatureAfter("CONFIG SET file-family valkey")).toBe("VALKEY080");
  expect(await signatureAfter("HPERSIST h FIELDS 1 a")).toBe("REDIS0010");
  await client.must("HPEXPIRE", "h", 1, "FIELDS", 1, "a");
  await until(async () => (await client.must("DBSIZE")) === 0);
});

testWithLater(
  ["valkey9"],
  "Valkey gets the entries of streams with IDMP and XNACK, and the log says what it lacks",
  async () => {
    const [atoll, replica, target] = await Promise.all([
      peers.start("atoll"),
      peers.start("valkey9"),
      peers.start("valkey9"),
    ]);
    const run = async (...commands: string[]): Promise<void> => {
      for (const command of commands) await atoll.client.must(...command.split(" "));
    };
    await run("XADD s IDMP p 1 * a b", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >");
    const [[id]] = (await atoll.client.must("XRANGE", "s", "-", "+")) as [[string]];
    await run(`XNACK s g FAIL IDS 1 ${id}`);
    await follow(replica, atoll);
    await settled(atoll, replica);
    await atoll.server.untilLogged("Number of streams that are written without this state: 1.");
    await run("MULTI", "INCR n", "XCFGSET s IDMP-MAXSIZE 5", "INCR n", "XADD s IDMP p 2 * a b");
    await run("INCR n", `XNACK s g FAIL IDS 1 ${id}`, "INCR n", "EXEC");
    const script =
      "redis.call('XADD', KEYS[1], 'IDMPAUTO', 'p', '*', 'c', 'd') redis.call('INCR', 'n')";
    await atoll.client.must("EVAL", script, 1, "s");
    await settled(atoll, replica);
    const expected = await contentsOf(atoll.client);
    expect(await contentsOf(replica.client)).toEqual(expected);
    await atoll.server.untilLogged(`that those commands set: 127.0.0.1:${replica.server.port}`);
    await run(`MIGRATE 127.0.0.1 ${target.server.port} s 0 5000`);
    expect(await contentsOf(target.client)).toEqual({ s: expected["s"] });
    expect(await target.client.must("XPENDING", "s", "g")).toContain(id);
    await atoll.server.untilLogged("a stream is sent to it without the state of those features");
  },
);
