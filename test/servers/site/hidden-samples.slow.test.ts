/** A site runs with clocks that are years ahead, and is repaired by following its own message. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { splitArguments } from "../../../src/config/quoting.ts";
import { otherKernel } from "../../support/faults/other-kernel.ts";
import { until } from "../../support/servers/server.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { untilStatus } from "./scenarios.ts";

const DAY = 86_400_000;
const KEY = "{hall}:celsius";
const HOURLY = "{hall}:hourly";

test(
  "every sample returns after a wrong clock and the loss of the primary's box",
  async () => {
    await using site = await TestSite.create({ args: ["--shards", "1"] });
    const clock = join(site.box(0).setup.home, "clock");
    writeFileSync(clock, BigInt64Array.of(0n));
    const library = otherKernel("wrong-clock").LD_PRELOAD;
    for (const box of site.boxes)
      box.wrapper = ["env", `LD_PRELOAD=${library}`, `CLOCK_OFFSET=${clock}`];
    await site.found();
    let [{ node }] = ownersOf(await site.untilHealthy());
    const shiftClock = async (offsetMs) => {
      writeFileSync(clock, BigInt64Array.of(BigInt(offsetMs)), { flag: "r+" });
      const isShifted = async () =>
        Math.abs((await node.must("TIME"))[0] * 1000 - Date.now() - offsetMs) < DAY;
      await until(isShifted, 60_000, () => site.history);
    };
    const contents = () =>
      Promise.all([KEY, HOURLY].map((key) => node.must("TS.RANGE", key, "-", "+", "LATEST")));
    for (const key of [KEY, HOURLY]) await node.must("TS.CREATE", key, "RETENTION", 30 * DAY);
    await node.must("TS.CREATERULE", KEY, HOURLY, "AGGREGATION", "avg", 3_600_000);
    const start = Date.now() - 3 * DAY;
    await node.must(
      "TS.MADD",
      ...Array.from({ length: 4320 }, (_, at) => [KEY, start + at * 60_000, at]).flat(),
    );
    const before = await contents();
    expect(before[0]).toHaveLength(4320);

    for (const days of [1000, 1002, 1004]) {
      await shiftClock(days * DAY);
      await node.must("TS.ADD", KEY, "*", 1);
    }
    await shiftClock(0);
    expect((await contents())[0]).toHaveLength(3);
    await site.untilHealthy();
    await site.boxes.find((box) => box.nodes.includes(node)).kill();
    [{ node }] = ownersOf(await site.untilServed());

    const [, command] = await untilStatus(
      site,
      /^Hidden samples .* jumped ahead .* (TS\.DEL .*)/m,
      60_000,
    );
    await node.must(...splitArguments(command));
    expect(await contents()).toEqual(before);
    await node.must("TS.ADD", KEY, "*", 1);
  },
  SITE_TIMEOUT_MS,
);
