import { afterEach, expect, test } from "bun:test";
import { PREFIX, samplesOf } from "../../support/tools/uplink.ts";
import { add, centre, counting, Sender, site, siteCopy, useServers, valuesAt } from "./sender.ts";

useServers();

const refuseWrites = (isOn: boolean) => site("CONFIG", "SET", "min-replicas-to-write", +isOn);
afterEach(() => refuseWrites(false));

for (const before of ["nothing", "the same process", "another process"]) {
  async function senderAfter(key, type) {
    const sender = new Sender(key, type);
    if (before !== "nothing") await sender.settle();
    return before === "another process" ? new Sender(key, type) : sender;
  }

  test(`a site that refuses writes sends its stream once, and stores its progress later; before it ran ${before}`, async () => {
    const key = `stream ${before}`;
    await add(key, 1, 2);
    const sender = await senderAfter(key, "stream");
    await add(key, 3, 30);
    await refuseWrites(true);
    await sender.settle();
    expect(await valuesAt(key)).toEqual(counting(1, 30));
    expect(sender.track.checkpoints.refusal).toStartWith("NOREPLICAS");
    await refuseWrites(false);
    expect((await sender.settle()).track.checkpoints.refusal).toBeUndefined();
    const next = await new Sender(key, "stream").settle();
    expect([next.sent, next.lost, sender.lost]).toEqual([0, 0, 0]);
  });

  test(`it sends its series, too, and misses no change after the repair; before it ran ${before}`, async () => {
    const key = `series ${before}`;
    await site("TS.ADD", key, 1, 1, "DUPLICATE_POLICY", "LAST");
    const sender = await senderAfter(key, "series");
    for (const time of counting(2, 20)) await site("TS.ADD", key, time, 1);
    await refuseWrites(true);
    await sender.settle();
    expect((await samplesOf(centre, PREFIX + key)).size).toBe(20);
    await refuseWrites(false);
    await site("TS.ADD", key, 10, 2);
    expect((await sender.settle()).lost).toBe(0);
    expect(await samplesOf(centre, PREFIX + key)).toEqual(await samplesOf(site, key));
  });
}

test("progress in memory does not outlast a restart of the site that loses entries", async () => {
  await add("restart", 1, 2);
  const sender = await new Sender("restart", "stream").settle();
  const restart = await siteCopy("restart");
  await add("restart", 3, 4);
  await refuseWrites(true);
  await sender.settle();
  await refuseWrites(false);
  await restart();
  await add("restart", 3, 4, (n) => `new${n}`);
  sender.track.onNewSiteConnection();
  await sender.settle();
  expect(await valuesAt("restart")).toEqual([...counting(1, 4), "new3", "new4"]);
});
