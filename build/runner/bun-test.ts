/** Runs `bun test` once, shows its output, and adds its results and the cost of each file to those of the run. */
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { effort, isSoak } from "../../test/support/run/effort.ts";
import { inOwnSession } from "../../test/support/run/sessions.ts";
import { within } from "../../test/support/run/time.ts";
import { executablePath } from "../executable.ts";
import { root } from "../tools.ts";
import { outputDirectory } from "../wasm.ts";
import { createCgroup, removeCgroup } from "./cgroup.ts";
import { type Costs, type Measurement, timingsOf } from "./costs.ts";
import { readReport } from "./report.ts";
import type { Results } from "./results.ts";
import { shortReason } from "./short-reason.ts";

/** For tests without their own timeout. Like the next one, it grows with the machine's slowness. */
const TEST_TIMEOUT_MS = effort(60_000, 180_000);
/** A longer batch is stuck. */
const RUN_MINUTES_MAX = isSoak ? 120 : 30;
const LAST_OUTPUT_MS_MAX = 2000;

export interface Batch {
  /** Names the report with the time of each test: build/out/tests-NAME.xml. */
  readonly name: string;
  readonly files: readonly string[];
  /** With a single process, Bun ends only the last file with the hook of `meter.ts`. */
  readonly processes: number;
  readonly env?: Readonly<Record<string, string>>;
  readonly costs: Costs;
  readonly slowness: number;
  /** More options for `bun test`. */
  readonly flags: readonly string[];
}

/** Throws an error if a signal has ended the batch, so that no further batch starts. */
export async function runBatch(batch: Batch, results: Results): Promise<void> {
  const work = mkdtempSync(join(outputDirectory, "tests-"));
  const cgroup = createCgroup(`atoll-${basename(work)}`);
  const report = join(work, "report.xml");
  const meter = join(work, "meter.jsonl");
  const timings = join(work, "timings.json");
  try {
    writeFileSync(timings, timingsOf(batch.files, batch.costs));
    const ended = await runBun(batch, [`--timings=${timings}`, `--reporter-outfile=${report}`], {
      ATOLL_METER_FILE: meter,
      ATOLL_METER_CGROUP: cgroup ?? "",
    });
    count(ended, textOf(report), results);
    const lines = textOf(meter).split("\n").slice(0, -1);
    results.measurements.push(...lines.map((line): Measurement => JSON.parse(line)));
    const kept = join(outputDirectory, `tests-${batch.name}.xml`);
    if (existsSync(report)) renameSync(report, kept);
    else rmSync(kept, { force: true });
  } finally {
    const left = cgroup === undefined ? [] : await removeCgroup(cgroup);
    for (const command of left)
      results.reasons.push(`killed a process that a test had left running: ${command}`);
    rmSync(work, { recursive: true });
  }
}

interface Printed {
  /** The numbers in Bun's lines ` N pass` and ` N fail`. Undefined if it has ended without them. */
  passed?: number;
  failed?: number;
  readonly reasons: string[];
}

interface Ended extends Printed {
  readonly status: number;
}

async function runBun(
  batch: Batch,
  flags: readonly string[],
  env: Record<string, string>,
): Promise<Ended> {
  const command = [
    process.execPath,
    "test",
    `--timeout=${Math.round(TEST_TIMEOUT_MS * batch.slowness)}`,
    `--parallel=${batch.processes}`,
    // Files share the modules of their process. Compiling them again for each file would double the time.
    "--no-isolate",
    `--preload=${join(import.meta.dir, "meter.ts")}`,
    "--reporter=junit",
    ...flags,
    ...batch.flags,
    ...batch.files.map((file) => `./${file}`),
  ];
  const child = Bun.spawn({
    ...inOwnSession(command, "TERM"),
    cwd: root,
    env: {
      // Tests use the compiled program.
      ATOLL_BINARY: executablePath(),
      ...batch.env,
      ...process.env,
      ...env,
      // `passThrough` cannot read the coloured form of the output.
      FORCE_COLOR: undefined,
      ATOLL_SLOWNESS: String(batch.slowness),
    },
    stdin: "ignore",
    stdout: "inherit",
    stderr: "pipe",
  });
  const bound = setTimeout(() => child.kill("SIGKILL"), RUN_MINUTES_MAX * 60_000 * batch.slowness);
  const signals = ["SIGTERM", "SIGINT", "SIGHUP"] as const;
  let received: string | undefined;
  const stop = (signal: string): void => {
    received = signal;
    child.kill("SIGTERM");
  };
  for (const signal of signals) process.on(signal, stop);
  const printed: Printed = { reasons: [] };
  const reading = passThrough(child.stderr, printed);
  const status = await child.exited;
  // A process that a test has left running may keep the pipe open.
  await within(reading, LAST_OUTPUT_MS_MAX, "the output").catch(() => {});
  clearTimeout(bound);
  for (const signal of signals) process.off(signal, stop);
  if (received !== undefined) throw new Error(`the run was stopped by ${received}`);
  return { ...printed, status };
}

function count(ended: Ended, report: string, results: Results): void {
  const found = readReport(report);
  results.reasons.push(...ended.reasons);
  results.passed += found.passed;
  results.skipped.push(...found.skipped);
  for (const failure of found.failed) results.fail(failure);
  // The report does not contain files that failed to load, crashes and hangs. Bun's own count includes the first.
  const isComplete = ended.status === 0 && (report !== "" || ended.passed === 0);
  const unreported = Math.max(
    (ended.failed ?? 0) - found.failed.length,
    !isComplete && found.failed.length === 0 ? 1 : 0,
  );
  if (unreported === 0) return;
  const causes = "a file that does not load, a crash, a hang, or no test at all";
  results.fail(`${unreported} outside any test: ${causes}`, unreported);
}

/** Shows Bun's output as it arrives, and picks the counts and the reasons of the failures out of it. */
async function passThrough(stream: ReadableStream<Uint8Array>, printed: Printed): Promise<void> {
  const decoder = new TextDecoder();
  let rest = "";
  let file = "";
  let block: string[] = [];
  for await (const chunk of stream) {
    process.stderr.write(chunk);
    const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      if (/^test\/\S+:$/.test(line)) file = line.slice(0, -1);
      if (/^ *\d+ pass$/.test(line)) printed.passed = Number.parseInt(line, 10);
      if (/^ *\d+ fail$/.test(line)) printed.failed = Number.parseInt(line, 10);
      if (line.startsWith("# Unhandled error"))
        printed.reasons.push(`an error outside the tests of ${file}`);
      if (/^\((?:pass|skip|todo)\)/.test(line)) {
        block = [];
        continue;
      }
      block.push(line);
      // Bun prints the reason before the name. Its summary repeats only the names.
      if (!line.startsWith("(fail)")) continue;
      if (block.length > 1) printed.reasons.push(shortReason(block));
      block = [];
    }
  }
}

function textOf(path: string): string {
  return existsSync(path) ? readFileSync(path, "utf8") : "";
}
