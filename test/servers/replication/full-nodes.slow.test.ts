/** A full cache and its replica stay within their share of a small machine. */
import { afterEach, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import {
  expectSameData,
  field,
  follow,
  type Peer,
  settled,
} from "../../support/replication/pair.ts";
import { orSoak } from "../../support/run/effort.ts";
import { MIB, machineOf } from "../../support/servers/peak-memory.ts";
import { startServer, until } from "../../support/servers/server.ts";

const peers: Peer[] = [];
afterEach(async () => {
  for (const { server, client } of peers.splice(0)) {
    client.close();
    server.process.kill("SIGKILL");
    await server.stop();
  }
});

const noise = randomBytes(70_000);
let nextId = 0;

function residentBytes({ server }: Peer): number {
  return (
    Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${server.pid}/status`, "latin1"))[1]) * 1024
  );
}

async function start() {
  const server = await startServer({
    env: machineOf(orSoak(160, 512)),
    args: [
      "--save",
      "",
      "--maxmemory-policy",
      "allkeys-random",
      "--repl-diskless-sync-delay",
      "0",
      "--enable-debug-command",
      "yes",
    ],
  });
  const peer: Peer = { kind: "atoll", server, client: await server.connect() };
  peers.push(peer);
  const ceiling = Number(await field(peer, "memory", "maxmemory"));
  // The executable starts with half of the host's 32 MiB. A server that runs from the sources starts with more.
  const bytesMax = residentBytes(peer) + ceiling / 0.8 + 16 * MIB;
  const expectWithinShare = () => expect(residentBytes(peer)).toBeLessThan(bytesMax);
  const write = async (share: number, least: number, most = least) => {
    for (let bytes = 0; bytes < ceiling * share;) {
      const sizes = Array.from(
        { length: 50 },
        (_, at) => least + ((at * 7919) % (most - least + 1)),
      );
      const commands = sizes.map((size) => ["SET", `key${nextId++}`, noise.subarray(0, size)]);
      expect(new Set(await peer.client.pipeline(commands))).toEqual(new Set(["OK"]));
      for (const size of sizes) bytes += size;
      expectWithinShare();
    }
    expect(Number(await field(peer, "memory", "used_memory"))).toBeGreaterThan(ceiling * 0.95);
  };
  return { ...peer, write, expectWithinShare };
}

test("the sizes of the values change, and then the replica freezes", async () => {
  const [primary, replica] = await Promise.all([start(), start()]);
  await follow(replica, primary);
  await settled(primary, replica);
  for (const phase of [
    [1, 5500, 6500],
    [0.7, 30_000, 70_000],
    [0.9, 12_000],
  ]) {
    await primary.write(...phase);
    await settled(primary, replica);
    replica.expectWithinShare();
  }
  replica.server.process.kill("SIGSTOP");
  await primary.write(0.6, 50_000);
  replica.server.process.kill("SIGCONT");
  await settled(primary, replica);
  await expectSameData(primary, replica);
  expect(await field(primary, "stats", "sync_full")).toBe("1");
}, 180_000);

test("a replica that freezes during its snapshot costs no keys, and needs no second one", async () => {
  const [primary, replica] = await Promise.all([start(), start()]);
  await primary.write(1, 50_000);
  await primary.client.must("CONFIG", "SET", "rdb-key-save-delay", "100000");
  await replica.client.must("REPLICAOF", "127.0.0.1", `${primary.server.port}`);
  await until(async () => (await field(primary, "persistence", "rdb_bgsave_in_progress")) === "1");
  replica.server.process.kill("SIGSTOP");
  await primary.client.must("CONFIG", "SET", "rdb-key-save-delay", "0");
  for (let round = 0; round < 8; round++) await primary.write(0.1, 50_000);
  replica.server.process.kill("SIGCONT");
  await settled(primary, replica);
  await expectSameData(primary, replica);
  expect(await field(primary, "stats", "sync_full")).toBe("1");
}, 180_000);

test("the gaps of deleted keys are closed without further writes", async () => {
  const node = await start();
  const firstId = nextId;
  await node.write(1, 8000);
  const full = residentBytes(node);
  const ids = Array.from({ length: nextId - firstId }, (_, at) => firstId + at);
  await node.client.must("DEL", ...ids.filter((id) => id % 8 !== 0).map((id) => `key${id}`));
  await until(() => residentBytes(node) < full - 30 * MIB);
}, 180_000);
