/**
 * Tests that the RDB file received in a full synchronization becomes the replica's own file. Uses whole servers over
 * TCP.
 */
import { afterEach, expect, test } from "bun:test";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FakePrimary } from "../../../support/replication/fake-primary.ts";
import {
  expectSameData,
  field,
  fill,
  follow,
  type Kind,
  type Peer,
  Peers,
  settled,
} from "../../../support/replication/pair.ts";
import { testWithRedis } from "../../../support/servers/oracle.ts";
import { until } from "../../../support/servers/server.ts";

let peers = new Peers();
let home = "";
afterEach(async () => {
  await peers.stop();
  peers = new Peers();
  rmSync(home, { recursive: true, force: true });
});

/** Returns a replica that had its own file and was killed after its first full synchronization. */
async function killedReplica(kind: Kind): Promise<Peer> {
  home = mkdtempSync(join(tmpdir(), "atoll-received-"));
  const primary = await peers.start(kind);
  await fill(primary, 50);
  const replica = await peers.start("atoll", [], home);
  await replica.client.must("SET", "of its own", 1);
  await replica.client.must("SAVE");
  await follow(replica, primary);
  await settled(primary, replica);
  await replica.server.signal("SIGKILL");
  return primary;
}

for (const kind of ["atoll", "redis"] as const) {
  const run = kind === "redis" ? testWithRedis : test;
  run(
    `a replica of ${kind} that is killed after a full sync starts with the data`,
    async () => {
      const primary = await killedReplica(kind);
      expect(readdirSync(home)).toEqual(["dump.rdb"]);
      const alone = await peers.start("atoll", [], home);
      await expectSameData(primary, alone);
      await alone.server.signal("SIGKILL");

      await primary.client.must("SET", "meanwhile", 1);
      const address = ["--replicaof", "127.0.0.1", String(primary.server.port)];
      const again = await peers.start("atoll", address, home);
      await settled(primary, again);
      await expectSameData(primary, again);
      expect(await field(primary, "stats", "sync_full")).toBe("1");
    },
    60_000,
  );
}

test("rdb-del-sync-files leaves no file if persistence is off", async () => {
  home = mkdtempSync(join(tmpdir(), "atoll-received-"));
  const primary = await peers.start("atoll");
  await primary.client.must("SET", "a", 1);
  const replica = await peers.start("atoll", ["--rdb-del-sync-files", "yes", "--save", ""], home);
  await replica.client.must("SAVE");
  expect(readdirSync(home)).toEqual(["dump.rdb"]);
  await follow(replica, primary);
  await settled(primary, replica);
  expect(await replica.client.must("GET", "a")).toBe("1");
  expect(readdirSync(home)).toEqual([]);
  // With save points, the file is kept.
  await replica.client.must("CONFIG", "SET", "save", "3600 1");
  await primary.client.must("DEBUG", "CHANGE-REPL-ID");
  await primary.client.must("CLIENT", "KILL", "TYPE", "replica");
  await until(async () => (await field(primary, "stats", "sync_full")) === "2");
  await settled(primary, replica);
  expect(readdirSync(home)).toEqual(["dump.rdb"]);
});

test("a BGSAVE that runs during a full synchronization does not restore the old data", async () => {
  home = mkdtempSync(join(tmpdir(), "atoll-received-"));
  const primary = await peers.start("atoll");
  await primary.client.must("SET", "new", 1);
  const replica = await peers.start("atoll", [], home);
  await replica.client.must("DEBUG", "POPULATE", 200);
  await replica.client.must("CONFIG", "SET", "rdb-key-save-delay", 10_000);
  await replica.client.must("BGSAVE");
  await follow(replica, primary);
  await settled(primary, replica);
  await until(
    async () => (await field(replica, "persistence", "rdb_bgsave_in_progress")) === "0",
    60_000,
  );
  await replica.server.signal("SIGKILL");
  const alone = await peers.start("atoll", [], home);
  expect(await alone.client.must("KEYS", "*")).toEqual(["new"]);
});

test("commands that arrive while the file is loaded are applied after it", async () => {
  home = mkdtempSync(join(tmpdir(), "atoll-received-"));
  const source = await peers.start("atoll", [], home);
  await source.client.must("DEBUG", "POPULATE", 300_000);
  await source.client.must("SAVE");
  const primary = await FakePrimary.start();
  primary.image = readFileSync(join(home, "dump.rdb"));
  try {
    const replica = await peers.start("atoll");
    const append = `*3\r\n$6\r\nAPPEND\r\n$1\r\na\r\n$10000\r\n${"x".repeat(10_000)}\r\n`;
    primary.behindImage = append.repeat(2000);
    await replica.client.must("REPLICAOF", "127.0.0.1", primary.port);
    const length = async (): Promise<unknown> => replica.client.call("STRLEN", "a");
    await until(async () => (await length()) === 20_000_000, 15_000);
    expect(await replica.client.must("DBSIZE")).toBe(300_001);
    expect(primary.requests.length).toBe(1);
  } finally {
    primary.stop();
  }
});

test("an RDB file that cannot be loaded does not stop the next start", async () => {
  home = mkdtempSync(join(tmpdir(), "atoll-received-"));
  const primary = await FakePrimary.start();
  // A key of an unknown type.
  primary.image = Buffer.from("REDIS0010\x7f\x01k\x01v\xff\0\0\0\0\0\0\0\0", "latin1");
  try {
    const replica = await peers.start("atoll", [], home);
    await replica.client.must("REPLICAOF", "127.0.0.1", primary.port);
    await replica.server.untilLogged("could not be loaded");
    primary.stop();
    await replica.server.signal("SIGKILL");
  } finally {
    primary.stop();
  }
  await peers.start("atoll", [], home);
});
