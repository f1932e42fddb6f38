/**
 * Follows docs/run/upgrading.md with real boxes of the release before the previous one, which does not run beside ours.
 *
 *   older-release.ts refused OLDER            such a box gets no part in a site, and the advice helps
 *   older-release.ts upgrade OLDER PREVIOUS   both ways to upgrade such a site keep its data
 */
import { expect } from "bun:test";
import { resolve } from "node:path";
import { silences } from "../../src/health/box-phrases.ts";
import { install, underLoad, untilMoreWrites, untilStatus } from "../servers/site/scenarios.ts";
import { useExecutable } from "../support/cluster/cluster.ts";
import { until } from "../support/servers/server.ts";
import { ownersOf, TestSite, type TestSiteOptions } from "../support/site/site.ts";
import type { TestBox } from "../support/site/site-box.ts";
import { ConfirmedWrites } from "../support/workloads/confirmed-writes.ts";

const [mode, ...paths] = process.argv.slice(2);
const [older, previous] = paths.map((path) => resolve(path));
const current = await useExecutable();
const ADVICE = "stop all boxes that have the older release, and start them with the newer one";
const KEYS = 3000;

async function foundedSite(executable: string, options: TestSiteOptions = {}): Promise<TestSite> {
  const site = await TestSite.create({ executable, ...options });
  for (const box of site.boxes) {
    box.program = `${site.program}-${box.name}`;
    install(box, executable);
  }
  await site.found();
  return site;
}

async function filled(site: TestSite): Promise<ConfirmedWrites> {
  const writes = new ConfirmedWrites(site);
  await writes.stop();
  await writes.fill(KEYS);
  return writes;
}

/** Installs the executable, and uses it to stop all these boxes before it starts any. */
async function stopAndStart(site: TestSite, boxes: TestBox[], executable: string): Promise<void> {
  for (const box of boxes) install(box, executable);
  await Promise.all(boxes.map((box) => box.must("down")));
  await until(() => !boxes.some(({ isRunning }) => isRunning), site.waitMs);
  for (const box of boxes) box.start();
}

async function expectRefusal(box: TestBox, words: string[], reason: RegExp): Promise<void> {
  const { pid } = box;
  expect(await box.run(...words)).toEqual({ code: 1, text: expect.stringMatching(reason) });
  expect([box.isRunning, box.pid]).toEqual([true, pid]);
}

async function refuseNewcomer(): Promise<void> {
  await using site = await foundedSite(current, { boxes: 4 });
  const [member, , , newcomer] = site.boxes;
  install(newcomer, older);
  newcomer.start();
  await until(() => member.output.includes(`${silences.olderRelease}; ${ADVICE}`), site.waitMs);
  await untilStatus(newcomer, /sends a report that this version of Atoll cannot read/);
  expect([newcomer.nodes, await member.must("status")]).toEqual([
    [],
    expect.not.stringContaining(newcomer.name),
  ]);
  await stopAndStart(site, [newcomer], current);
  await site.untilHealthy();
  console.log("an empty box is refused, and joins after its upgrade");

  install(member, older);
  await expectRefusal(member, ["restart"], /can go back only to/);
  await member.kill();
  member.start();
  await until(() => member.output.includes("from a later version of Atoll"), site.waitMs);
  console.log("a box cannot go back that far");
}

/** The operator ignores the refusal of `atoll restart`, and upgrades the boxes one by one. */
async function refuseMember(isDurable: boolean): Promise<void> {
  await using site = await foundedSite(older, { args: isDurable ? ["--durable"] : [] });
  const [first, second, last] = site.boxes;
  const writes = await filled(site);
  install(first, current);
  await expectRefusal(first, ["restart"], /does not work beside .* atoll down/);
  await stopAndStart(site, [first], current);
  const [status] = await untilStatus(first, new RegExp(`^.*${ADVICE}.*\ndown: .*`, "s"));
  expect(status).not.toContain("atoll recover");
  await expectRefusal(first, ["recover", "--alone", "--yes"], /is not lost, but runs a release/);
  await stopAndStart(site, [second], current);
  await untilStatus(first, new RegExp(`^at risk: ${last.name} ${silences.olderRelease}`, "m"));
  await site.until((states) => {
    const upgraded = states.filter(({ node }) => node.box !== last);
    const oldIds = last.nodes.map(({ id }) => id);
    const isShutOut = upgraded.every(({ view }) =>
      view.every(({ id, flags }) => !oldIds.includes(id) || flags.includes("fail")),
    );
    const isOldServing = ownersOf(states).some(({ node, isOk }) => node.box === last && isOk);
    return isShutOut && !isOldServing ? undefined : "the older nodes still have a part";
  });
  if (isDurable) await untilStatus(first, /confirming, 2 of 3 copies are current/);
  await stopAndStart(site, [last], current);
  await site.untilHealthy();
  await writes.expectKept("the site");
  console.log("a member and its nodes are refused, and return after their upgrade");
}

async function upgradeThroughPrevious(): Promise<void> {
  await using site = await foundedSite(older);
  const count = await underLoad(site, 0, async (writes) => {
    for (const executable of [previous, current]) {
      for (const box of site.boxes) {
        install(box, executable);
        await box.must("restart");
        await untilMoreWrites(writes);
        if (executable !== previous || box !== site.box(0)) continue;
        install(box, current);
        await expectRefusal(box, ["restart"], /does not work beside/);
      }
    }
  });
  await site.untilHealthy();
  console.log(`two rolling upgrades have kept all ${count} confirmed writes`);
}

async function upgradeWhileStopped(): Promise<void> {
  await using site = await foundedSite(older);
  const writes = await filled(site);
  await stopAndStart(site, [...site.boxes], current);
  await site.untilHealthy();
  await writes.expectKept("the site");
  await site.box(0).must("verify");
  console.log(`a stop of all boxes has kept all ${writes.values.size} keys`);
}

if (mode === "refused" && older !== undefined) {
  await refuseNewcomer();
  for (const isDurable of [false, true]) await refuseMember(isDurable);
} else if (mode === "upgrade" && previous !== undefined) {
  await upgradeThroughPrevious();
  await upgradeWhileStopped();
} else {
  console.error(
    "usage: older-release.ts refused OLDER, or older-release.ts upgrade OLDER PREVIOUS",
  );
  process.exit(2);
}
process.exit(0);
