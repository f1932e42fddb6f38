/**
 * For `bad-days.ts --and-back`: takes a serving site from the previous release to this one, back, and forward again. It
 * follows the steps of docs/run/upgrading.md, so it must change when they do.
 */
import { expect } from "bun:test";
import { readlinkSync } from "node:fs";
import { install, underLoad, untilMoreWrites, untilStatus } from "../servers/site/scenarios.ts";
import { until } from "../support/servers/server.ts";
import { untilAccepted } from "../support/site/advice.ts";
import { TestSite, type TestSiteOptions } from "../support/site/site.ts";
import type { TestBox } from "../support/site/site-box.ts";

/** Throws if a confirmed write or a shared setting is lost, or if the site is not healthy after each box. */
export async function upgradeAndGoBack(
  options: TestSiteOptions & { readonly executable: string },
  next: string,
): Promise<void> {
  const previous = options.executable;
  await using site = await TestSite.create(options);
  for (const box of site.boxes) {
    box.program = `${site.program}-${box.name}`;
    install(box, previous);
  }
  await site.found();

  const upgrade = async (box: TestBox): Promise<void> => {
    install(box, next);
    await box.must("restart");
  };
  const goBack = async (box: TestBox): Promise<void> => {
    install(box, previous);
    await box.must("restart");
  };
  const count = await underLoad(site, 0, async (writes) => {
    const changeEachBox = async (change: typeof upgrade, outcome: string): Promise<void> => {
      for (const box of site.boxes) {
        await change(box);
        await site.untilHealthy();
        // The name of a file that was replaced ends with "(deleted)".
        for (const pid of [box.pid, await box.nodes[0].pid()])
          expect(readlinkSync(`/proc/${pid}/exe`)).toBe(box.program);
        await untilMoreWrites(writes);
        console.log(`${box.name} ${outcome}`);
      }
      await site.box(0).must("verify");
    };
    await changeEachBox(upgrade, "is upgraded");
    await untilStatus(site, /^Durable writes +confirming/m);
    await share(site, "slowlog-max-len", "200");
    if (!options.args?.includes("--durable"))
      await untilAccepted(site.box(0), "durable", "--off", "--yes");
    await changeEachBox(goBack, "has gone back");
    await untilShared(site, "slowlog-max-len", "200");
    await share(site, "slowlog-max-len", "300");
    await changeEachBox(upgrade, "is upgraded again");
    await untilShared(site, "slowlog-max-len", "300");
  });
  console.log(`all ${count} confirmed writes are there`);
}

async function share(site: TestSite, directive: string, value: string): Promise<void> {
  await site.box(0).must("config", "set", directive, value);
  await untilShared(site, directive, value);
}

async function untilShared(site: TestSite, directive: string, value: string): Promise<void> {
  for (const { node } of await site.untilHealthy()) {
    await until(
      async () => (await node.must("CONFIG", "GET", directive))[1] === value,
      site.waitMs,
      () => `${directive} ${value} on ${node.address}\n${site.history}`,
    );
  }
}
