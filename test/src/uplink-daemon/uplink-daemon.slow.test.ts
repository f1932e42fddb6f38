/**
 * Runs uplinks to Atoll, Redis and Valkey through many faults. The soak version sends a million entries and a million
 * samples through 200 faults.
 */
import { afterEach, expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Prng } from "../../../src/base/prng.ts";
import { keyHashSlot } from "../../../src/base/redis/hash-slot.ts";
import type { Argument } from "../../support/clients/resp-client.ts";
import { TestCluster, useExecutable } from "../../support/cluster/cluster.ts";
import { orSoak } from "../../support/run/effort.ts";
import { testSeed } from "../../support/run/seed.ts";
import { expectAtLeast, randomMoment } from "../../support/run/time.ts";
import { testWithLater } from "../../support/servers/later-servers.ts";
import { until } from "../../support/servers/server.ts";
import {
  type Call,
  entriesOf,
  PREFIX,
  samplesOf,
  type TestUplink,
} from "../../support/tools/uplink.ts";
import { End, endAll, ends, lineTo, startUplink } from "./tool-rig.ts";

await useExecutable();
afterEach(endAll);

const FAULTS = orSoak(16, 200);
const KEYS = orSoak(4, 10);
/** For each key, before each fault. */
const ITEMS = orSoak(100, 500);
const LONG_MS = orSoak(120_000, 1_800_000);

const withFile = { args: ["--save", "", "--appendonly", "yes"] };

/** Writes numbered entries and samples. */
class Application {
  count = 0;

  constructor(
    private readonly site: End,
    private readonly hasSeries: boolean,
  ) {}

  async write() {
    const commands: Argument[][] = [];
    for (let left = ITEMS; left > 0; left--) {
      const n = ++this.count;
      for (let key = 0; key < KEYS; key++) {
        commands.push(["XADD", `r:x${key}`, "*", "n", n]);
        // The clock of one sensor steps back now and then.
        const time = key === 0 && n % 700 >= 600 ? 2 * n - 1001 : 2 * n;
        if (this.hasSeries) commands.push(["TS.ADD", `r:t${key}`, time, n / 4]);
      }
    }
    const replies = await this.site.client.pipeline(commands);
    expect(replies.filter((reply) => reply instanceof Error)).toEqual([]);
  }

  async expectAll(centre: Call, uplink: TestUplink) {
    for (let key = 0; key < KEYS; key++) {
      const stream = `r:x${key}`;
      const series = `r:t${key}`;
      const hasAll = async () => Number(await centre("XLEN", PREFIX + stream)) >= this.count;
      await until(
        hasAll,
        LONG_MS,
        () => `${stream}: ${JSON.stringify(uplink.status)}\n${uplink.log}`,
      );
      const entries = await entriesOf(centre, PREFIX + stream);
      expect(entries.length).toBe(this.count);
      expect(entries).toEqual(await entriesOf(this.site.call, stream));
      if (!this.hasSeries) continue;
      const wanted = await samplesOf(this.site.call, series);
      await until(
        async () => (await samplesOf(centre, PREFIX + series)).size >= wanted.size,
        LONG_MS,
      );
      expect(wanted.size).toBe(this.count);
      expect(await samplesOf(centre, PREFIX + series)).toEqual(wanted);
    }
    await uplink.untilReported({ state: "current", lost: 0, waiting: 0 }, LONG_MS);
  }
}

test(
  `all entries and samples arrive once and in order, through ${FAULTS} faults of the line and of both ends`,
  async () => {
    const [site, centre] = await Promise.all([
      new End(withFile).start(),
      new End(withFile).start(),
    ]);
    const line = lineTo(centre.port);
    const application = new Application(site, true);
    const random = new Prng(testSeed);
    let uplink = startUplink(site, line.url);
    const yesterday = mkdtempSync(join(tmpdir(), "atoll-yesterday-"));
    ends.push(() => rmSync(yesterday, { recursive: true }));
    const copyFiles = (from: string, to: string) =>
      Bun.$`rm -rf ${to}/appendonlydir && cp -r ${from}/appendonlydir ${to}`;
    await copyFiles(centre.directory, yesterday);
    const faults = [
      () => line.cut(),
      () => line.stall(),
      () => site.restart(),
      async () => {
        line.deliverLate();
        line.cut();
      },
      () => centre.restart(),
      async () => {
        await uplink.kill();
        uplink = startUplink(site, line.url);
      },
      async () => {
        await centre.call("CONFIG", "SET", "maxmemory", 1);
        await application.write();
        await randomMoment(random, 100);
        await centre.call("CONFIG", "SET", "maxmemory", 0);
      },
    ];
    for (let fault = 0; fault < FAULTS; fault++) {
      // Each fault meets a connection that is at work.
      const before = line.bytesUp;
      await application.write();
      await until(() => line.isInUse && line.bytesUp > before + 1000, LONG_MS);
      await randomMoment(random, 60);
      await faults[fault % faults.length]!();
      if (fault !== FAULTS >> 2 && fault !== FAULTS >> 1) continue;
      await centre.kill();
      await (fault === FAULTS >> 2
        ? copyFiles(centre.directory, yesterday)
        : copyFiles(yesterday, centre.directory));
      await centre.start();
    }
    line.deliverLate();
    await application.expectAll(centre.call, uplink);
  },
  LONG_MS,
);

testWithLater(
  ["valkey9"],
  "streams arrive once and in order at a cluster of Valkey, through cuts and a failover that loses writes",
  async () => {
    const site = await new End(withFile).start();
    const cluster = await TestCluster.start({ kinds: Array(6).fill("valkey9") });
    ends.push(() => cluster.stop());
    await cluster.form(3);
    const application = new Application(site, false);
    const random = new Prng(testSeed);
    const url = `redis://127.0.0.1:${cluster.member(1).port}`;
    let uplink = startUplink(site, url);
    const centre: Call = (...args) => cluster.callCluster(...args);
    const faults = [
      () =>
        Promise.all(
          cluster.runningMembers.map((each) => each.must("CLIENT", "KILL", "TYPE", "normal")),
        ),
      async () => {
        await uplink.kill();
        uplink = startUplink(site, url);
      },
      () => site.restart(),
    ];
    for (let fault = 0; fault < FAULTS; fault++) {
      await application.write();
      await randomMoment(random, 150);
      await faults[fault % faults.length]!();
      if (fault !== FAULTS >> 1) continue;
      // The replica gets no more writes, and its primary dies with what the uplink has sent since.
      const primary = cluster.member(0);
      const replica = cluster.member(3);
      const key = Array.from({ length: KEYS }, (_, at) => `${PREFIX}r:x${at}`).find(
        (name) => keyHashSlot(name) < 5461,
      )!;
      await replica.must(
        "CONFIG",
        "SET",
        "masteruser",
        "nobody",
        "masterauth",
        "x",
        "cluster-replica-validity-factor",
        0,
      );
      await primary.must("CLIENT", "KILL", "TYPE", "replica");
      await application.write();
      await until(async () => (await primary.must("XLEN", key)) === application.count, LONG_MS);
      await primary.kill();
      await until(
        async () => (await replica.fields("replication")).get("role") === "master",
        LONG_MS,
      );
    }
    await application.expectAll(centre, uplink);
  },
  LONG_MS,
);

test("a key waits while its slot moves at the centre, says why, and arrives once", async () => {
  const site = await new End().start();
  const cluster = await TestCluster.start({ kinds: Array(2).fill("atoll") });
  ends.push(() => cluster.stop());
  await cluster.form(2);
  const centre: Call = (...args) => cluster.callCluster(...args);
  const application = new Application(site, true);
  const uplink = startUplink(site, `redis://127.0.0.1:${cluster.member(0).port}`);
  await application.write();
  await application.expectAll(centre, uplink);
  const slot = keyHashSlot(`${PREFIX}r:x0`);
  const [from, to] = (slot < 8192 ? [0, 1] : [1, 0]).map((at) => cluster.member(at));
  await to.must("CLUSTER", "SETSLOT", slot, "IMPORTING", from.id);
  await from.must("CLUSTER", "SETSLOT", slot, "MIGRATING", to.id);
  // The key and its hash leave one by one.
  for (const key of await from.must("CLUSTER", "GETKEYSINSLOT", slot, 10)) {
    await from.must("MIGRATE", "127.0.0.1", to.port, key, 0, LONG_MS);
    await application.write();
    const { reason } = await uplink.untilReported({ state: "failing", failing_keys: 1 });
    expect(reason).toMatch(/^r:x0: at the centre: (ASK|TRYAGAIN)/);
  }
  for (const member of [to, from]) await member.must("CLUSTER", "SETSLOT", slot, "NODE", to.id);
  await application.expectAll(centre, uplink);
});

testWithLater(
  ["redis8"],
  "from Redis 8.8 to Redis 7.0, a stream that is created again at 1970 follows the old one",
  async () => {
    const [site, centre] = await Promise.all([
      new End({ real: "redis8" }).start(),
      new End({ real: true }).start(),
    ]);
    await site.call("XADD", "r:1", "*", "v", "old");
    const uplink = startUplink(site, `redis://127.0.0.1:${centre.port}/3`);
    await centre.call("SELECT", 3);
    await until(
      async () => (await centre.call("XLEN", `${PREFIX}r:1`)) === 1,
      undefined,
      () => uplink.log,
    );
    await site.client.pipeline([
      ["DEL", "r:1"],
      ["XADD", "r:1", "12642-0", "v", "new"],
      ["XADD", "r:1", "12643-0", "v", "newer"],
    ]);
    await until(
      async () => (await centre.call("XLEN", `${PREFIX}r:1`)) === 3,
      undefined,
      () => uplink.log,
    );
    expect((await entriesOf(centre.call, `${PREFIX}r:1`)).map(([, words]) => words)).toEqual([
      "v old",
      "v new",
      "v newer",
    ]);
  },
);

test("a rate bounds a backlog", async () => {
  const [site, centre] = await Promise.all([new End().start(), new End().start()]);
  await site.client.pipeline(
    Array.from({ length: 400 }, () => ["XADD", "r:large", "*", "v", "x".repeat(1000)]),
  );
  const line = lineTo(centre.port);
  await expectAtLeast(3800, async () => {
    startUplink(site, line.url, "--rate", "100k");
    await until(async () => (await centre.call("XLEN", `${PREFIX}r:large`)) === 400);
  });
  expect(line.bytesUp).toBeGreaterThan(400_000);
});
