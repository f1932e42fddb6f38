/** The first of two boxes starts from an old image of its disk, and the second starts too late to tell it so. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { advised } from "../../support/health/remedies.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { until } from "../../support/servers/server.ts";
import { SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { folderOf } from "./faults.ts";
import { takeImage } from "./images.ts";
import { untilStatus } from "./scenarios.ts";

const ask = (box, ...words) => box.nodes[0].must(...words).catch(String);

function markOf({ nodes: [node] }): number {
  const text = readFileSync(join(folderOf(node), "nodes.conf"), "latin1");
  return Number(/ confirmed \d+:(\d+)/.exec(text)?.[1]);
}

/** Writes a key on the first of these boxes, and waits until each has recorded that it is confirmed. */
async function write(key: string, ...boxes) {
  const [, before] = await ask(boxes[0], "ROLE");
  const value = "confirmed".padEnd(1000);
  await until(async () => (await ask(boxes[0], "SET", key, value)) === "OK", 60_000);
  await until(() => boxes.every((box) => markOf(box) > before + value.length), 60_000);
}

test(
  "the later copy wins if no client has written, and otherwise the site is at risk",
  async () => {
    await using site = await TestSite.create({ boxes: 2, nodeTimeoutMs: scaled(1500) });
    const [first, second] = site.boxes;
    const untilBoth = (verdict: string) =>
      untilStatus(first, new RegExp(`this box.*\\n +\\d+ +primary.*2 of 2 cop.*^${verdict}`, "ms"));
    for (const box of site.boxes) box.args = box.args.with(1, first.name);
    first.start();
    await untilStatus(first, /run atoll found/);
    await first.must("found");
    second.start();
    await untilBoth("healthy");
    await first.must("config", "set", "repl-ping-replica-period", "1");

    /** Leaves the first box serving alone, without a key that both boxes had confirmed. */
    const setBack = async (key: string) => {
      await first.nodes[0].must("SET", "brief", "1", "PX", scaled(2000));
      first.suspend();
      const restore = takeImage(first, key);
      first.resume();
      await write(key, first, second);
      await Promise.all([first.losePower(), second.losePower()]);
      restore();
      first.start();
      await until(async () => (await ask(first, "MGET", key)).length === 1, 60_000);
      await until(async () => (await ask(first, "DBSIZE")) === Number(key !== "kept"), 60_000);
    };

    await setBack("kept");
    second.start();
    await untilBoth("healthy");
    expect(await ask(first, "GET", "kept")).toStartWith("confirmed");

    await setBack("earlier");
    await write("later", first);
    second.start();
    const [status] = await untilBoth("at risk.*may lack confirmed writes.*");
    const [command] = advised("review-set-aside", status);
    const entry = command.replace(/^rm (.*)\/confirmed$/, "$1");
    expect(readFileSync(join(entry, "commands.resp"), "latin1")).toContain("earlier");
    expect(Bun.spawnSync(["sh", "-c", command]).exitCode).toBe(0);
    await untilBoth("healthy");
    expect(await ask(first, "GET", "later")).toStartWith("confirmed");
  },
  SITE_TIMEOUT_MS,
);
