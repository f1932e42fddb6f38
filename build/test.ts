/**
 * Runs everything that must pass before a change is merged: types, engine builds, lint, the executable, then all tests.
 * It ends with the slowest files. The last line is `N passed, N failed`, with `, N skipped` if there are any;
 * each of the four checks counts as one. The exit code is 1 when anything failed.
 *
 *   --checks    the checks without the tests
 *   --install   also the slow tests of the packages, test/install/*.install.ts
 *   --no-skips  a skipped test counts as failed
 *   <pattern>   only test files whose path contains it, also slow ones
 */

import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { effort, isFull, isSoak } from "../test/support/run/effort.ts";
import { measureSlowness } from "../test/support/run/machine-speed.ts";
import { buildExecutable, executablePath } from "./executable.ts";
import { shortReason } from "./short-reason.ts";
import { type FileTime, readReport, slowestLines } from "./test-report.ts";
import { root, runTool } from "./tools.ts";
import { buildStale, outputDirectory, serverModules } from "./wasm.ts";

/** For tests without their own timeout. Like the next one, it grows with the machine's slowness. */
const TEST_TIMEOUT_MS = effort(60_000, 180_000);
/** A longer run is stuck. */
const RUN_MINUTES_MAX = isSoak ? 120 : 60;
/**
 * Many tests wait for timeouts, so there are more processes than cores. The full sizes keep these busier.
 * `test/support/run/ports.ts` has ports for eight.
 */
const PROCESSES = Math.min(Math.floor(availableParallelism() * effort(2.5, 2)), 8);
/** These take long at any size, and run only with `ATOLL_FULL=1`. */
const SLOW_FILES = "test/**/*.slow.test.ts";
const INSTALL_FILES = "test/install/*.install.ts";
/**
 * Rough seconds of a file; the last pattern that matches counts. Bun divides the files among its processes by these, and
 * begins with the longest, so that no run ends with one long file on one core.
 */
const EXPECTED_SECONDS: readonly (readonly [pattern: string, seconds: number])[] = [
  ["test/**/*.test.ts", 1],
  [SLOW_FILES, 10],
  ["test/{servers/site,src/box}/*.slow.test.ts", 60],
  [INSTALL_FILES, 120],
];
/** Has the time of each test. */
const LAST_REPORT = join(outputDirectory, "tests.xml");
const FLAGS = ["--checks", "--install", "--no-skips"];

interface Results {
  passed: number;
  failed: number;
  /** What has failed. One line may stand for several failures. */
  readonly failures: string[];
  /** The output of the failed tests. It is repeated at the end, where it is visible after a long run. */
  readonly reasons: string[];
  /** The file and the name of each skipped test. */
  readonly skipped: string[];
  readonly files: FileTime[];
}

interface Check {
  readonly name: string;
  /** Resolves when the check passes. Throws an error with the output otherwise. */
  readonly run: () => Promise<unknown>;
}

const CHECKS: readonly Check[] = [
  {
    name: "types of src and build (tsc)",
    run: async () => {
      for (const project of [".", "src/dashboard/page"])
        await runTool("typescript", "tsc", "-p", project);
    },
  },
  {
    name: "the engine in all its builds, and Lua (asc)",
    run: () => buildStale([...serverModules, "engine-release", "engine-verify"]),
  },
  {
    name: "format and lint (biome)",
    run: () =>
      runTool("@biomejs/biome", "biome", "ci", ".", "--colors=off", "--diagnostic-level=error"),
  },
  { name: "the executable (bun build)", run: () => buildExecutable() },
];

async function runCheck(check: Check, results: Results): Promise<void> {
  const startedAt = performance.now();
  say(`${check.name}...`);
  try {
    await check.run();
    results.passed += 1;
    say(`(pass) ${check.name} [${((performance.now() - startedAt) / 1000).toFixed(1)} s]`);
  } catch (error) {
    results.failed += 1;
    results.failures.push(check.name);
    say(error instanceof Error ? error.message : String(error));
    say(`(fail) ${check.name}`);
  }
}

/** Returns the path of a file for `bun test --timings`. */
function writeTimings(): string {
  const entries = EXPECTED_SECONDS.flatMap(([pattern, seconds]) =>
    filesOf(pattern).map((file) => [file, seconds * 1000]),
  );
  const path = join(outputDirectory, "timings.json");
  writeFileSync(path, JSON.stringify({ version: 1, files: Object.fromEntries(entries) }));
  return path;
}

/** Runs `bun test`, shows its output, and counts the results from its report. */
async function runTests(
  selection: readonly string[],
  slowness: number,
  results: Results,
): Promise<void> {
  const report = join(outputDirectory, `tests.${process.pid}.xml`);
  mkdirSync(outputDirectory, { recursive: true });
  const timings = writeTimings();
  const child = Bun.spawn(
    [
      process.execPath,
      "test",
      `--timeout=${Math.round(TEST_TIMEOUT_MS * slowness)}`,
      `--parallel=${PROCESSES}`,
      // Files share the modules of their process. Compiling them again for each file would double the time.
      "--no-isolate",
      `--timings=${timings}`,
      "--reporter=junit",
      `--reporter-outfile=${report}`,
      ...selection,
    ],
    {
      cwd: root,
      // Tests use the compiled program.
      env: {
        ATOLL_BINARY: executablePath(),
        ...process.env,
        ATOLL_SLOWNESS: String(slowness),
      },
      stdin: "ignore",
      stdout: "inherit",
      stderr: "pipe",
    },
  );
  const bound = setTimeout(() => child.kill("SIGKILL"), RUN_MINUTES_MAX * 60_000 * slowness);
  const stop = (): void => child.kill("SIGTERM");
  process.on("SIGTERM", stop);
  const [status, { failed: failedByName, reasons }] = await Promise.all([
    child.exited,
    passThrough(child.stderr),
  ]);
  clearTimeout(bound);
  process.off("SIGTERM", stop);

  const hasReport = existsSync(report);
  const found = readReport(hasReport ? readFileSync(report, "utf8") : "");
  if (hasReport) renameSync(report, LAST_REPORT);
  else rmSync(LAST_REPORT, { force: true });
  results.reasons.push(...reasons);
  results.passed += found.passed;
  results.failed += found.failed.length;
  results.skipped.push(...found.skipped);
  results.failures.push(...found.failed);
  results.files.push(...found.files);
  // The report does not contain files that failed to load, crashes and hangs. Bun's own count includes the first.
  const unreported = Math.max(
    failedByName - found.failed.length,
    (status !== 0 || !hasReport) && found.failed.length === 0 ? 1 : 0,
  );
  if (unreported > 0) {
    results.failed += unreported;
    results.failures.push(
      `${unreported} outside any test: a file that does not load, a crash, a hang, or no file at all`,
    );
  }
}

/**
 * Shows Bun's output as it arrives. Returns the number in its ` N fail` line (0 if there is none) and the reasons of
 * the failures.
 */
async function passThrough(
  stream: ReadableStream<Uint8Array>,
): Promise<{ failed: number; reasons: string[] }> {
  const decoder = new TextDecoder();
  const reasons: string[] = [];
  let failed = 0;
  let rest = "";
  let file = "";
  let block: string[] = [];
  for await (const chunk of stream) {
    process.stderr.write(chunk);
    const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      failed = Number(/^ *(\d+) fail$/.exec(line)?.[1] ?? failed);
      if (/^test\/\S+:$/.test(line)) file = line.slice(0, -1);
      if (line.startsWith("# Unhandled error"))
        reasons.push(`an error outside the tests of ${file}`);
      if (/^\((?:pass|skip|todo)\)/.test(line)) {
        block = [];
        continue;
      }
      block.push(line);
      // Bun prints the reason before the name. Its summary repeats only the names.
      if (!line.startsWith("(fail)")) continue;
      if (block.length > 1) reasons.push(shortReason(block));
      block = [];
    }
  }
  return { failed, reasons };
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Says how many tests were skipped for each reason: see `standIn` in `test/support/run/needs.ts`. */
function saySkips(skipped: readonly string[]): void {
  const reasonOf = (name: string): string => /\(skipped: (.*)\)$/.exec(name)?.[1] ?? name;
  for (const [reason, { length }] of Map.groupBy(skipped, reasonOf)) {
    say(`skipped ${length} (tests or groups): ${reason}`);
  }
}

function filesOf(glob: string): string[] {
  return [...new Bun.Glob(glob).scanSync(root)].sort();
}

async function main(args: readonly string[]): Promise<number> {
  const results: Results = {
    passed: 0,
    failed: 0,
    failures: [],
    reasons: [],
    skipped: [],
    files: [],
  };
  const slowness = await measureSlowness();
  say(`ATOLL_SLOWNESS=${slowness}: the factor of node timeouts and waits on this machine`);
  for (const check of CHECKS) await runCheck(check, results);
  const patterns = args.filter((each) => !FLAGS.includes(each));
  const hasTests = !args.includes("--checks");
  const leavesSlowOut = hasTests && patterns.length === 0 && !isFull;
  const all = [...(leavesSlowOut ? [`--path-ignore-patterns=${SLOW_FILES}`] : []), "./test"];
  const installs = args.includes("--install") ? filesOf(INSTALL_FILES) : [];
  // Bun cannot mix patterns with paths, which begin with "./".
  const paths = [
    ...(hasTests && patterns.length === 0 ? all : []),
    ...installs.map((file) => `./${file}`),
  ];
  if (hasTests && patterns.length > 0) await runTests(patterns, slowness, results);
  if (paths.length > 0) await runTests(paths, slowness, results);
  for (const line of slowestLines(results.files)) say(line);
  for (const reason of results.reasons) say(`\n${reason}`);
  say("");
  if (leavesSlowOut)
    say(`only with ATOLL_FULL=1: ${filesOf(SLOW_FILES).length} files ${SLOW_FILES}`);
  if (args.includes("--no-skips")) {
    results.failed += results.skipped.length;
    results.failures.push(...results.skipped.splice(0).map((name) => `--no-skips: ${name}`));
  }
  const { passed, failed, failures, skipped } = results;
  saySkips(skipped);
  for (const failure of failures) say(`failed: ${failure}`);
  say(
    `${passed} passed, ${failed} failed${skipped.length > 0 ? `, ${skipped.length} skipped` : ""}`,
  );
  return failed > 0 ? 1 : 0;
}

process.exit(await main(process.argv.slice(2)));
