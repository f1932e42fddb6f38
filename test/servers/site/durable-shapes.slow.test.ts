/** A durable site of real boxes in each small shape. The simulator (`modes/`) has the variants of these faults. */
import { expect } from "bun:test";
import { readDurableFacts } from "../../../src/resp/durable-info.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { until } from "../../support/servers/server.ts";
import { untilAccepted, untilCause } from "../../support/site/advice.ts";
import { SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { Machine, testWithWeather } from "../../support/site/weather.ts";
import { takeImage } from "./images.ts";
import { underLoad, untilMoreWrites, untilStatus } from "./scenarios.ts";

/** The last writes before the refusals cannot be confirmed. They must not keep other keys from being read. */
async function readBesideFullDisk({ box, disk }: Machine): Promise<void> {
  const [node] = box.nodes;
  const untilReply = async (pattern: RegExp, key: string, value: string) => {
    let reply = "";
    const matches = async () => {
      reply = String(await node.must("SET", key, value).catch(String));
      return pattern.test(reply);
    };
    await until(matches, 60_000, () => `${pattern} instead of ${reply}\n${box.history}`);
  };
  await untilReply(/^OK/, "quiet", "kept");
  disk.fill();
  await untilReply(/MISCONF/, "large", "x".repeat(1_000_000));
  await untilStatus(box, /^down.*disk/m);
  expect(await node.must("GET", "quiet")).toBe("kept");
  disk.makeRoom();
  await untilReply(/^OK/, "large", "x");
  await node.must("DEL", "large");
}

testWithWeather(
  "a site without options keeps its confirmed writes from one box to a witness, and back to one box",
  async () => {
    await using site = await TestSite.create({ nodeTimeoutMs: scaled(1500) });
    const [first, second, witness] = site.boxes;
    const machine = new Machine(site, first);
    for (const box of site.boxes) box.args = box.args.with(1, first.name);
    witness.args = [...witness.args, "--witness"];
    const factsOf = async (box) => readDurableFacts(String(await box.nodes[0].must("INFO")));
    const untilCopies = (count: number) =>
      untilStatus(first, new RegExp(`confirming, ${count} of ${count} cop.*^healthy`, "ms"));
    first.start();
    await untilStatus(first, /run atoll found/);
    await first.must("found");

    await readBesideFullDisk(machine);

    await underLoad(site, 0, async (writes) => {
      await machine.losePower();
      const restoreFirstImage = takeImage(first, "before-the-second");
      first.start();
      await untilMoreWrites(writes);

      second.start();
      await untilCopies(2);
      await machine.losePower();
      const restoreSecondImage = takeImage(first, "beside-the-second");
      for (const restore of [restoreSecondImage, restoreFirstImage]) {
        first.start();
        await untilCopies(2);
        await untilMoreWrites(writes);
        await first.kill();
        restore();
      }
      first.start();
      await untilCopies(2);

      await second.losePower();
      await untilMoreWrites(writes);
      expect(await untilStatus(first, /^at risk.*/m)).toBeArray();
      second.start();
      witness.start();
      await untilStatus(first, /would survive the loss of any one box/);
      await machine.losePower();
      await untilMoreWrites(writes);
      first.start();
      await untilCopies(2);

      expect((await second.run("durable", "--off")).text).toContain("can then lose");
      expect(await second.must("durable", "--off", "--yes")).toContain("no longer durable");
      for (const box of site.boxes) expect(await factsOf(box)).toBeUndefined();
      await untilMoreWrites(writes);
      await untilAccepted(witness, "durable", "--yes");
      await untilCopies(2);

      await Promise.all([machine.losePower(), witness.losePower()]);
      await untilCause(second.nodes[0], "box-minority");
      await until(async () => {
        await second.run("recover", "--alone", "--yes");
        return (await factsOf(second)).state === "confirming";
      }, site.waitMs);
    });
  },
  SITE_TIMEOUT_MS,
);
