/** A site whose boxes start in 1970, and get the time later. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { otherKernel } from "../../support/faults/other-kernel.ts";
import { until } from "../../support/servers/server.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";

const KEYS = 2000;

test(
  "keys keep their lives when the clocks are set, also after the loss of the primary's box",
  async () => {
    await using site = await TestSite.create({ args: ["--shards", "1"] });
    const clock = join(site.box(0).setup.home, "clock");
    writeFileSync(clock, BigInt64Array.of(BigInt(86_400_000 - Date.now())));
    const library = otherKernel("wrong-clock").LD_PRELOAD;
    for (const box of site.boxes)
      box.wrapper = ["env", `LD_PRELOAD=${library}`, `CLOCK_OFFSET=${clock}`];
    // The site is at risk while no clock is set, so `found` would wait for ever.
    for (const box of site.boxes) box.start();
    let [{ node }] = ownersOf(await site.untilServed());
    const ask = (...words) => node.must(...words).catch(String);
    const fill = `for i = 1, ${KEYS} do redis.call("SET", KEYS[1] .. i, "v", "EX", 86400) end return 1`;
    await until(async () => (await ask("EVAL", fill, 1, "{a}")) === 1, 60_000);

    writeFileSync(clock, BigInt64Array.of(0n), { flag: "r+" });
    [{ node }] = ownersOf(await site.untilHealthy());
    const expectLives = async () => {
      await until(
        async () => (await ask("GET", "{a}1")) === "v",
        60_000,
        () => site.history,
      );
      expect(await node.must("DBSIZE")).toBe(KEYS);
      expect(await node.must("TTL", `{a}${KEYS}`)).toBeWithin(85_000, 86_403);
    };
    await expectLives();
    await site.boxes.find((box) => box.nodes.includes(node)).kill();
    [{ node }] = ownersOf(await site.untilServed());
    await expectLives();
  },
  SITE_TIMEOUT_MS,
);
