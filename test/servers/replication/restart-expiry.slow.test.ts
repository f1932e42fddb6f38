/** Tests servers that were stopped while keys and hash fields expired. Uses whole servers over TCP. */
import { afterEach, describe, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  expectSameData,
  field,
  follow,
  type Kind,
  type Peer,
  Peers,
  settled,
  shutDown,
} from "../../support/replication/pair.ts";
import { testWithRedis } from "../../support/servers/oracle.ts";
import { until } from "../../support/servers/server.ts";

const HOUR_MS = 3_600_000;

let peers = new Peers();
let directories: string[] = [];
afterEach(async () => {
  await peers.stop();
  peers = new Peers();
  for (const directory of directories) rmSync(directory, { recursive: true, force: true });
  directories = [];
});

function directory(): string {
  const path = mkdtempSync(join(tmpdir(), "atoll-restart-"));
  directories.push(path);
  return path;
}

/**
 * Changes the expiry time `atMs` in the file to two hours earlier, as if the server had been stopped until after
 * `atMs`.
 */
function letTimePass(home: string, atMs: number): void {
  const path = join(home, "dump.rdb");
  const bytes = readFileSync(path);
  const time = Buffer.alloc(8);
  time.writeBigInt64LE(BigInt(atMs));
  const at = bytes.indexOf(time);
  expect(at).toBeGreaterThan(0);
  bytes.writeBigInt64LE(BigInt(atMs - 2 * HOUR_MS), at);
  writeFileSync(path, bytes);
}

const eachKind = (name: string, run: (kind: Kind) => Promise<void>): void => {
  test(`${name} (Atoll)`, () => run("atoll"));
  testWithRedis(`${name} (redis-server)`, () => run("redis"));
};

describe("a primary that restarts", () => {
  eachKind("tells its replica what expired meanwhile", async (kind) => {
    const home = directory();
    const old = await peers.start("atoll", [], home);
    const replica = await peers.start(kind);
    await follow(replica, old);
    await settled(old, replica);
    // The expired keys are not accessed, so the file still contains them.
    await old.client.must("DEBUG", "SET-ACTIVE-EXPIRE", 0);
    await old.client.must("SELECT", 3);
    await old.client.must("SET", "hits", 41, "PX", 1);
    await old.client.must("HSET", "hash", "hits", 41, "other", 1);
    if (kind === "atoll") await old.client.must("HPEXPIRE", "hash", 1, "FIELDS", 1, "hits");
    await settled(old, replica);
    await shutDown(old);

    const primary = await peers.start("atoll", [], home, old.server.port);
    expect(await field(primary, "persistence", "rdb_last_load_keys_expired")).toBe("1");
    await primary.client.must("SELECT", 3);
    expect(await primary.client.must("INCR", "hits")).toBe(1);
    const hits = kind === "atoll" ? 1 : 42;
    expect(await primary.client.must("HINCRBY", "hash", "hits", 1)).toBe(hits);
    await settled(primary, replica);
    await replica.client.must("SELECT", 3);
    expect(await replica.client.must("GET", "hits")).toBe("1");
    expect(await replica.client.must("HGET", "hash", "hits")).toBe(String(hits));
    await expectSameData(primary, replica);
    expect(await field(primary, "stats", "sync_full")).toBe("0");
  });
});

describe("an old primary that returns as a replica", () => {
  /**
   * Creates a key that expires in an hour. The new primary removes the expiry time; the old one finds the key expired
   * in its file.
   */
  async function replaced(kind: Kind): Promise<{ home: string; next: Peer }> {
    const home = directory();
    const old = await peers.start("atoll", ["--rdbchecksum", "no"], home);
    const next = await peers.start(kind);
    await follow(next, old);
    await settled(old, next);
    const atMs = Date.now() + HOUR_MS;
    await old.client.must("SET", "hits", 41, "PXAT", atMs);
    await settled(old, next);
    await shutDown(old);
    await next.client.must("REPLICAOF", "NO", "ONE");
    expect(await next.client.must("PERSIST", "hits")).toBe(1);
    expect(await next.client.must("INCR", "hits")).toBe(42);
    letTimePass(home, atMs);
    return { home, next };
  }

  eachKind("by its configuration keeps what the new one kept", async (kind) => {
    const { home, next } = await replaced(kind);
    const address = ["--replicaof", "127.0.0.1", String(next.server.port)];
    const again = await peers.start("atoll", address, home);
    await settled(next, again);
    expect(await again.client.must("GET", "hits")).toBe("42");
    await expectSameData(next, again);
    expect(await field(next, "stats", "sync_partial_ok")).toBe("1");
  });

  eachKind("by REPLICAOF has what the new one kept", async (kind) => {
    const { home, next } = await replaced(kind);
    const again = await peers.start("atoll", [], home);
    expect(await again.client.must("GET", "hits")).toBeNull();
    await follow(again, next);
    await settled(next, again);
    expect(await again.client.must("GET", "hits")).toBe("42");
    await expectSameData(next, again);
  });
});

test("a replica according to nodes.conf reports its role at once and loads its whole file", async () => {
  const home = directory();
  const args = ["--cluster-enabled", "yes", "--rdbchecksum", "no"];
  const primary = await peers.start("atoll", args);
  const replica = await peers.start("atoll", args, home);
  await primary.client.must("CLUSTER", "ADDSLOTSRANGE", 0, 16383);
  await replica.client.must("CLUSTER", "MEET", "127.0.0.1", primary.server.port);
  const id = String(await primary.client.must("CLUSTER", "MYID"));
  await until(async () => (await replica.client.call("CLUSTER", "REPLICATE", id)) === "OK", 10_000);
  await settled(primary, replica);
  const atMs = Date.now() + HOUR_MS;
  await until(async () => (await primary.client.call("SET", "hits", 41, "PXAT", atMs)) === "OK");
  await settled(primary, replica);
  await shutDown(replica);
  letTimePass(home, atMs);
  await primary.client.must("PERSIST", "hits");
  await primary.client.must("INCR", "hits");

  const again = await peers.start("atoll", args, home, replica.server.port);
  expect((await again.client.must("ROLE")) as unknown[]).toContain("slave");
  await settled(primary, again);
  await expectSameData(primary, again);
  expect(await field(primary, "stats", "sync_partial_ok")).toBe("1");
  expect(await field(again, "persistence", "rdb_last_load_keys_expired")).toBe("0");

  // The node deletes all data, so no replica may continue from its history.
  await again.client.must("CLUSTER", "RESET");
  expect(await again.client.must("DBSIZE")).toBe(0);
  expect(await field(again, "replication", "master_replid2")).toBe("0".repeat(40));
});
