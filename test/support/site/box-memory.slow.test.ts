/** The checks of memory in tests of sites must notice what they are meant to find. */
import { expect, test } from "bun:test";
import { infoText } from "../../../src/resp/info-fields.ts";
import { orSoak } from "../run/effort.ts";
import { MIB } from "../servers/peak-memory.ts";
import { until } from "../servers/server.ts";
import { Ballast } from "../workloads/ballast.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "./site.ts";

test(
  "a program on a box fits a raised limit, and counts as killed above a lowered one",
  async () => {
    await using site = await TestSite.create({ boxes: 1, memory: [32] });
    const box = site.box(0);
    box.program = "sh";
    // `dd` holds its block until the reader ends, which waits for the file.
    const hold = (file) =>
      box.run("-c", `dd if=/dev/zero bs=64M count=1 | until [ -e ${file} ]; do sleep 0.1; done`);
    const holdUntil = async (file, condition) => {
      const run = hold(file);
      await until(condition, 30_000).finally(() => Bun.write(`${box.setup.home}/${file}`, ""));
      await run;
    };
    box.memory.limit(128);
    await holdUntil("first", () => box.memory.peakMegabytes >= 64);
    expect(site.memoryKills).toEqual([]);
    box.memory.limit(32);
    await holdUntil("second", () => box.memory.kills > 0);
    expect(site.history).toStartWith(`${box.name} has run out of its 32 MB`);
  },
  SITE_TIMEOUT_MS,
);

// Only `npm run bad-days` uses the ballast. In CI, `full.slow.test.ts` shows that nodes see their limits.
const testInSoak = orSoak(() => {}, test);

testInSoak(
  "nodes see the limit of their box, and the ballast fills it and notices a refusal below it",
  async () => {
    await using site = await TestSite.create({ args: ["--shards", "1"], memory: [192, 192, 192] });
    await site.found();
    const [{ node }] = ownersOf(await site.untilHealthy());
    const read = async (field) =>
      Number(infoText(String(await node.must("INFO", "memory")), field));
    const limit = await read("maxmemory");
    expect(limit).toBeLessThan(192 * MIB);
    await node.must("CONFIG", "SET", "maxmemory", 20 * MIB);
    await using stack = new AsyncDisposableStack();
    const ballast = stack.adopt(new Ballast(site, 1), (each) => each.stop());
    await ballast.fill();
    expect(await read("used_memory")).toBeWithin(16 * MIB, 19 * MIB);
    expect([...ballast.refusals.values()]).toEqual([]);
    await node.must("CONFIG", "SET", "maxmemory", 10 * MIB);
    await until(() => ballast.refusals.size > 0, 30_000);
    expect(ballast.refusals.get(node)).toContain("20.0 MB in the healthy site");
  },
  SITE_TIMEOUT_MS,
);
