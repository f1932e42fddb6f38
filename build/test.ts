/**
 * `npm test`: runs everything that must pass before a change is merged: types, lint, the builds, then the tests, pool
 * by pool. It ends with the costs of the files. The last line is `N passed, N failed`, with `, N skipped` if there are
 * any; each of the four checks counts as one. The exit code is 1 when anything failed.
 */
import { availableParallelism } from "node:os";
import { relative } from "node:path";
import { isFull, isSoak } from "../test/support/run/effort.ts";
import { measureSlowness } from "../test/support/run/machine-speed.ts";
import { BUDGET_MINUTES, costliestLines, totalLines } from "./runner/budget.ts";
import { runBatch } from "./runner/bun-test.ts";
import { canCreateCgroups } from "./runner/cgroup.ts";
import { buildForTests, checkSources } from "./runner/checks.ts";
import { type Costs, costsPath, readCosts, writeCosts } from "./runner/costs.ts";
import { parseOptions, type TestOptions, USAGE } from "./runner/options.ts";
import { poolOf, poolsFor } from "./runner/pools.ts";
import { type Results, runToEnd, say } from "./runner/results.ts";
import {
  canFollowImports,
  changedFiles,
  filesMatching,
  filesOf,
  INSTALL_FILES,
  isSlow,
  TEST_FILES,
} from "./runner/selection.ts";
import { root } from "./tools.ts";

function selectFiles({ patterns, checks, install }: TestOptions): string[] {
  const installs = install ? filesOf(INSTALL_FILES) : [];
  if (checks) return installs;
  const tests = filesOf(TEST_FILES);
  if (patterns.length > 0) return filesMatching(patterns, [...tests, ...installs]);
  return [...tests.filter((file) => isFull || !isSlow(file)), ...installs];
}

async function runAll(options: TestOptions, results: Results): Promise<void> {
  if (options.record && isSoak) throw new Error("--record has no table for the sizes of the soak");
  if (options.record && !canCreateCgroups())
    throw new Error(
      "--record must create cgroups of version 2 to count all processes: run it as root",
    );
  const filesByPool = Map.groupBy(selectFiles(options), poolOf);
  const changed = options.changed === undefined ? undefined : await changedFiles(options.changed);
  const costs = readCosts(costsPath(isFull));
  const slowness = await measureSlowness();
  say(`ATOLL_SLOWNESS=${slowness}: the factor of node timeouts and waits on this machine`);
  const isFullBuild = isFull || options.checks === true;
  const [isBuilt] = await Promise.all([buildForTests(isFullBuild, results), checkSources(results)]);
  // After a failed build, the tests would run an old executable.
  if (!isBuilt) return;

  for (const pool of poolsFor(availableParallelism())) {
    const files = filesByPool.get(pool.name);
    if (files === undefined) continue;
    const flags = options.shard === undefined ? [] : [`--shard=${options.shard}`];
    if (changed !== undefined && canFollowImports(pool.name, changed))
      flags.push(`--changed=${options.changed}`);
    say(`the pool "${pool.name}" starts, with up to ${pool.processes} files at a time`);
    await runBatch({ ...pool, files, costs, slowness, flags }, results);
  }
  if (options["no-skips"]) {
    for (const name of results.skipped.splice(0)) results.fail(`--no-skips: ${name}`);
  }
  if (results.measurements.length > 0) reportCosts(options, costs, results);
  else if (!options.checks && results.failed === 0)
    say("no test has run, because the options select no file");
  if (!isFull && !options.checks && options.patterns.length === 0)
    say(
      `only with ATOLL_FULL=1: ${filesOf(TEST_FILES).filter(isSlow).length} files *.slow.test.ts`,
    );
}

function reportCosts(options: TestOptions, costs: Costs, results: Results): void {
  const { measurements } = results;
  const isPart = options.patterns.length > 0 || options.checks || options.changed || options.shard;
  const budget = isPart || isSoak ? undefined : BUDGET_MINUTES[isFull ? "full" : "quick"];
  costliestLines(measurements).forEach(say);
  totalLines(measurements, process.uptime() / 60, budget).forEach(say);
  if (options.record) record(costs, results);
}

/**
 * Leaves out files with a failed or skipped test, because these have not done their usual work. The quick table has no
 * slow files.
 */
function record(costs: Costs, { measurements, failures, skipped }: Results): void {
  const notPassed = [...failures, ...skipped].join("\n");
  const passed = measurements
    .filter(({ path }) => (isFull || !isSlow(path)) && !notPassed.includes(`${path}: `))
    .map((measurement) => [measurement.path, measurement] as const);
  writeCosts(costsPath(isFull), new Map([...costs, ...passed]));
  say(
    `recorded ${passed.length} of ${measurements.length} files in ${relative(root, costsPath(isFull))}`,
  );
}

const args = process.argv.slice(2);
if (args.includes("--help")) say(USAGE);
else await runToEnd(async (results) => runAll(parseOptions(args), results));
