/** Random accidents of a site of real boxes, under load. After each, the site must become healthy by itself. */

import { Prng } from "../../../src/base/prng.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { elapse, randomMoment } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { TestSite } from "../../support/site/site.ts";
import type { TestBox } from "../../support/site/site-box.ts";
import { expectEqualCopies } from "../../support/workloads/verified-load.ts";
import { inAnyOrder, underLoad, untilMoreWrites } from "./scenarios.ts";

type Accident = (site: TestSite, box: TestBox, random: Prng) => Promise<void>;

/** Some accidents end before the node timeout, and some after the keeper's wait. */
const OUTAGE_MS = scaled(6000);
const FILLED_KEYS = 20_000;

async function losePower(_: TestSite, box: TestBox, random: Prng): Promise<void> {
  await box.losePower();
  await randomMoment(random, OUTAGE_MS);
  box.start();
}

/** Kills any box while the keeper takes one of its next steps. */
async function interruptSteps(site: TestSite, random: Prng): Promise<void> {
  const count = site.steps.length + 1 + random.below(5);
  // A site with one shard may need fewer steps.
  await until(() => site.steps.length >= count, 20_000).catch(() => undefined);
  await randomMoment(random, 200);
  const victim = random.pick(site.running);
  await victim.kill();
  await randomMoment(random, OUTAGE_MS / 2);
  victim.start();
}

export const siteAccidents: Readonly<Record<string, Accident>> = {
  power: losePower,
  "empty disk": async (_, box, random) => {
    await box.losePower();
    box.emptyDisk();
    await randomMoment(random, OUTAGE_MS);
    box.start();
  },
  "a node is killed": async (_, box, random) => {
    process.kill(await random.pick(box.nodes).pid(), "SIGKILL");
  },
  "only atoll up is killed": async (_, box, random) => {
    await box.killAlone();
    await randomMoment(random, OUTAGE_MS);
    box.start();
  },
  "the cable is pulled": async (_, box, random) => {
    box.setup.plug(false);
    await randomMoment(random, 2 * OUTAGE_MS);
    box.setup.plug(true);
  },
  "two boxes cannot reach each other": async (site, box, random) => {
    const other = random.pick(site.running.filter((each) => each !== box));
    site.network!.cut(site.boxes.indexOf(box), site.boxes.indexOf(other));
    // Long enough for the keeper to make new replicas.
    await elapse(6 * OUTAGE_MS);
    site.network!.heal();
  },
  "a box is frozen": async (_, box, random) => {
    const pids = [box.pid, ...(await Promise.all(box.nodes.map((node) => node.pid())))];
    for (const pid of pids) process.kill(pid, "SIGSTOP");
    await randomMoment(random, 2 * OUTAGE_MS);
    for (const pid of pids) process.kill(pid, "SIGCONT");
  },
  "a running box gets another address": async (site, box, random) => {
    const used = site.boxes.map(({ host }) => host);
    const free = [...Array(12).keys()].filter((at) => !used.includes(site.network!.address(at)));
    site.move(new Map([[box, random.pick(free)]]));
    await site.until((states) =>
      states.every(({ view }) => view.some(({ host }) => host === box.host))
        ? undefined
        : "the new address is not known",
    );
  },
  "all are stopped, and start in any order": async (site, _, random) => {
    const boxes = site.running;
    await Promise.all(boxes.map((box) => box.must("down")));
    for (const box of inAnyOrder(boxes, random)) {
      await until(() => !box.isRunning, 60_000);
      box.start();
      await randomMoment(random, OUTAGE_MS / 2);
    }
  },
  "all lose power, and exchange their addresses": async (site, _, random) => {
    const boxes = site.running;
    await Promise.all(boxes.map((box) => box.losePower()));
    site.move(new Map(inAnyOrder(site.boxes, random).map((box, index) => [box, index])));
    for (const box of boxes) box.start();
  },
  "all restart at once": async (site) => {
    await Promise.all(site.running.map((box) => box.must("restart")));
  },
  "a box comes or leaves, and one is killed meanwhile": async (site, box, random) => {
    const spare = site.boxes.find(({ isRunning }) => !isRunning);
    if (spare !== undefined) {
      spare.start();
      await interruptSteps(site, random);
      return;
    }
    // The command ends early if its box is the one that is killed.
    await Promise.all([box.run("leave"), interruptSteps(site, random)]);
    await until(
      () => !box.isRunning,
      120_000,
      () => site.history,
    );
    box.emptyDisk();
  },
};

export interface AccidentRun {
  readonly seed: number;
  readonly names: readonly string[];
  /** Options of `atoll up`. */
  readonly args: readonly string[];
}

export async function runSiteAccidents({ seed, names, args }: AccidentRun): Promise<void> {
  const random = new Prng(seed);
  await using site = await TestSite.create({
    boxes: 4,
    args,
    nodeTimeoutMs: scaled(2000),
    waitMs: 120_000,
  });
  await site.found();
  await underLoad(site, 1, async (writes) => {
    await writes.fill(FILLED_KEYS);
    for (const name of names) {
      const box = random.pick(site.running);
      console.log(`seed ${seed}: ${name} (${box.name})`);
      await siteAccidents[name]!(site, box, random);
      await site.untilHealthy();
      await untilMoreWrites(writes);
      console.log(`  steps so far: ${site.steps.length}`);
    }
    await expectEqualCopies(site);
  });
}
