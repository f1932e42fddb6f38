/** Sites in the durable mode, with real boxes. */

import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { readDurableFacts } from "../../../src/resp/durable-info.ts";
import { orSoak } from "../../support/run/effort.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { pace } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { Machine, testWithWeather } from "../../support/site/weather.ts";
import { underLoad, untilMoreWrites } from "./scenarios.ts";

async function primaryOf(site: TestSite) {
  return ownersOf(await site.untilHealthy())[0]!.node;
}

test(
  "a durable site is founded, and goes on without two disks only when it is told to",
  async () => {
    await using site = await TestSite.create({ args: ["--durable"], nodeTimeoutMs: scaled(1500) });
    await site.found();
    const primary = await primaryOf(site);
    expect(readDurableFacts(String(await primary.must("INFO")))?.currentIds).toHaveLength(3);
    await primary.must("SET", "key", "kept");
    await primary.must("WAIT", 2, 0);

    const survivor = site.boxes.find((box) => box !== primary.box)!;
    const lost = site.boxes.filter((box) => box !== survivor);
    await Promise.all(lost.map((box) => box.losePower()));
    for (const box of lost) {
      box.emptyDisk();
      box.args = box.args.filter((word) => word !== "--durable");
      box.start();
    }
    await site.until((states) =>
      states.some(({ verdict }) => /^down.*LOSE-DATA/.test(verdict)) ? undefined : "no advice",
    );
    await survivor.nodes[0]!.must("CLUSTER", "FAILOVER", "LOSE-DATA");
    expect(await (await primaryOf(site)).must("GET", "key")).toBe("kept");
  },
  SITE_TIMEOUT_MS,
);

test(
  "a site is switched under load; then a box restarts, and leaves for a new one",
  async () => {
    // The replicas must connect again within the node timeout, also on a busy machine.
    await using site = await TestSite.create({
      boxes: 4,
      nodeTimeoutMs: scaled(2500),
      args: ["--shards", "1"],
      isAsynchronous: true,
    });
    await site.found();
    const primary = await primaryOf(site);
    const { box } = primary;
    const state = async () => readDurableFacts(String(await primary.must("INFO")))?.state;
    await expect(primary.must("CONFIG", "SET", "cluster-durable", "yes")).rejects.toThrow(
      "atoll durable",
    );
    expect(await box.run("durable")).toEqual({
      code: 1,
      text: expect.stringContaining("wears SD cards"),
    });
    expect(await state()).toBeUndefined();

    let isSwitching = true;
    let count = 0;
    const write = async () => {
      for (; isSwitching; await pace(orSoak(5, 0)))
        expect(await primary.must("INCR", "count")).toBe(++count);
    };
    const stop = () => {
      isSwitching = false;
    };
    await Promise.all([write(), site.box(1).must("durable", "--yes").finally(stop)]);
    expect(await state()).toBe("confirming");
    await site.untilHealthy();
    expect(await box.must("status")).toContain("Durable writes   confirming, 3 of 3");

    await underLoad(site, 0, async (writes) => {
      site.box(3).start();
      await site.untilHealthy();
      await box.must("restart");
      await box.must("leave");
      await untilMoreWrites(writes);
    });
    expect(await (await primaryOf(site)).must("GET", "count")).toBe(String(count));
  },
  SITE_TIMEOUT_MS,
);

testWithWeather(
  "a site says when a rewrite has no room, and needs none after a power failure",
  async () => {
    await using site = await TestSite.create({ args: ["--durable"], nodeTimeoutMs: scaled(2500) });
    const machines = site.boxes.map((box) => new Machine(site, box));
    await site.found();
    const primary = await primaryOf(site);
    for (let key = 0; key < 16; key++) await primary.must("SET", key, randomBytes(1 << 20));
    await primary.must("WAITAOF", 1, 2, 0);
    const untilSaid = (pattern: RegExp) =>
      site.until((states) =>
        states.some(({ verdict }) => pattern.test(verdict)) ? undefined : `not ${pattern}`,
      );
    for (const { disk } of machines) disk.leaveFree(10 << 20);
    await untilSaid(/^at.risk.*no room on its disk/);
    await Promise.all(machines.map((machine) => machine.losePower()));
    for (const box of site.boxes) box.start();
    const [{ node }] = ownersOf(await site.untilServed());
    await until(() => node.must("SET", "later", 1).then(Boolean, () => false), site.waitMs);
    for (const { disk } of machines) disk.leaveFree(28 << 20);
    expect(await (await primaryOf(site)).must("DBSIZE")).toBe(17);
  },
  SITE_TIMEOUT_MS,
);
