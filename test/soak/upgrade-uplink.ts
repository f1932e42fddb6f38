/** For `bad-days.ts --uplink`: a site forwards streams and series to a centre while it is upgraded. */
import { deepStrictEqual } from "node:assert";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Cluster } from "ioredis";
import { uplinkReportMs } from "../../src/health/uplink.ts";
import { readUplinkInfo } from "../../src/resp/uplink-info.ts";
import { pace } from "../support/run/time.ts";
import { startServer, until } from "../support/servers/server.ts";
import type { TestSite } from "../support/site/site.ts";
import { type Call, entriesOf, PREFIX, samplesOf } from "../support/tools/uplink.ts";

/** Each of three shards owns one of these tags. */
const tags = ["{a}", "{b}", "{c}"];
const streams = tags.flatMap((tag) => [`r:counted:${tag}`, `r:timed:${tag}`]);
const series = tags.map((tag) => `r:series:${tag}`);
const keys = [...streams, ...series];

/**
 * Runs `change` while the site forwards, and then checks that the centre has exactly the data of the site. `change` gets
 * a function that waits until more of every key has arrived.
 */
export async function whileForwarding(
  site: TestSite,
  change: (untilMoreArrives: () => Promise<void>) => Promise<void>,
): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const atCentre = await startCentre(site, stack);
  const seeds = site.boxes.map(({ host }) => ({ host, port: site.port }));
  const client = new Cluster(seeds, { redisOptions: { password: site.box(0).password } });
  stack.defer(() => client.disconnect());
  client.on("error", () => undefined);
  const atSite: Call = (...words) => client.call(...words);
  const waitFor = (what: string, holds: () => Promise<boolean>) =>
    until(
      async () => (await holds()) || pace(200).then(() => false),
      2 * site.waitMs,
      () => `${what}\n${site.history}`,
    );
  const untilMoreArrives = async () => {
    const before = await contentsOf(atCentre, PREFIX);
    await waitFor("more of every key at the centre", async () =>
      (await contentsOf(atCentre, PREFIX)).every((items, at) => items.length > before[at].length),
    );
  };

  let isWriting = true;
  const writer = (async () => {
    for (let number = 1; isWriting; number++) {
      // A write may fail during a restart. The comparison uses what the site has stored.
      await Promise.allSettled(commandsOf(number).map((words) => atSite(...words)));
      await pace(20);
    }
  })();
  try {
    await untilMoreArrives();
    await change(untilMoreArrives);
  } finally {
    isWriting = false;
    await writer;
  }

  const stored = await contentsOf(atSite, "");
  await waitFor("the whole backlog at the centre", async () =>
    (await contentsOf(atCentre, PREFIX)).every((items, at) => items.length >= stored[at].length),
  );
  const status = async () => readUplinkInfo(await site.members[0].must("INFO", "uplink"));
  const idleSince = Date.now();
  // A report from before the last write could hide a loss.
  await waitFor(
    "a new report that the uplink is current",
    async () =>
      Date.now() - idleSince > uplinkReportMs &&
      Bun.deepMatch({ state: "current", keys: keys.length, waiting: 0 }, (await status()) ?? {}),
  );
  deepStrictEqual(await contentsOf(atCentre, PREFIX), stored);
  deepStrictEqual((await status()).lost, 0, "the uplink reports lost items");
  for (const key of streams) deepStrictEqual(await atSite("XINFO", "GROUPS", key), []);
  console.log(
    `the centre has all ${stored.flat().length} entries and samples once; 0 lost, and no group is visible`,
  );
}

/** Starts a centre, and configures the site to send to it. */
async function startCentre(site: TestSite, stack: AsyncDisposableStack): Promise<Call> {
  const host = site.network?.address(-1) ?? "127.0.0.1";
  const args = ["--bind", ...new Set(["127.0.0.1", host]), "--protected-mode", "no"];
  const centre = stack.adopt(await startServer({ args }), (it) => it.stop());
  const client = stack.adopt(await centre.connect(), (it) => it.close());
  const lines = [
    `uplink-target redis://${host}:${centre.port}`,
    "uplink-keys r:*",
    `uplink-prefix ${PREFIX}`,
    "uplink-interval 200ms",
  ];
  writeFileSync(join(site.box(0).setup.home, "shared.conf"), lines.join("\n"));
  await site.box(0).must("config", "apply", "shared.conf");
  return (...words) => client.must(...words);
}

/** Every fiftieth sample is late. */
function commandsOf(number: number) {
  const time = number % 50 === 0 ? number * 5 + 1 : number * 10;
  return tags.flatMap((tag) => [
    ["XADD", `r:counted:${tag}`, `${number}-0`, "n", number],
    ["XADD", `r:timed:${tag}`, "*", "n", number],
    ["TS.ADD", `r:series:${tag}`, time, number],
  ]);
}

function contentsOf(call: Call, prefix: string) {
  return Promise.all([
    ...streams.map((key) => entriesOf(call, prefix + key)),
    ...series.map(async (key) => [...(await samplesOf(call, prefix + key))]),
  ]);
}
