/**
 * npm run simulate: random schedules (`random.ts`), each with its own seed.
 *
 *   --seeds N    so many (default 1000)
 *   --from N     start with this seed (default 1)
 *   --hours H    instead: as many as fit into this simulated time
 *   --seed N     only this one, and print what happened: for a cluster only if it fails
 *   --nodes N    with this number of nodes, 4 to 26 (default: 4 to 6)
 *   --one-shard  one primary whose replicas vote (`one-shard.ts`)
 *   --durable    the same in the durable mode (`durable/schedules.ts`)
 *   --modes      sites that become durable, grow, are reshaped, and are switched back (`modes/schedules.ts`)
 *   --small-durable, --operator-durable   the schedules of --small and --operator with durable sites
 *   --terms      only the core of that mode, with any node as the primary (`durable/terms.ts`)
 *   --recovery   a shard whose files are damaged and restored (`recovery/schedules.ts`)
 *   --sentinel   sentinels and their servers instead of a cluster (`sentinel/schedules.ts`)
 *   --site       boxes that found and keep a cluster by themselves (`site/schedules.ts`)
 *   --operator   an outage of a site, and an operator who runs `atoll recover` (`operator/schedules.ts`)
 *   --bad-files  a default site whose files are damaged, deleted or old (`operator/bad-files.ts`)
 *   --small      a site of one or two boxes that grows, or loses its first box (`small/schedules.ts`)
 *   --failover   how soon a site replaces a primary, and what that loses (`failover/schedules.ts`)
 *   --story S    with --site: only schedules of this kind (`site/stories.ts`)
 *
 *   --scale N    instead: the costs of a cluster of N nodes (`scale.ts`)
 *   --timeout S  with this node timeout in seconds (default 15)
 */

import { parseArgs } from "node:util";
import { runDurableSeed } from "./durable/schedules.ts";
import { runTermsSeed } from "./durable/terms.ts";
import { runFailoverSeed } from "./failover/schedules.ts";
import { runModesSeed } from "./modes/schedules.ts";
import { runBadFilesSeed } from "./operator/bad-files.ts";
import { durableLayouts, runOperatorSeed } from "./operator/schedules.ts";
import { runSeed, runShardSeed, type SeedResult } from "./random.ts";
import { CaseCounts } from "./recovery/case-counts.ts";
import { runRecoverySeed } from "./recovery/schedules.ts";
import { LargeCluster } from "./scale.ts";
import { runSentinelSeed } from "./sentinel/schedules.ts";
import { runSiteSeed } from "./site/schedules.ts";
import { runSmallSeed } from "./small/schedules.ts";

const progressEveryMs = 10_000;
const hourMs = 3_600_000;
const modeRuns = {
  durable: runDurableSeed,
  terms: runTermsSeed,
  recovery: runRecoverySeed,
  operator: runOperatorSeed,
  "operator-durable": (seed: number) =>
    runOperatorSeed(seed, { layout: durableLayouts[seed % durableLayouts.length] }),
  small: runSmallSeed,
  "small-durable": (seed: number) => runSmallSeed(seed, undefined, true),
  "bad-files": runBadFilesSeed,
  modes: runModesSeed,
  failover: runFailoverSeed,
};
const seedMax = 2 ** 32 - 1;

type Options = Partial<Record<(typeof names)[number], number>> & {
  sentinel?: boolean;
  oneShard?: boolean;
  mode?: keyof typeof modeRuns | undefined;
  site?: boolean;
  story?: string | undefined;
};
const names = ["seeds", "from", "hours", "seed", "nodes", "scale", "timeout"] as const;
const bounds: Readonly<Record<(typeof names)[number], readonly [number, number]>> = {
  seeds: [1, seedMax],
  from: [0, seedMax],
  hours: [0, 1_000_000],
  seed: [0, seedMax],
  nodes: [4, 26],
  scale: [6, 4000],
  timeout: [0.1, 60],
};

function readOptions(args: readonly string[]): Options {
  const text = { type: "string" } as const;
  const { values } = parseArgs({
    args: [...args],
    options: {
      ...Object.fromEntries(names.map((name) => [name, text])),
      sentinel: { type: "boolean" },
      "one-shard": { type: "boolean" },
      durable: { type: "boolean" },
      terms: { type: "boolean" },
      recovery: { type: "boolean" },
      operator: { type: "boolean" },
      "operator-durable": { type: "boolean" },
      small: { type: "boolean" },
      "small-durable": { type: "boolean" },
      modes: { type: "boolean" },
      "bad-files": { type: "boolean" },
      failover: { type: "boolean" },
      site: { type: "boolean" },
      story: text,
    },
  });
  const options: Options = {
    sentinel: values.sentinel === true,
    oneShard: values["one-shard"] === true,
    mode: Object.keys(modeRuns).find((mode) => values[mode]),
    site: values.site === true,
    story: values.story,
  };
  for (const name of names) {
    const value = values[name];
    if (value === undefined) continue;
    const [least, most] = bounds[name];
    const number = Number(value);
    if (!(number >= least && number <= most)) {
      throw new Error(`--${name} must be a number from ${least} to ${most}`);
    }
    options[name] = number;
  }
  return options;
}

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}

/** Runs one schedule after the other. Returns true if no rule was broken. */
async function runSeeds(options: Options): Promise<boolean> {
  const { seeds = 1000, from = 1, hours } = options;
  const startedMs = Date.now();
  let shownMs = startedMs;
  let simulatedMs = 0;
  let count = 0;
  let passed = 0;
  const cases = new CaseCounts();
  const show = (): void =>
    say(
      `${passed} of ${count} seeds passed: ${(simulatedMs / hourMs).toFixed(1)} h simulated in ` +
        `${((Date.now() - startedMs) / 1000).toFixed(0)} s`,
    );
  const isDone = (): boolean =>
    hours === undefined ? count === seeds : simulatedMs >= hours * hourMs;
  while (!isDone()) {
    const seed = from + count;
    const result = await run(seed, options);
    simulatedMs += result.simulatedMs;
    count++;
    if (result.cases !== undefined) cases.addSeed(result.cases);
    if (result.error === undefined) passed++;
    else {
      const [reason] = String(result.error).split("\n");
      say(`seed ${seed} failed: ${reason}\n  ${replay(seed, options)}`);
    }
    if (Date.now() - shownMs < progressEveryMs) continue;
    shownMs = Date.now();
    show();
  }
  show();
  if (options.mode === "recovery") say(cases.report());
  return passed === count && !cases.failsRun;
}

async function run(
  seed: number,
  { sentinel, oneShard, site, story, nodes, mode }: Options,
): Promise<SeedResult> {
  if (mode) return modeRuns[mode](seed);
  if (site) return runSiteSeed(seed, { story });
  if (oneShard) return runShardSeed(seed, nodes);
  return sentinel ? runSentinelSeed(seed) : runSeed(seed, nodes);
}

function replay(seed: number, { sentinel, oneShard, site, story, nodes, mode }: Options): string {
  if (mode) return `npm run simulate -- --${mode} --seed ${seed}`;
  if (site) return `npm run simulate -- --site --seed ${seed}${story ? ` --story ${story}` : ""}`;
  const kind = oneShard ? " --one-shard" : sentinel ? " --sentinel" : "";
  const size = nodes === undefined ? "" : ` --nodes ${nodes}`;
  return `npm run simulate --${kind} --seed ${seed}${size}`;
}

/** Runs one schedule, and prints everything that happened if it fails. */
async function runOne(seed: number, options: Options): Promise<boolean> {
  const { simulation, error } = await run(seed, options);
  if (error !== undefined || options.sentinel || options.mode === "operator")
    say(simulation.transcript());
  if (error !== undefined) say(String(error));
  say(`seed ${seed} ${error === undefined ? "passed" : "failed"}`);
  return error === undefined;
}

/** Measures a large cluster. The first node timeout is left out: until then pings are not as rare as later. */
function measureScale(size: number, timeoutSeconds: number): void {
  const timeoutMs = timeoutSeconds * 1000;
  const newCluster = (): LargeCluster => new LargeCluster(size - (size % 2), timeoutMs);
  let cluster = newCluster();
  const result = cluster.measure(timeoutMs, timeoutMs / 2);
  say(`${size} nodes, node timeout ${timeoutSeconds} s; for each node:`);
  say(`  sent                   ${(result.bytesPerSecond / 1e6).toFixed(3)} MB/s`);
  say(`  messages sent          ${result.messagesPerSecond.toFixed(0)} /s`);
  say(`  processor              ${(result.busyMsPerSecond / 10).toFixed(2)} % of a core`);
  for (const silently of [false, true]) {
    if (silently) {
      // The reports of the first failure would make the second one much slower to simulate.
      cluster = newCluster();
      cluster.run(timeoutMs);
    }
    const times = cluster.measureFailure(silently);
    const what = silently ? "the loss of its machine" : "the end of a primary";
    say(`from ${what} until all nodes know:`);
    say(`  its failure            ${(times.failedMs / 1000).toFixed(1)} s`);
    say(`  the new primary        ${(times.replacedMs / 1000).toFixed(1)} s`);
  }
}

async function main(): Promise<void> {
  const options = readOptions(process.argv.slice(2));
  const { seed, scale } = options;
  if (scale !== undefined) measureScale(scale, options.timeout ?? 15);
  else if (!(await (seed === undefined ? runSeeds(options) : runOne(seed, options)))) {
    process.exitCode = 1;
  }
}

await main();
