/** A box's card is cloned, and the operator follows both ways out that the refusal offers. */
import { expect, test } from "bun:test";
import { cpSync, renameSync, rmSync } from "node:fs";
import { readBoxFile } from "../../../src/box/folder.ts";
import { until } from "../../support/servers/server.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";

const idOf = ({ directory }) => readBoxFile(directory).record.id;

async function stop(box) {
  await box.must("down");
  await until(() => !box.isRunning, 30_000);
}

async function refusalOf(box) {
  box.output = "";
  box.start();
  await until(
    () => !box.isRunning && box.output.includes("join as a new box instead"),
    20_000,
    () => box.output,
  );
  return box.output;
}

test(
  "a refused clone stays out while its original is off, until the operator decides",
  async () => {
    await using site = await TestSite.create({ boxes: 5, args: ["--shards", "1"] });
    await site.found();
    const primary = async () => ownersOf(await site.untilHealthy())[0].node;
    const first = await primary();
    await first.must("SET", "key", "kept");
    await first.untilStored();
    const original = site.running.find((box) => box !== first.box);
    const clone = site.box(3);
    await stop(original);
    cpSync(original.directory, clone.directory, { recursive: true });
    original.start();
    await site.untilHealthy();
    const refusal = await refusalOf(clone);
    expect(refusal).toContain(`the box on ${original.host} runs with a copy`);

    // The refused folder goes to a spare box, and its former box joins without it.
    const spare = site.box(4);
    renameSync(/To join as a new box, move (\S+) away/.exec(refusal)[1], spare.directory);
    clone.start();
    await site.untilHealthy();
    expect(idOf(clone)).not.toBe(idOf(original));

    const takePlace = async (box, twin) => {
      await stop(twin);
      const remembered = await refusalOf(box);
      expect(remembered).toContain("at an earlier start");
      rmSync(/stop that one for good, delete (\S+),/.exec(remembered)[1]);
      box.start();
      expect(await (await primary()).must("GET", "key")).toBe("kept");
      expect([box.isRunning, idOf(box)]).toEqual([true, idOf(twin)]);
    };
    await takePlace(spare, original);

    // Now the original starts second, and finds its twin among the boxes of its --join list.
    const { args } = original;
    original.args = args.with(1, `${args[1]},${spare.name}`);
    expect(await refusalOf(original)).toContain(`the box on ${spare.host} runs with a copy`);
    original.args = args;
    await takePlace(original, spare);
  },
  SITE_TIMEOUT_MS,
);
