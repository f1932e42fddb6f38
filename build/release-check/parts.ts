/** The table of `npm run check-release`. Each part is one run of a script that can also be started by hand. */
import { basename } from "node:path";
import { filesOf } from "../runner/selection.ts";

export interface Part {
  /** The group and the part, as in `soak/json`. */
  readonly name: string;
  /** The arguments of Bun. */
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** A line of the output that fails the part, although its exit code is 0. */
  readonly failsOn?: RegExp;
}

/** Among the arguments, this stands for the executable of the previous release. */
export const PREVIOUS = "PREVIOUS";
/** A benchmark marks each row that misses its goal. */
export const MISSED_GOAL = / MISSED\b/;
/** A line in the summary of `bun test`. */
export const SKIPPED_TESTS = /^ *[1-9]\d* (?:skip|todo)$/;

const TEST_SHARDS = 8;
const BAD_DAYS_RUNS = 3;
/** Each kind of fault comes once before any comes again, so a run of this length has them all. */
const FAULTS_PER_RUN = 35;
const AS_SOAK = { ATOLL_SOAK: "1" };
const SITE_MODES = {
  "one-shard": "--shards 1",
  "three-shards": "--shards 3",
  durable: "--durable",
};

const upgrades = {
  ...Object.fromEntries(
    Object.entries(SITE_MODES).map(([mode, flags]) => [`back-${mode}`, `--and-back ${flags}`]),
  ),
  verdicts: "--verdicts",
  uplink: "--uplink",
  "wrong-clock": "--in-1970",
  "power-cuts": "--durable",
};

const simulations = {
  cluster: "--seeds 5000",
  "one-shard": "--one-shard --seeds 1000",
  durable: "--durable --seeds 2000",
  terms: "--terms --seeds 10000",
  recovery: "--recovery --seeds 1000",
  sentinel: "--sentinel --seeds 5000",
  operator: "--operator --seeds 500",
  small: "--small --seeds 500",
  failover: "--failover --seeds 500",
  site: "--site --seeds 2000",
  // A seed never chooses one of these stories by itself.
  resting: "--site --story resting --seeds 200",
  full: "--site --story full --seeds 200",
  reshape: "--site --story reshape --seeds 200",
  texts: "--site --story texts --seeds 200",
};

/** The measurements of docs/reference/performance.md, with the options that it names. */
const benchmarks = {
  start: "start,files",
  "light-servers": `light --only ^(?!site|three|plain|durable) --release ${PREVIOUS}`,
  "light-sites": `light --only ^(site|three|plain|durable) --release ${PREVIOUS}`,
  cost: `cost --rounds 2 --release ${PREVIOUS}`,
  items: "items --keys 1000000",
  pauses: "stops,migration",
  outage: "outage --rounds 5",
  founding: "site --only ^founding$ --rounds 50",
  "founding-kill": "site --only ^founding, --rounds 50",
  site: "site --only fourth|return|idle",
  wear: "wear",
  durable: `durable --rounds 7 --release ${PREVIOUS}`,
  sentinel: "sentinel --rounds 15",
  backup: "backup --rounds 1",
  json: `json --rounds 9 --release ${PREVIOUS}`,
  series: `series --release ${PREVIOUS}`,
  uplink: "uplink",
  dashboard: "dashboard",
  "site-memory": `site-memory --release ${PREVIOUS}`,
};

/** Returns the parts in the order in which they run. The benchmarks are last, because any fix outdates them. */
export function releaseParts(): Part[] {
  const badDays = "test/soak/bad-days.ts";
  const bench = "test/bench/main.ts --tests";
  return [
    ...group("upgrade", `${badDays} --upgrade-from ${PREVIOUS}`, upgrades),
    part("upgrade/mixed-uplinks", `test/soak/mixed-uplinks.ts ${PREVIOUS} build/out/atoll`),
    ...group("simulator", "test/simulator/main.ts", simulations),
    // The seeds are fixed, so that a part meets the same faults when it is repeated after a fix.
    ...upTo(BAD_DAYS_RUNS).flatMap((seed) =>
      Object.entries(SITE_MODES).map(([mode, flags]) =>
        part(
          `bad-days/${mode}-${seed}`,
          `${badDays} ${flags} --faults ${FAULTS_PER_RUN} --seed ${seed}`,
        ),
      ),
    ),
    ...upTo(TEST_SHARDS).map(testShard),
    ...filesOf("test/**/*.soak.ts").map(soak),
    ...group("guests", "test/guests/guests.ts", {
      x64: "docker small",
      arm64: "arm64-4k arm64-16k",
    }),
    // Its goal is that the kernel kills no process, which is no matter of noise.
    { ...part("bench/capacity", `${bench} capacity`), failsOn: MISSED_GOAL },
    part("bench/job-queues", "test/bench/job-queues.ts"),
    ...group("bench", bench, benchmarks),
  ];
}

/** Returns the named parts and groups, or all without a name. Throws an error if a name is unknown. */
export function partsNamed(names: readonly string[], parts: readonly Part[]): readonly Part[] {
  if (names.length === 0) return parts;
  const found = names.flatMap((name) => {
    const matches = parts.filter((each) => each.name === name || each.name.startsWith(`${name}/`));
    if (matches.length === 0)
      throw new Error(`no part or group is named "${name}"; --status lists them`);
    return matches;
  });
  return [...new Set(found)];
}

function testShard(shard: number): Part {
  const line = `build/test.ts --install --no-skips --shard=${shard}/${TEST_SHARDS}`;
  return { ...part(`tests/${shard}`, line), env: AS_SOAK };
}

function soak(file: string): Part {
  return {
    ...part(`soak/${basename(file, ".soak.ts")}`, `test --timeout=7200000 ./${file}`),
    env: AS_SOAK,
    failsOn: SKIPPED_TESTS,
  };
}

function group(name: string, start: string, rows: Readonly<Record<string, string>>): Part[] {
  return Object.entries(rows).map(([row, rest]) => part(`${name}/${row}`, `${start} ${rest}`));
}

function part(name: string, line: string): Part {
  return { name, args: line.split(" ") };
}

function upTo(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index + 1);
}
