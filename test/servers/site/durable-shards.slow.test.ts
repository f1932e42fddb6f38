/** A site of real boxes with several durable shards. The simulator (`modes/`) has the variants of these faults. */
import { expect } from "bun:test";
import { scaled } from "../../support/run/machine-speed.ts";
import { until } from "../../support/servers/server.ts";
import { untilAccepted } from "../../support/site/advice.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { Machine, testWithWeather } from "../../support/site/weather.ts";
import { underLoad, untilMoreWrites, untilStatus } from "./scenarios.ts";

testWithWeather(
  "three boxes without options keep their confirmed writes through power cuts, also while they are reshaped",
  async () => {
    await using site = await TestSite.create({ nodeTimeoutMs: scaled(1500) });
    const machines = site.boxes.map((box) => new Machine(site, box));
    const [first] = site.boxes;
    const cutPower = async () => {
      await Promise.all(machines.map((machine) => machine.losePower()));
      for (const box of site.boxes) box.start();
    };
    const untilShards = async (count: number) => {
      await until(async () => ownersOf(await site.untilHealthy()).length === count, site.waitMs);
      await untilStatus(first, /^Durable writes +confirming.*^healthy/ms);
    };
    await site.found();
    await untilShards(3);

    await underLoad(site, 0, async (writes) => {
      await cutPower();
      await untilMoreWrites(writes);
      await untilShards(3);

      for (const [shards, interrupt] of [
        [1, cutPower],
        [3, () => machines[1].losePower().then(() => untilMoreWrites(writes))],
      ]) {
        const lengths = site.boxes.map(({ output }) => output.length);
        const news = () => site.boxes.map(({ output }, at) => output.slice(lengths[at])).join();
        const reshaping = untilAccepted(first, "reshape", "--shards", `${shards}`, "--yes");
        await until(() => /Keeper: move \d+ slots/.test(news()), site.waitMs, news);
        await interrupt();
        for (const box of site.boxes) if (!site.running.includes(box)) box.start();
        await reshaping;
        await untilShards(shards);
        await untilMoreWrites(writes);
      }
    });
    const keyCounts = ownersOf(await site.untilHealthy()).map(({ node }) => node.must("DBSIZE"));
    for (const count of await Promise.all(keyCounts)) expect(count).toBeGreaterThan(0);
  },
  SITE_TIMEOUT_MS,
);
