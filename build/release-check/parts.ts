/**
 * The table of `npm run check-release`. Each part is one run of a script that can also be started by hand. The sizes
 * are chosen so that every kind of fault occurs, and the whole check takes well under three hours on two cores.
 */
import { basename } from "node:path";
import { executablePath } from "../executable.ts";
import { filesOf } from "../runner/selection.ts";
import type { Need } from "./schedule.ts";

export interface Part {
  /** The group and the part, as in `soak/json`. */
  readonly name: string;
  readonly needs: Need;
  /** About how long it takes on two cores. Its place in the order and its time limit follow from this. */
  readonly minutes: number;
  /** The arguments of Bun. */
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** A line of the output that fails the part, although its exit code is 0. */
  readonly failsOn?: RegExp;
}

/** Among the arguments, these stand for the executables of this commit and of the two releases before it. */
export const CURRENT = "CURRENT";
export const PREVIOUS = "PREVIOUS";
export const OLDER = "OLDER";
/** A benchmark marks each row that misses its goal. */
export const MISSED_GOAL = / MISSED\b/;
/** A line in the summary of `bun test`. */
export const SKIPPED_TESTS = /^ *[1-9]\d* (?:skip|todo)$/;

type Row = readonly [needs: Need, minutes: number, words: string];
type Rows = Readonly<Record<string, Row>>;

const BENCH = "test/bench/main.ts";
const BAD_DAYS = "test/soak/bad-days.ts";
const UPGRADE = `${BAD_DAYS} --upgrade-from ${PREVIOUS}`;

const upgrades: Rows = {
  "back-one-shard": ["core", 1, `${UPGRADE} --and-back --shards 1`],
  "back-three-shards": ["core", 1, `${UPGRADE} --and-back --shards 3`],
  "back-durable": ["core", 1, `${UPGRADE} --and-back --durable`],
  verdicts: ["core", 1, `${UPGRADE} --verdicts`],
  uplink: ["core", 1, `${UPGRADE} --uplink`],
  "wrong-clock": ["core", 1, `${UPGRADE} --in-1970`],
  "power-cuts": ["core", 1, `${UPGRADE} --durable`],
  "mixed-uplinks": ["core", 1, `test/soak/mixed-uplinks.ts ${PREVIOUS} ${CURRENT}`],
  refused: ["little", 2, `test/soak/older-release.ts refused ${OLDER}`],
  older: ["little", 1, `test/soak/older-release.ts upgrade ${OLDER} ${PREVIOUS}`],
};

/** A durable site of one shard meets each kind of fault, and the others half of them. The seed is fixed. */
const badDays: Rows = {
  "one-shard": ["core", 4, "--shards 1 --share 1/2 --seed 1"],
  "three-shards": ["core", 5, "--shards 3 --share 2/2 --seed 1"],
  durable: ["core", 11, "--durable --share 1/1 --seed 1"],
  "durable-shards": ["core", 8, "--durable --shards 3 --share 1/2 --seed 1"],
};

/** Further seeds, after those of the simulator's tests. With 500 seeds, `--recovery` must also reach all its cases. */
const simulations: Rows = {
  cluster: ["core", 0.3, "--from 2001 --seeds 1000"],
  "one-shard": ["core", 0.3, "--one-shard --seeds 250"],
  durable: ["core", 0.3, "--durable --from 101 --seeds 500"],
  terms: ["core", 0.3, "--terms --from 2001 --seeds 8000"],
  recovery: ["core", 0.6, "--recovery --from 115 --seeds 900"],
  sentinel: ["core", 0.3, "--sentinel --from 1001 --seeds 800"],
  failover: ["core", 0.3, "--failover --from 51 --seeds 100"],
  site: ["core", 0.6, "--site --from 151 --seeds 300"],
  operator: ["core", 0.5, "--operator --from 101 --seeds 40"],
  small: ["core", 0.5, "--small --from 101 --seeds 40"],
  modes: ["core", 1, "--modes --from 101 --seeds 60"],
  "bad-files": ["core", 1, "--bad-files --from 101 --seeds 30"],
};

/** The words are the variables that shorten the file, as its first comment describes them. */
const soaks: Rows = {
  accidents: ["core", 2, "SOAK_CLUSTERS=2 SOAK_ROUNDS=13"],
  "aof-crash": ["core", 1, "SOAK_ROUNDS=20"],
  "aof-damage": ["core", 0.3, "SOAK_ROUNDS=10000"],
  applications: ["core", 1, ""],
  bloom: ["core", 0.3, "SOAK_MINUTES=0.25"],
  "durable-sidekiq": ["core", 1, ""],
  crowd: ["core", 2.5, ""],
  forwarding: ["core", 2, "SOAK_ROUNDS=6"],
  hostile: ["core", 1, "ATOLL_SEEDS=2"],
  "hostile-scripts": ["core", 0.5, ""],
  json: ["core", 0.3, "SOAK_MINUTES=0.25"],
  "later-servers": ["core", 0.6, "SOAK_COMMANDS=20000"],
  "link-cuts": ["core", 0.5, "SOAK_CUTS=100"],
  "needless-elections": ["core", 2, "SOAK_MINUTES=1.5 SOAK_BUSY=1"],
  partitions: ["little", 1, "SOAK_SCHEDULES=1 SOAK_ROUNDS=6"],
  "power-loss": ["core", 0.3, "SOAK_ROUNDS=250"],
  "primary-kills": ["core", 2, "SOAK_ROUNDS=12"],
  "rdb-damage": ["core", 0.3, "ATOLL_SEEDS=10"],
  replicas: ["core", 0.3, "SOAK_COMMANDS=250000"],
  reshape: ["core", 10, ""],
  reshard: ["core", 2, ""],
  "save-under-load": ["core", 0.6, ""],
  sentinel: ["little", 1, "SOAK_ROUNDS=2"],
  series: ["core", 0.3, "SOAK_MINUTES=0.25"],
  "series-old-files": ["core", 0.3, "SOAK_MINUTES=0.25"],
  simulator: ["core", 0.5, "ATOLL_SEEDS=20"],
  site: ["core", 4, "SOAK_SITES=1 SOAK_ROUNDS=12"],
  "two-data-sets": ["core", 1, ""],
  uplink: ["core", 0.5, "SOAK_ROUNDS=50"],
  witness: ["little", 1, "SOAK_ROUNDS=10"],
};

/** Test files with kinds of faults that are too costly for CI, and run only at the size of the soak. */
const soakVariants: Rows = {
  "stale-copies": ["core", 2, "test/servers/site/stale-copies.slow.test.ts"],
  changes: ["core", 3, "test/servers/site/changes.slow.test.ts"],
  restarts: ["core", 8, "test/servers/site/restarts.slow.test.ts"],
  lagging: ["core", 2, "test/servers/site/lagging.slow.test.ts"],
  recover: ["core", 6, "test/servers/site/recover.slow.test.ts"],
  failures: ["core", 3, "test/servers/site/failures.slow.test.ts"],
  "box-memory": ["core", 1, "test/support/site/box-memory.slow.test.ts"],
  "stored-sites": ["core", 4, "test/servers/formats/boxes.slow.test.ts"],
  "durable-mishaps": ["core", 3, "test/src/node/durable/durable.mishaps.slow.test.ts"],
  box: ["core", 2, "test/src/box/box.slow.test.ts"],
  "large-values": ["core", 2, "test/src/backup/large/large.slow.test.ts"],
};

/** The benchmarks of docs/reference/performance.md, at smaller sizes. Bytes can be counted on a busy machine. */
const benchmarks: Rows = {
  "site-memory": ["little", 16, "site-memory --minutes 15"],
  "uplink-idle": ["little", 13, "uplink --only ^idle:.plain"],
  "uplink-idle-outbox": ["little", 13, "uplink --only ^idle:.both"],
  "uplink-idle-receipts": ["little", 19, "uplink --only ^idle:.receipts"],
  uplink: ["little", 11, "uplink --quick --only ^(?!idle)"],
  wear: ["little", 10, "wear --quick --only ^(?!latency)"],
  items: ["core", 2, "items --keys 500000"],
  "light-servers": ["machine", 5, "light --rounds 1 --only ^(?!site|three|plain|durable)"],
  "light-sites": ["quiet", 4, "light --rounds 1 --only ^(site|three)"],
  "light-durable": ["machine", 4, "light --rounds 1 --only ^(plain|durable)"],
  crashes: ["quiet", 4, "outage --rounds 1 --only ^crash"],
  "power-cuts": ["quiet", 4, "outage --rounds 1 --only ^power"],
  sentinel: ["quiet", 3, "sentinel --quick --rounds 2"],
  site: ["quiet", 4, "site --quick --rounds 2 --only ^founding$|fourth|return|idle"],
  start: ["machine", 2, "start,files --rounds 2"],
  cost: ["machine", 9, "cost --rounds 1"],
  pauses: ["machine", 1, "stops,migration --rounds 2 --keys 50000"],
  durable: ["machine", 2, "durable --quick --rounds 2"],
  backup: ["machine", 0.5, "backup --quick --rounds 1"],
  json: ["machine", 1, "json --rounds 2"],
  series: ["machine", 2, "series --quick --rounds 2"],
  dashboard: ["machine", 2, "dashboard --quick --rounds 1"],
};

/**
 * Returns the parts in the order in which they begin. The tests are first, because they build everything, and find most
 * faults. Parts that run side by side begin with the longest, so that they end together.
 */
export function releaseParts(): Part[] {
  const bench = `${BENCH} --release ${PREVIOUS} --tests `;
  const others = [
    part("guests", ["core", 60, "test/guests/guests.ts"]),
    ...group("upgrade", "", upgrades),
    // Beside other parts, the rewrite and the copy of a full shard can each take most of a minute.
    ...group("bad-days", `${BAD_DAYS} --wait 240 `, badDays),
    ...filesOf("test/**/*.soak.ts").map(soak),
    ...group("soak-variants", "test --timeout=7200000 ./", soakVariants).map(atSoakSize),
    ...group("simulator", "test/simulator/main.ts ", simulations),
    ...group("bench", bench, benchmarks),
    // These two only print their figures.
    part("bench/sync-latency", [
      "machine",
      0.3,
      `${BENCH} --tests wear --rounds 1 --only ^latency`,
    ]),
    part("bench/job-queues", ["core", 1, "test/bench/job-queues.ts --jobs 1000"]),
    // Its goal is that sites work and the kernel kills no process. That is no matter of noise, and needs real limits.
    {
      ...part("bench/capacity", ["core", 4, `${bench}capacity --box-memory 512`]),
      failsOn: / MISSED\b|FAILED:|\(no cgroup\)/,
    },
  ];
  const stages: Readonly<Record<Need, number>> = { little: 1, core: 1, quiet: 2, machine: 3 };
  others.sort(
    (left, right) => stages[left.needs] - stages[right.needs] || right.minutes - left.minutes,
  );
  const tests = part("tests", ["machine", 28, "build/test.ts --install --no-skips"]);
  // As in CI, they use the executable in its usual place.
  return [{ ...tests, env: { ATOLL_FULL: "1", ATOLL_BINARY: executablePath() } }, ...others];
}

/** A part that takes longer is stuck. There is room for a slow machine, or for a benchmark that measures twice more. */
export function minutesMaxOf({ minutes }: Part): number {
  return 5 * minutes + 5;
}

/** Returns the named parts and groups, or all without a name. Throws an error if a name is unknown. */
export function partsNamed(names: readonly string[], parts: readonly Part[]): readonly Part[] {
  const isNamed = (each: Part, name: string): boolean =>
    each.name === name || each.name.startsWith(`${name}/`);
  const unknown = names.find((name) => !parts.some((each) => isNamed(each, name)));
  if (unknown !== undefined)
    throw new Error(`no part or group is named "${unknown}"; --status lists them`);
  return parts.filter((each) => names.length === 0 || names.some((name) => isNamed(each, name)));
}

function soak(file: string): Part {
  const name = basename(file, ".soak.ts");
  const row = soaks[name];
  if (row === undefined) throw new Error(`${file} needs a row in build/release-check/parts.ts`);
  const [needs, minutes, words] = row;
  const variables = words.match(/\S+/g)?.map((word) => word.split("=")) ?? [];
  const whole = part(`soak/${name}`, [needs, minutes, `test --timeout=7200000 ./${file}`]);
  return atSoakSize({ ...whole, env: Object.fromEntries(variables) });
}

function atSoakSize(part: Part): Part {
  return { ...part, env: { ATOLL_SOAK: "1", ...part.env }, failsOn: SKIPPED_TESTS };
}

function group(name: string, start: string, rows: Rows): Part[] {
  return Object.entries(rows).map(([row, [needs, minutes, words]]) =>
    part(`${name}/${row}`, [needs, minutes, start + words]),
  );
}

function part(name: string, [needs, minutes, line]: Row): Part {
  return { name, needs, minutes, args: line.split(" ") };
}
