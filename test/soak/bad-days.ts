/** npm run bad-days: the soak of `test/servers/site/bad-days.ts`. */

import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { Prng } from "../../src/base/prng.ts";
import { soakSite } from "../servers/site/bad-days.ts";
import { type FaultName, faultNames } from "../servers/site/faults.ts";
import { changeSecret, replaceAndRestart, underLoad } from "../servers/site/scenarios.ts";
import { type Shape, shapes } from "../servers/site/shapes.ts";
import { useExecutable } from "../support/cluster/cluster.ts";
import { TornLogs } from "../support/faults/torn-logs.ts";
import { shareOf } from "../support/run/deck.ts";
import { soakSeed } from "../support/run/seed.ts";
import { until } from "../support/servers/server.ts";
import { TestSite, type TestSiteOptions } from "../support/site/site.ts";
import { Machine, missingWeather } from "../support/site/weather.ts";
import { durableFaultNames, soakDurableSite, upgradeDurableSite } from "./durable-days.ts";
import { upgradeAndGoBack } from "./upgrade-and-back.ts";
import { whileForwarding } from "./upgrade-uplink.ts";
import { checkMixedVerdicts } from "./upgrade-verdicts.ts";

const usage = `npm run bad-days -- [options]
  --faults N           so many faults (default 200)
  --share I/N          instead: each fault of the I-th of N shares once; --durable adds all of its own
  --shards 1|3         (default 3, and 1 with --durable)
  --memory A,B,C       the megabytes of each box, which are kept 90 % full (default 320,320,512);
                       "none" gives boxes without limits and with little data, as --upgrade-from always has
  --seed N             (default: a new one)
  --node-timeout MS    (default 1000)
  --wait S             a site that needs longer to serve, or to be healthy, has failed (default 60)
  --calm S             the pause before every third fault, so that it strikes a quiet site (default 12)
  --only A,B           only these faults: ${faultNames.join(", ")}
  --durable            a durable site, which must lose nothing; adds ${durableFaultNames.slice(faultNames.length).join(", ")}
  --shape NAME         with that: ${Object.keys(shapes).join(", ")} (default three); "witness" is two boxes and a witness
  --without-mode       with that: the same faults and checks on a usual site of one shard, which must fail
  --no-verify          skip atoll status and atoll verify, with its writes; the clients still audit theirs
  --keep-going         after a breach, continue with a new site
  --upgrade-from FILE  no faults: found a site with this executable, and under load upgrade it and change its secret;
                       with --durable: upgrade it box by box, with power cuts while the releases are mixed
  --in-1970            with that: one box has this year
  --uplink             with --upgrade-from, but not --durable: the site sends to a centre, which must get everything once
  --verdicts           with --upgrade-from alone: after each box, both releases must report the same troubles
  --and-back           with --upgrade-from, and --shards or --durable: upgrade, go back, and upgrade again, under load
ATOLL_BINARY names the executable to test. Without it, one is built.`;

function fail(text: string): never {
  console.error(text);
  process.exit(2);
}

async function upgrade(options: TestSiteOptions): Promise<void> {
  await using site = await TestSite.create(options);
  const isEarly = values["in-1970"];
  if (isEarly) new Machine(site, site.box(1)).setClockError(60_000 - Date.now());
  if (isEarly) {
    // A site with a wrong clock never calls itself healthy.
    for (const box of site.boxes) box.start();
    await site.until((states) =>
      states.some(({ outlook }) => outlook.startsWith("idle")) ? undefined : "busy",
    );
    await site.untilCopied();
  } else await site.found();
  const next = await useExecutable();
  const count = await underLoad(site, 0, async (writes) => {
    const replace = (afterEachBox?: () => Promise<void>) =>
      replaceAndRestart(site, next, writes, isEarly, afterEachBox);
    const check = values.verdicts ? () => checkMixedVerdicts(site, options.executable!) : undefined;
    await (values.uplink ? whileForwarding(site, replace) : replace(check));
    const isEncrypted = async () => /Encryption +on/.test((await site.box(0).run("status")).text);
    await until(isEncrypted, site.waitMs, () => `encryption\n${site.history}`);
    await changeSecret(site, writes);
  });
  const logs = site.members
    .map(({ box, port }) => readFileSync(join(box.directory, `${port}/atoll.log`), "utf8"))
    .join("");
  const [won, planned] = [/election won/g, /Manual failover user request accepted/g].map(
    (line) => logs.match(line)?.length ?? 0,
  );
  if (won > planned) throw new Error(`an unplanned failover\n${site.history}`);
  console.log(
    `upgraded, encrypted, and with a new secret; all ${count} confirmed writes are there, and all ${won} failovers were planned`,
  );
}

const { values } = parseArgs({
  options: {
    faults: { type: "string", default: "200" },
    shards: { type: "string" },
    memory: { type: "string" },
    seed: { type: "string", default: String(soakSeed) },
    "node-timeout": { type: "string", default: "1000" },
    wait: { type: "string", default: "60" },
    calm: { type: "string", default: "12" },
    only: { type: "string" },
    share: { type: "string" },
    durable: { type: "boolean", default: false },
    shape: { type: "string", default: "three" },
    "without-mode": { type: "boolean", default: false },
    "no-verify": { type: "boolean", default: false },
    "keep-going": { type: "boolean", default: false },
    "upgrade-from": { type: "string" },
    "in-1970": { type: "boolean", default: false },
    uplink: { type: "boolean", default: false },
    verdicts: { type: "boolean", default: false },
    "and-back": { type: "boolean", default: false },
    help: { type: "boolean" },
  },
});
const number = (text: string): number => (/^\d+$/.test(text) ? Number(text) : fail(usage));
const shape: Shape = shapes[values.shape] ?? fail(usage);
const suitsShape = (name: string): boolean => !shape.without.includes(name);
const all = values.durable ? durableFaultNames : faultNames;
const known = all.filter(suitsShape);
const shared =
  values.share &&
  [...shareOf(faultNames, values.share), ...all.slice(faultNames.length)].filter(suitsShape);
const names = (shared || (values.only?.split(",") ?? known)) as FaultName[];
const seed = number(values.seed);
const shards = number(values.shards ?? (values.durable ? "1" : "3"));
if (values.help || ![1, 3].includes(shards) || names.some((name) => !known.includes(name)))
  fail(usage);
if (values["without-mode"] && !values.durable) fail(usage);
const canBeSmall =
  values.durable && shards === 1 && !values["without-mode"] && !values["upgrade-from"];
if (shape !== shapes.three && !canBeSmall) fail(usage);
if (values.uplink && (values.durable || values["upgrade-from"] === undefined)) fail(usage);
const isPlainUpgrade =
  values["upgrade-from"] && !values.durable && !values.uplink && !values["in-1970"];
if (values.verdicts && !isPlainUpgrade) fail(usage);
const hasVariant = values.uplink || values.verdicts || values["in-1970"];
if (values["and-back"] && (hasVariant || !values["upgrade-from"])) fail(usage);
const sizes = values.memory ?? [320, 320, 512].slice(0, shape.boxes).join();
const memory = sizes === "none" ? undefined : sizes.split(",").map(number);
if (memory !== undefined && (memory.length !== shape.boxes || memory.includes(0))) fail(usage);
if (values.memory !== undefined && values["upgrade-from"] !== undefined) fail(usage);
const missing = missingWeather();
if (missing !== undefined) fail(`cannot run: ${missing}`);

const site = {
  args: shards === 1 ? ["--shards", "1"] : [],
  // An upgrade is to end as it does for a user, with the switch to durable writes.
  isAsynchronous: !values.durable && values["upgrade-from"] === undefined,
  nodeTimeoutMs: number(values["node-timeout"]),
  waitMs: 1000 * number(values.wait),
};
if (values["upgrade-from"] !== undefined) {
  const old = { ...site, executable: resolve(values["upgrade-from"]) };
  if (values["and-back"]) {
    const args = values.durable ? ["--durable"] : site.args;
    await upgradeAndGoBack({ ...old, args }, await useExecutable());
  } else if (values.durable)
    await upgradeDurableSite(old, await useExecutable(), { seed, print: console.log });
  else await upgrade(old);
  process.exit(0);
}

// The current fault ends first, so that no mount and no frozen process remains.
const interruption = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => interruption.abort());
console.log(`seed ${seed}`);
const tornLogs = new TornLogs(new Prng(seed));
const breaches = await (values.durable ? soakDurableSite : soakSite)({
  seed,
  count: shared ? names.length : number(values.faults),
  site: { ...site, memory },
  names,
  shards,
  shape,
  hasMode: !values["without-mode"],
  verifies: !values["no-verify"],
  tornLogs,
  calmMs: 1000 * number(values.calm),
  keepsGoing: values["keep-going"],
  signal: interruption.signal,
  print: console.log,
}).catch((reason) => {
  // Another site would fare no better, so this also ends a run with --keep-going.
  console.log(`BREACH while a site was founded and filled: ${reason}`);
  return 1;
});
const { kept, lost } = tornLogs.sectors;
console.log(`power cuts kept ${kept} and lost ${lost} unsynced sectors in reserved space`);
process.exit(breaches > 0 || interruption.signal.aborted ? 1 : 0);
