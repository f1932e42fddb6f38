/** Many clients at once on the plain port of three shards. Each test counts the work that they cause. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { connect, type Socket } from "node:net";
import { PlainCluster } from "../../support/plain/plain.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { MIB, machineOf, peakBytes } from "../../support/servers/peak-memory.ts";
import { until } from "../../support/servers/server.ts";

// The keys b, c and a are on the first, second and third primary. The clients come to the first.
let plain: PlainCluster;
beforeAll(async () => {
  const args = ["--cluster-node-timeout", `${scaled(15_000)}`];
  plain = await PlainCluster.start({ shards: 3, args, env: machineOf(512) });
});
afterAll(() => plain.stop());

const field = async (index: number, section: string, name: string) =>
  Number((await plain.member(index).fields(section)).get(name));

async function crowd(count: number) {
  const clients = [];
  while (clients.length < count) clients.push(await plain.connect(0));
  return clients;
}

test("1 500 clients that block at once open no connection to the owner", async () => {
  const other = await plain.connect(0);
  await other.must("MSET", "a", 1, "c", 1);
  const before = await field(2, "stats", "total_connections_received");
  const workers = await crowd(1500);
  const jobs = Promise.all(workers.map((worker) => worker.call("BLPOP", "{a}jobs", 0)));
  await until(async () => (await field(2, "clients", "blocked_clients")) === 1500, 60_000);
  expect(await other.call("INCR", "a")).toBe(2);
  expect(await field(2, "stats", "total_connections_received")).toBe(before);
  expect(await plain.member(0).call("INFO", "cluster")).toContain("plain_owner_links:2\r");
  expect(await field(2, "clients", "connected_clients")).toBeLessThan(10);

  await other.must("RPUSH", "{a}jobs", ...workers.keys());
  expect(new Set((await jobs).map((job) => job[1])).size).toBe(1500);
  for (const worker of workers) worker.close();
});

test("150 clients wait for replicas side by side, with one command each", async () => {
  await plain.member(2).must("CONFIG", "RESETSTAT");
  const writers = await crowd(150);
  for (const writer of writers) await writer.must("INCR", "{a}count");
  const ids = await Promise.all(writers.map((writer) => writer.must("CLIENT", "ID")));
  const counts = Promise.all(writers.map((writer) => writer.call("WAIT", 2, 0)));
  await until(async () => (await field(2, "clients", "blocked_clients")) === 150, 60_000);
  const other = await plain.connect(0);
  expect(await other.call("GET", "{a}count")).toBe("150");
  for (const id of ids) expect(await other.call("CLIENT", "UNBLOCK", id)).toBe(1);
  expect(await counts).toEqual(Array(150).fill(0));
  expect(await plain.member(2).call("INFO", "commandstats")).toContain("cmdstat_wait:calls=150,");
  for (const writer of writers) writer.close();
});

test.each(["{a}large", "{b}large"])(
  "500 clients that request 8 MB from %s and do not read leave room for others",
  async (key) => {
    const other = await plain.connect(0);
    await other.must("SETRANGE", key, 8 * MIB, "v");
    const owner = key.startsWith("{a}") ? 2 : 0;
    await plain.member(owner).must("CONFIG", "RESETSTAT");
    const sockets: Socket[] = Array.from({ length: 500 }, () => {
      const socket = connect(plain.plainPort(0), plain.member(0).host).pause();
      socket.on("error", () => undefined).write(`GET ${key}\r\n`);
      return socket;
    });
    try {
      const hasAll = async () =>
        /cmdstat_get:calls=(?:[5-9]\d\d|\d{4})/.test(
          String(await plain.member(owner).call("INFO", "commandstats")),
        );
      await until(hasAll, 60_000);
      for (const small of ["a", "b", "c"]) expect(await other.call("SET", small, 1)).toBe("OK");
      const job = "j".repeat(20_000);
      for (let count = 0; count < 10; count++) {
        await other.must("RPUSH", "{c}jobs", job);
        expect(await other.call("LPOP", "{c}jobs")).toBe(job);
      }
      for (const index of [0, 2])
        expect(peakBytes(plain.member(index).pid)).toBeLessThan(512 * MIB);
    } finally {
      for (const socket of sockets) socket.destroy();
    }
    await until(async () => String(await other.call("GET", key)).length > 8 * MIB, 60_000);
  },
);
