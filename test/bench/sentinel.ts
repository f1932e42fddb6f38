/** Sentinels of Atoll beside those of Redis, with default periods: the time of a failover, processor time and memory. */

import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Prng } from "../../src/base/prng.ts";
import { elapse, randomMoment } from "../support/run/time.ts";
import { SETTLE_MS, TestGroup } from "../support/sentinel/processes.ts";
import { until } from "../support/servers/server.ts";
import { besideRelease } from "./beside-release.ts";
import { FLOORS } from "./comparison.ts";
import { type Programs, progress, type Side, say } from "./pair.ts";
import { median, table, times, verdict } from "./report.ts";
import { BenchServer } from "./server.ts";

const DOWN_AFTER_MS = 2000;
const FAILOVER_MS_MAX = DOWN_AFTER_MS + 1000;
const PRIMARIES = 100;
const CPU_RATIO_MAX = 2;
const OWN_MEGABYTES_MAX = 15;
/** Three periods of INFO. As much time passes before, in which the sentinels find each other. */
const WATCH_MS = 30_000;

/** Returns the times from the kill of a primary until all three sentinels name its successor. */
function failoverTimes(side: Side, rounds: number): Promise<number[]> {
  const kinds = [side, side, side];
  const options = { downAfterMs: DOWN_AFTER_MS, hasDefaultPeriods: true };
  const random = new Prng(Date.now());
  return TestGroup.run({ servers: kinds, sentinels: kinds, ...options }, async (group) => {
    const found: number[] = [];
    while (found.length < rounds) {
      const old = await group.untilSettled();
      // The kill must not always follow a ping or a hello.
      await randomMoment(random, 2000);
      const startedMs = performance.now();
      await old.kill();
      await until(async () => {
        const named = await Promise.all(group.sentinels.map((each) => each.primaryAddress()));
        return new Set(named).size === 1 && named[0] !== old.address;
      }, SETTLE_MS);
      const tookMs = performance.now() - startedMs;
      const named = await group.sentinels[0]?.primaryAddress();
      const next = await group.untilSettled([old]);
      if (named !== next.address) throw new Error(`${side} has named ${named}, not ${next}`);
      found.push(tookMs);
      await old.start();
    }
    return found;
  });
}

interface Cost {
  readonly corePercent: number;
  readonly ownMegabytes: number;
}

/** Returns the median cost of three sentinels that all monitor these primaries. */
async function costOf(
  side: Side,
  programs: Programs,
  primaries: readonly BenchServer[],
  watchMs: number,
): Promise<Cost> {
  progress(`sentinel: ${side} monitors ${primaries.length}`);
  const lines = primaries.map(({ port }) => `sentinel monitor g${port} 127.0.0.1 ${port} 2\n`);
  const sentinels: BenchServer[] = [];
  try {
    while (sentinels.length < 3) {
      const directory = mkdtempSync(join(tmpdir(), "atoll-bench-"));
      const file = join(directory, "sentinel.conf");
      writeFileSync(file, lines.join(""));
      const command = [...programs[side], file, "--sentinel"];
      sentinels.push(
        await BenchServer.start({ name: side, command, mode: "standalone", directory }),
      );
    }
    await elapse(watchMs);
    const before = sentinels.map(({ cpuMs }) => cpuMs);
    await elapse(watchMs);
    const usedMs = median(sentinels.map(({ cpuMs }, index) => cpuMs - (before[index] ?? 0)));
    const ownBytes = median(sentinels.map((sentinel) => sentinel.ownBytes));
    for (const sentinel of sentinels) await checkWatching(sentinel, primaries.length);
    return { corePercent: (100 * usedMs) / watchMs, ownMegabytes: ownBytes / 2 ** 20 };
  } finally {
    for (const sentinel of sentinels) await sentinel.stop();
  }
}

/** A sentinel that does not do its work would be cheap. */
async function checkWatching(sentinel: BenchServer, count: number): Promise<void> {
  const client = await sentinel.connect();
  const info = await client.text("INFO", "sentinel");
  client.close();
  const found = info.match(/status=ok,.*,sentinels=3/g)?.length ?? 0;
  if (found !== count)
    throw new Error(`${sentinel.name}: ${found} of ${count} groups are complete`);
}

async function costs(programs: Programs, count: number, watchMs: number): Promise<Cost[]> {
  const primaries: BenchServer[] = [];
  try {
    const options = { name: "primary", command: programs.redis, mode: "standalone" } as const;
    while (primaries.length < count) primaries.push(await BenchServer.start(options));
    const redis = await costOf("redis", programs, primaries, watchMs);
    const [atoll] = await besideRelease(programs, 1, async (each, note) => {
      const cost = await costOf("atoll", each, primaries, watchMs);
      note(`a sentinel of ${count}: % of a core`, cost.corePercent, FLOORS.percentOfCore);
      note(`a sentinel of ${count}: own MB`, cost.ownMegabytes, FLOORS.megabytes);
      return cost;
    });
    return [redis, atoll];
  } finally {
    await Promise.all(primaries.map((primary) => primary.stop()));
  }
}

/** `values` are those of Redis and of Atoll. */
function row(
  name: string,
  values: readonly number[],
  digits: number,
  bar: (redis: number, atoll: number) => string = () => "",
): string[] {
  const [redis = Number.NaN, atoll = Number.NaN] = values;
  return [
    name,
    redis.toFixed(digits),
    atoll.toFixed(digits),
    times(atoll / redis),
    bar(redis, atoll),
  ];
}

export async function measureSentinel(
  plan: { readonly rounds: number; readonly scale: number },
  programs: Programs,
): Promise<void> {
  progress("sentinel: failovers");
  // Both groups mostly wait.
  const failovers = await Promise.all([
    failoverTimes("redis", plan.rounds),
    besideRelease(programs, 1, async (_, note) => {
      const found = await failoverTimes("atoll", plan.rounds);
      for (const ms of found) note("sentinels: failover in ms", ms, FLOORS.waitMs);
      return found;
    }).then(([found]) => found),
  ]);
  const idle = await costs(programs, 1, WATCH_MS * plan.scale);
  const busy = await costs(programs, PRIMARIES, WATCH_MS * plan.scale);
  progress("");
  const share = ({ corePercent }: Cost): number => corePercent;
  const own = ({ ownMegabytes }: Cost): number => ownMegabytes;
  const rows = [
    ["", "redis", "atoll", "ratio", "bar"],
    row("kill to new address at all, median ms", failovers.map(median), 0, (redis, atoll) =>
      verdict(atoll <= FAILOVER_MS_MAX && atoll < redis, `<= ${FAILOVER_MS_MAX}, < redis`),
    ),
    row(
      "the longest, ms",
      failovers.map((each) => Math.max(...each)),
      0,
    ),
    row("1 primary, % of a core", idle.map(share), 2),
    row("1 primary, own memory, MB", idle.map(own), 1, (_, atoll) =>
      verdict(atoll <= OWN_MEGABYTES_MAX, `<= ${OWN_MEGABYTES_MAX}`),
    ),
    row(`${PRIMARIES} primaries, % of a core`, busy.map(share), 2, (redis, atoll) =>
      verdict(atoll <= CPU_RATIO_MAX * redis, `<= ${CPU_RATIO_MAX}x`),
    ),
    row(`${PRIMARIES} primaries, own memory, MB`, busy.map(own), 1),
  ];
  say(`\nOne of three sentinels; ${plan.rounds} failovers with down-after ${DOWN_AFTER_MS} ms\n`);
  say(table(rows));
}
