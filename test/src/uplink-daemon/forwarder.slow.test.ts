/** Tests that the uplink does not harm its site, stall, or waste bandwidth. */
import { afterEach, expect, test } from "bun:test";
import { rmSync } from "node:fs";
import { createServer } from "node:net";
import { Prng } from "../../../src/base/prng.ts";
import { keyHashSlot } from "../../../src/base/redis/hash-slot.ts";
import { ReplyReader } from "../../../src/resp/reader.ts";
import { stateKeyOf } from "../../../src/uplink/names.ts";
import { useExecutable } from "../../support/cluster/cluster.ts";
import { orSoak } from "../../support/run/effort.ts";
import { freePort } from "../../support/run/ports.ts";
import { testSeed } from "../../support/run/seed.ts";
import { testWithLater } from "../../support/servers/later-servers.ts";
import { until } from "../../support/servers/server.ts";
import { PREFIX, samplesOf } from "../../support/tools/uplink.ts";
import { End, endAll, ends, lineTo, startPair, startUplink, untilLength } from "./tool-rig.ts";

await useExecutable();
afterEach(endAll);

const PATIENT = ["--timeout", "60s"];

const figureOf = async (end: End, name: string, section = "everything") =>
  Number(
    new RegExp(`^${name}:(?:count=)?(\\d+)`, "m").exec(await end.call("INFO", section))?.[1] ?? 0,
  );

const addIdleKeys = (site: End, count: number) =>
  site.client.pipeline(Array.from({ length: count }, (_, at) => ["XADD", `r:${at}`, "*", "v", 1]));

/** The uplink polls 16 keys at once. That many photos, or one video, exceed the site's free memory. */
const PHOTO_BYTES = orSoak(4e5, 1e6);
const VIDEO_BYTES = orSoak(6e6, 8e6);
const PHOTOS = orSoak(16, 64);
/** Ballast fills the site to this size, so that its free 5 % leave room for the buffers of a careful uplink. */
const SITE_BYTES_MIN = 96e6;

for (const real of [undefined, "redis8"]) {
  testWithLater(
    real ? [real] : [],
    `a site on ${real ?? "Atoll"} at 95 % of maxmemory evicts nothing for entries of mixed sizes`,
    async () => {
      const { site, centre } = await startPair({ real });
      const random = new Prng(testSeed);
      const streams = Array.from({ length: orSoak(16, 24) }, (_, at) => `r:${at}`);
      await site.client.pipeline(Array.from({ length: 2000 }, (_, at) => ["SET", `app:${at}`, at]));
      for (let at = 0; at < PHOTOS; at++)
        await site.call("XADD", "r:photos", "*", "v", "x".repeat(PHOTO_BYTES));
      for (const key of streams) {
        // Many small entries must not make the next read a long one.
        const sizes = [
          ...Array(100).fill(10),
          PHOTO_BYTES,
          ...Array.from({ length: 9 }, () => 4 ** random.below(9)),
        ];
        await site.client.pipeline(sizes.map((size) => ["XADD", key, "*", "v", "x".repeat(size)]));
      }
      await site.call("XADD", "r:video", "*", "v", "x".repeat(VIDEO_BYTES));
      for (let at = 0; (await figureOf(site, "used_memory", "memory")) < SITE_BYTES_MIN; at++)
        await site.call("SETRANGE", `ballast:${at}`, 2e6, "x");
      const limit = Math.round((await figureOf(site, "used_memory")) / 0.95);
      expect(0.05 * limit).toBeLessThan(VIDEO_BYTES);
      await site.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", limit);
      const uplink = startUplink(site, centre.url, ...PATIENT, "--interval", "1s");
      // A server evicts when a command comes, so the application keeps writing.
      await until(async () => {
        await site.call("INCR", "app:0");
        expect(await figureOf(site, "evicted_keys", "stats")).toBe(0);
        return uplink.status?.state === "current";
      }, 100_000);
      expect(await centre.call("XLEN", `${PREFIX}r:photos`)).toBe(PHOTOS);
      expect(await centre.call("XLEN", `${PREFIX}r:video`)).toBe(1);
      for (const key of streams) expect(await centre.call("XLEN", PREFIX + key)).toBe(110);
    },
    200_000,
  );
}

test("short connections carry an alarm before 1 500 idle keys are verified, and then a large entry", async () => {
  const { site, centre } = await startPair();
  await addIdleKeys(site, 1500);
  const line = lineTo(centre.port);
  line.bytesPerConnection = 60_000;
  const first = startUplink(site, line.url, ...PATIENT, "--interval", "500ms");
  // Beside other tests, the first pass over so many keys can take longer than the usual wait.
  await first.untilReported({ state: "current", keys: 1500, waiting: 0 }, 90_000);
  await first.kill();
  await site.call("XADD", "r:1499", "*", "alarm", 1);
  await site.call("XADD", "r:large", "*", "v", "x".repeat(200_000));
  line.isDown = true;
  const second = startUplink(site, line.url, ...PATIENT, "--interval", "500ms");
  await second.untilReported({ state: "offline", keys: 1501, waiting: 2 });
  line.connectionsMax = line.connections + 1;
  line.isDown = false;
  await untilLength(centre, "r:1499", 2, second);
  line.connectionsMax = Infinity;
  await untilLength(centre, "r:large", 1, second);
}, 300_000);

test("a new connection costs little for idle keys, and still finds a centre that was restored", async () => {
  const { site, centre } = await startPair();
  await addIdleKeys(site, 300);
  const line = lineTo(centre.port);
  const start = () => startUplink(site, line.url, ...PATIENT, "--interval", "200ms");
  const first = start();
  await first.untilReported({ state: "current", keys: 300, waiting: 0 });
  await centre.call("SAVE");
  await site.call("XADD", "r:150", "*", "v", 2);
  await untilLength(centre, "r:150", 2, first);
  await first.kill();
  const second = start();
  await second.untilReported({ state: "current", keys: 300, waiting: 0 });
  await centre.restart();
  await untilLength(centre, "r:150", 2, second);
  await second.kill();
  const third = start();
  await third.untilReported({ state: "current", keys: 300, waiting: 0 });
  const before = line.bytesUp;
  line.cut();
  for (const length of [2, 3]) {
    await site.call("XADD", "r:0", "*", "v", length);
    await untilLength(centre, "r:0", length, third);
  }
  expect(line.bytesUp - before).toBeLessThan(2000);
});

test("behind a proxy with two shards, both get the script", async () => {
  const { site, centre } = await startPair();
  const shards = [centre, await new End().start()];
  const shardOf = (key = "") => shards[keyHashSlot(key) >> 13];
  const encode = (reply) => {
    if (reply instanceof Error) return `-${reply.message}\r\n`;
    if (Array.isArray(reply)) return `*${reply.length}\r\n${reply.map(encode).join("")}`;
    return typeof reply === "number" ? `:${reply}\r\n` : `+${reply ?? ""}\r\n`;
  };
  const proxy = createServer((socket) => {
    const reader = new ReplyReader({});
    let turn = Promise.resolve();
    socket.on("error", () => undefined);
    socket.on("data", (bytes) => {
      for (const { items } of reader.read(bytes)) {
        const words = items.map(({ text }) => text);
        const { client } = shardOf(words[words[0].startsWith("EVAL") ? 3 : 1]);
        turn = turn
          .then(async () => socket.write(encode(await client.call(...words))))
          .catch(() => socket.destroy());
      }
    });
  }).listen(freePort(), "127.0.0.1");
  ends.push(() => proxy.close());
  const [busy, quiet] = shards.map((shard) =>
    [..."abcdefgh"].map((name) => `r:${name}`).find((key) => shardOf(PREFIX + key) === shard),
  );
  await site.call("XADD", busy, "*", "v", 1);
  const uplink = startUplink(site, `redis://127.0.0.1:${proxy.address().port}`, ...PATIENT);
  await untilLength(centre, busy, 1, uplink);
  await site.call("XADD", quiet, "*", "v", 1);
  await until(async () => {
    await site.call("XADD", busy, "*", "v", 1);
    return (await shards[1].call("XLEN", PREFIX + quiet)) === 1;
  });
  expect(await figureOf(shards[1], "errorstat_NOSCRIPT")).toBe(1);
});

test("a site whose disk refuses writes sends what it has, and says so", async () => {
  const { site, centre } = await startPair({ args: ["--save", "3600 1"] });
  await site.call("XADD", "r:1", "*", "v", 1);
  await site.call("TS.ADD", "r:2", 1, 1);
  rmSync(site.directory, { recursive: true });
  await site.client.call("BGSAVE");
  await until(async () => `${await site.client.call("SET", "a", 1)}`.includes("MISCONF"));
  const uplink = startUplink(site, centre.url, ...PATIENT);
  const { reason } = await uplink.untilReported({ state: "current", sent: 2, warnings: 1 });
  expect(reason).toMatch(/the site refuses writes.*MISCONF/);
  expect((await samplesOf(centre.call, `${PREFIX}r:2`)).size).toBe(1);
});

test("a line that falls silent during a large entry is given up after the usual timeout", async () => {
  const { site, centre } = await startPair();
  await site.call("XADD", "r:1", "*", "v", 1);
  const line = lineTo(centre.port);
  const uplink = startUplink(site, line.url, "--timeout", "2s");
  await untilLength(centre, "r:1", 1, uplink);
  line.stall();
  await site.call("XADD", "r:1", "*", "v", "x".repeat(2e6));
  await untilLength(centre, "r:1", 2, uplink);
});

test("a large entry that the centre refuses crosses the line once", async () => {
  const { site, centre } = await startPair();
  await centre.call("SET", `${PREFIX}r:1`, "another type");
  await site.call("XADD", "r:1", "*", "v", "x".repeat(1.2e6));
  const line = lineTo(centre.port);
  const uplink = startUplink(site, line.url, ...PATIENT);
  await uplink.untilReported({ state: "failing", waiting: 1 });
  await until(async () => (await figureOf(centre, "errorstat_WRONGTYPE")) >= 4);
  await centre.call("DEL", `${PREFIX}r:1`);
  await untilLength(centre, "r:1", 1, uplink);
  expect(line.bytesUp).toBeLessThan(1.25e6);
});

test("an entry above the centre's proto-max-bulk-len reaches its replica, and loads from its file", async () => {
  const args = ["--save", "", "--proto-max-bulk-len", "1mb", "--repl-diskless-sync-delay", "0"];
  const { site, centre } = await startPair({}, { args: [...args, "--appendonly", "yes"] });
  const replica = await new End({
    args: [...args, "--replicaof", "127.0.0.1", `${centre.port}`],
  }).start();
  await until(async () => (await replica.call("ROLE"))[3] === "connected");
  await site.call("XADD", "r:1", "*", "v", "x".repeat(1.2e6));
  const uplink = startUplink(site, centre.url, ...PATIENT);
  await untilLength(replica, "r:1", 1, uplink);
  expect(await figureOf(centre, "sync_full")).toBe(1);
  await uplink.kill();
  await centre.restart();
  await untilLength(centre, "r:1", 1, uplink);
});

testWithLater(
  ["redis8"],
  "it removes the hash of a stream that was deleted while it did not run",
  async () => {
    const { site, centre } = await startPair({ real: "redis8" });
    await site.call("XADD", "r:1", "*", "v", 1);
    const uplink = startUplink(site, centre.url);
    await untilLength(centre, "r:1", 1, uplink);
    await uplink.kill();
    await site.call("DEL", "r:1");
    expect(await site.call("DBSIZE")).toBe(1);
    startUplink(site, centre.url);
    await until(async () => (await site.call("DBSIZE")) === 0);
  },
);

test.each(["noeviction", "allkeys-lru"])(
  "an entry that does not fit a centre with %s pauses, and leaves the centre its room",
  async (policy) => {
    const { site, centre } = await startPair();
    await centre.call("SET", "other", 1);
    const limit = (await figureOf(centre, "used_memory")) + 1e6;
    await centre.call("CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", limit);
    for (const size of [1, 3e6]) await site.call("XADD", "r:1", "*", "v", "x".repeat(size));
    const uplink = startUplink(site, centre.url, ...PATIENT, "--interval", "200ms");
    await until(() => /no room for a large entry/.test(uplink.status?.reason));
    await until(async () => (await figureOf(centre, "used_memory")) < limit - 5e5);
    const id = await site.call("XADD", "r:1", "MAXLEN", 1, "*", "v", "x".repeat(20_000));
    await until(async () => (await centre.call("XRANGE", `${PREFIX}r:1`, id, id)).length === 1);
  },
);

test("each retry at a full centre is one small request", async () => {
  const { site, centre } = await startPair();
  await centre.call("CONFIG", "SET", "maxmemory", 1);
  await site.client.pipeline(Array(3000).fill(["XADD", "r:1", "*", "v", "x".repeat(200)]));
  const line = lineTo(centre.port);
  line.replyDelayMs = 100;
  await startUplink(site, line.url, ...PATIENT).untilReported({ state: "failing" });
  // The script for the status record crosses the line once, and is no retry.
  await until(() => centre.call("EXISTS", `${PREFIX}atoll-uplink:status`));
  const refusals = await figureOf(centre, "errorstat_OOM");
  const before = line.bytesUp;
  await until(async () => (await figureOf(centre, "errorstat_OOM")) >= refusals + 4);
  expect(line.bytesUp - before).toBeLessThan(5000);
});

test("an idle stream recovers from a refused query, without a stream of empty writes", async () => {
  const { site, centre } = await startPair();
  await site.call("XADD", "r:1", "*", "v", 1);
  const uplink = startUplink(site, centre.url, "--interval", "200ms");
  await uplink.untilReported({ state: "current", sent: 1 });
  const writes = async () =>
    Number(/\/(\d+)/.exec(await centre.call("HGET", stateKeyOf(PREFIX, "r:1"), "head"))[1]);
  const before = await writes();
  await centre.call("ACL", "SETUSER", "default", "resetkeys");
  await until(() => uplink.status.state === "failing");
  await centre.call("ACL", "SETUSER", "default", "allkeys");
  await until(() => uplink.status.state === "current");
  expect(await writes()).toBeLessThanOrEqual(before + 2);
});

test("a centre that is restored twice gets all idle keys again each time", async () => {
  const { site, centre } = await startPair();
  const uplink = startUplink(site, centre.url, ...PATIENT);
  const untilAll = async (length) => {
    for (let at = 0; at < 5; at++) await untilLength(centre, `r:${at}`, length, uplink);
    await uplink.untilReported({ state: "current", waiting: 0 });
  };
  await addIdleKeys(site, 5);
  await untilAll(1);
  await centre.call("SAVE");
  await addIdleKeys(site, 5);
  for (let restores = 0; restores < 2; restores++) {
    await untilAll(2);
    // The heartbeat of a new connection makes the keys idle ones.
    const before = await figureOf(centre, "total_connections_received");
    await centre.call("CLIENT", "KILL", "TYPE", "normal");
    await until(async () => (await figureOf(centre, "total_connections_received")) > before);
    await site.call("XADD", `r:new${restores}`, "*", "v", 1);
    await untilLength(centre, `r:new${restores}`, 1, uplink);
    await centre.restart();
  }
  await untilAll(2);
});
