/** The table of `npm run check-release`. Each part is one run of a script that can also be started by hand. */
import { basename } from "node:path";
import { filesOf, INSTALL_FILES, TEST_FILES } from "../runner/selection.ts";

export interface Part {
  /** The group and the part, as in `soak/json`. */
  readonly name: string;
  /** The arguments of Bun. */
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** A line of the output that fails the part, although its exit code is 0. */
  readonly failsOn?: RegExp;
  /** Parts with the same queue never run at once. */
  readonly queue?: string;
}

/** Among the arguments, this stands for the executable of the previous release. */
export const PREVIOUS = "PREVIOUS";
/** A benchmark marks each row that misses its goal. */
export const MISSED_GOAL = / MISSED\b/;
/** A line in the summary of `bun test`. */
export const SKIPPED_TESTS = /^ *[1-9]\d* (?:skip|todo)$/;

/** All runs of `npm test` have the same ports. The tests of the packages and the guests both build the release. */
const TESTS_QUEUE = "tests or guests";
const BAD_DAYS_RUNS = 2;
/** Each kind of fault comes once before any comes again, so a run of this length has them all. */
const FAULTS_PER_RUN = 36;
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

/** A test file belongs to the first part that matches it, or else to `tests/other`. */
const testFolders = {
  "simulator/site": /^test\/simulator\/site\//,
  "simulator/operator": /^test\/simulator\/operator\//,
  "simulator/small": /^test\/simulator\/small\//,
  "simulator/other": /^test\/simulator\//,
  "tests/engine": /^test\/(?:assembly|compat)\//,
  "tests/sites-a-e": /^test\/servers\/site\/[a-e]/,
  "tests/sites-f-z": /^test\/servers\/site\//,
  "tests/servers": /^test\/servers\//,
  "tests/src": /^test\/src\//,
};

/** Further seeds, after those that the simulator's tests have at the size of the soak. */
const simulations = {
  "cluster-seeds": "--from 2001 --seeds 3000",
  "one-shard-seeds": "--one-shard --seeds 1000",
  "durable-seeds": "--durable --from 101 --seeds 1900",
  "terms-seeds": "--terms --from 2001 --seeds 8000",
  "recovery-seeds": "--recovery --from 115 --seeds 900",
  "sentinel-seeds": "--sentinel --from 1001 --seeds 4000",
  "failover-seeds": "--failover --from 51 --seeds 450",
  "site-seeds": "--site --from 151 --seeds 1850",
};

/** The measurements of docs/reference/performance.md, with the options that it names. */
const benchmarks = {
  start: "start,files",
  "light-servers": `light --only ^(?!site|three|plain|durable) --release ${PREVIOUS}`,
  "light-sites": `light --only ^(site|three|plain|durable) --release ${PREVIOUS}`,
  cost: `cost --rounds 2 --release ${PREVIOUS}`,
  items: "items --keys 1000000",
  pauses: "stops,migration --keys 500000",
  outage: "outage --rounds 5",
  founding: "site --only ^founding$ --rounds 50",
  site: "site --only fourth|return|idle",
  wear: "wear",
  durable: `durable --rounds 7 --release ${PREVIOUS}`,
  sentinel: "sentinel --rounds 15",
  backup: "backup --rounds 1",
  json: `json --rounds 9 --release ${PREVIOUS}`,
  series: `series --release ${PREVIOUS}`,
  uplink: "uplink --only ^(?!idle)",
  "uplink-idle": "uplink --only ^idle",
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
    ...testParts(),
    // The seeds are fixed, so that a part meets the same faults when it is repeated after a fix.
    ...upTo(BAD_DAYS_RUNS).flatMap((seed) =>
      Object.entries(SITE_MODES).map(([mode, flags]) =>
        part(
          `bad-days/${mode}-${seed}`,
          `${badDays} ${flags} --faults ${FAULTS_PER_RUN} --seed ${seed}`,
        ),
      ),
    ),
    ...filesOf("test/**/*.soak.ts").map((file) =>
      testsInOneProcess(`soak/${basename(file, ".soak.ts")}`, [file]),
    ),
    { ...part("guests", "test/guests/guests.ts"), queue: TESTS_QUEUE },
    // Its goal is that sites work and the kernel kills no process. That is no matter of noise, and needs real limits.
    { ...part("bench/capacity", `${bench} capacity`), failsOn: / MISSED\b|FAILED:|\(no cgroup\)/ },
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

function testParts(): Part[] {
  const other = "tests/other";
  const filesByPart = Map.groupBy(
    [...filesOf(TEST_FILES), ...filesOf(INSTALL_FILES)],
    (file) => Object.entries(testFolders).find(([, pattern]) => pattern.test(file))?.[0] ?? other,
  );
  return [...Object.keys(testFolders), other].map((name) => {
    const files = filesByPart.get(name);
    if (files === undefined) throw new Error(`no test file belongs to the part ${name}`);
    // A simulation needs one core and no ports, so it can run beside any other part.
    if (name.startsWith("simulator/")) return testsInOneProcess(name, files);
    const args = ["build/test.ts", "--install", "--no-skips", ...files];
    return { name, args, env: AS_SOAK, queue: TESTS_QUEUE };
  });
}

function testsInOneProcess(name: string, files: readonly string[]): Part {
  return {
    name,
    args: ["test", "--timeout=7200000", ...files.map((file) => `./${file}`)],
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
