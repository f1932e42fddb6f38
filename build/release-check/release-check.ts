/**
 * `npm run check-release`: runs the parts of `parts.ts` that have not yet passed on this code, and says whether the
 * release is checked. docs/contributing/releasing.md describes its use.
 */
import { copyFileSync, createReadStream, mkdirSync, rmSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { parseArgs } from "node:util";
import { PINNED_COMMIT } from "../commit.ts";
import { messageOf, say } from "../runner/results.ts";
import { root } from "../tools.ts";
import { type Checkout, readCheckout } from "./checkout.ts";
import { type RunSetting, runLogged } from "./logged-run.ts";
import {
  CURRENT,
  MISSED_GOAL,
  minutesMaxOf,
  OLDER,
  type Part,
  PREVIOUS,
  partsNamed,
  releaseParts,
} from "./parts.ts";
import {
  type EarlierRelease,
  earlierExecutable,
  OLDER_RELEASE,
  PREVIOUS_RELEASE,
} from "./previous.ts";
import {
  addResult,
  CHECK_FOLDER,
  objections,
  type PartResult,
  resultLine,
  resultsOf,
  stateOf,
} from "./results.ts";
import { runSideBySide } from "./schedule.ts";

const USAGE = `usage: npm run check-release -- [options] [name ...]

  name             only this part, such as soak/json, or this group, such as soak
  --status         run nothing, and list all parts with their results
  --again          also run the parts that have passed on this code
  --skip-outdated  leave out the parts that have passed on other code
  --previous PATH  the executable of release ${PREVIOUS_RELEASE.version} (default: build it from its commit)
  --older PATH     the same for release ${OLDER_RELEASE.version}

The exit code is 0 only if all parts, named or not, have passed on this code.`;

const BUILD_MINUTES_MAX = 30;

export interface Check {
  /** The root of the checkout. */
  readonly directory: string;
  readonly parts: readonly Part[];
  readonly previous: EarlierRelease;
  readonly older: EarlierRelease;
  readonly cores: number;
  readonly interruption: AbortSignal;
  say(line: string): void;
}

/** What all parts of one run share. */
interface Build {
  readonly checkout: Checkout;
  /** The executables that `CURRENT`, `PREVIOUS` and `OLDER` stand for. */
  readonly executables: ReadonlyMap<string, string>;
  readonly env: Readonly<Record<string, string>>;
}

/** Returns true if the release is checked. Throws an error if a part cannot start, or is interrupted. */
export async function checkRelease(args: readonly string[], check: Check): Promise<boolean> {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      status: { type: "boolean" },
      again: { type: "boolean" },
      "skip-outdated": { type: "boolean" },
      previous: { type: "string" },
      older: { type: "string" },
    },
  });
  const named = partsNamed(positionals, check.parts);
  const checkout = await readCheckout(check.directory);
  if (!values.status) await requireSameCode(check.directory, checkout);
  const due = named.filter((part) => {
    const state = stateOf(resultsOf(check.directory, part), checkout);
    if (state === "passed") return values.again;
    return state !== "outdated" || !values["skip-outdated"];
  });
  if (!values.status && due.length > 0) {
    const previous = { ...check.previous, path: values.previous && resolve(values.previous) };
    const older = { ...check.older, path: values.older && resolve(values.older) };
    await runParts(due, checkout, { ...check, previous, older });
  }
  return await conclude(named, check);
}

async function runParts(parts: readonly Part[], checkout: Checkout, check: Check): Promise<void> {
  const { directory } = check;
  const startedMs = performance.now();
  const elapsed = (): string => `${((performance.now() - startedMs) / 60_000).toFixed(1)} min`;
  const sayWithTime = (line: string): void => check.say(`${elapsed().padStart(9)}  ${line}`);
  using _lock = lock(directory);
  const build = await buildFor(parts, checkout, { ...check, say: sayWithTime });
  await runSideBySide(parts, check.cores, async (part, worker) => {
    check.interruption.throwIfAborted();
    await requireSameCode(directory, checkout);
    addResult(directory, await runPart(part, worker, build, { ...check, say: sayWithTime }));
    sayWithTime(resultLine(part, resultsOf(directory, part), checkout));
  });
  check.say(`This run took ${elapsed()}.`);
}

/** Two checks would use the same ports and files. The lock is an abstract socket, so it ends with its process. */
function lock(directory: string): Disposable {
  const unix = `\0atoll-release-check-${Bun.hash(directory)}`;
  try {
    const listener = Bun.listen({ unix, socket: { data() {} } });
    return { [Symbol.dispose]: () => listener.stop(true) };
  } catch (error) {
    if (!(error instanceof Error && "code" in error && error.code === "EADDRINUSE")) throw error;
    throw new Error("another check is running in this checkout; wait for it, or stop it");
  }
}

async function requireSameCode(directory: string, { code }: Checkout): Promise<void> {
  const now = await readCheckout(directory);
  if (now.changes.length > 0)
    throw new Error(
      `a result must belong to a commit, but ${now.changes[0]} is not in one; commit it or move it away`,
    );
  if (now.code !== code) throw new Error("the code has changed; start the check again");
}

/** Builds everything before the first part, so that no build disturbs a part. */
async function buildFor(parts: readonly Part[], checkout: Checkout, check: Check): Promise<Build> {
  const { directory } = check;
  const { setting } = beginLog("build", BUILD_MINUTES_MAX, check);
  const pin = { [PINNED_COMMIT]: `${checkout.commit}:${directory}` };
  if ((await runLogged([process.execPath, "build/executable.ts"], setting, pin)) !== undefined)
    throw new Error(`the build has failed; see ${setting.log}`);
  // The parts get a copy, which a build by hand does not replace.
  const current = join(directory, CHECK_FOLDER, "atoll");
  rmSync(current, { force: true });
  copyFileSync(join(directory, "build/out/atoll"), current);
  const executables = new Map([[CURRENT, current]]);
  for (const [word, release] of [
    [PREVIOUS, check.previous],
    [OLDER, check.older],
  ] as const) {
    if (parts.some(({ args }) => args.includes(word)))
      executables.set(word, await earlierExecutable(release, setting));
  }
  return { checkout, executables, env: { ...pin, ATOLL_BINARY: current } };
}

/** Announces a step. `log` is the path of its new log from the root of the checkout. */
function beginLog(
  name: string,
  minutesMax: number,
  check: Check,
): { startedAt: string; log: string; setting: RunSetting } {
  const { directory, interruption } = check;
  const startedAt = new Date().toISOString();
  const log = `${CHECK_FOLDER}/${name}/${startedAt.replaceAll(":", "")}.log`;
  const setting = { directory, interruption, minutesMax, log: join(directory, log) };
  mkdirSync(dirname(setting.log), { recursive: true });
  check.say(`running  ${name}, with its output in ${log}`);
  return { startedAt, log, setting };
}

async function runPart(
  part: Part,
  worker: number,
  build: Build,
  check: Check,
): Promise<PartResult> {
  const { commit, code } = build.checkout;
  const { startedAt, log, setting } = beginLog(part.name, minutesMaxOf(part), check);
  const args = part.args.map((arg) => build.executables.get(arg) ?? arg);
  const env = { ...build.env, ...part.env, BUN_TEST_WORKER_ID: String(worker) };
  const startedMs = performance.now();
  let failure = await runLogged([process.execPath, ...args], setting, env);
  const seconds = Math.round((performance.now() - startedMs) / 1000);
  let missedGoals = 0;
  for await (const line of createInterface({ input: createReadStream(setting.log) })) {
    if (MISSED_GOAL.test(line)) missedGoals += 1;
    if (part.failsOn?.test(line)) failure ??= `it printed "${line.trim()}"`;
  }
  const after = await readCheckout(check.directory);
  if (after.code !== code || after.changes.length > 0) failure ??= "the code changed while it ran";
  return { part: part.name, startedAt, commit, code, failure, missedGoals, seconds, log };
}

/** Lists the named parts. The verdict is always about all parts. */
async function conclude(named: readonly Part[], check: Check): Promise<boolean> {
  const { directory, parts } = check;
  const checkout = await readCheckout(directory);
  check.say("");
  for (const part of named) check.say(resultLine(part, resultsOf(directory, part), checkout));
  const reasons = objections(directory, parts, checkout);
  const verdict =
    reasons.length === 0
      ? `is checked: all ${parts.length} parts passed on its code`
      : `is not checked: ${reasons.join("; ")}`;
  check.say(`Commit ${checkout.commit.slice(0, 8)} ${verdict}.`);
  return reasons.length === 0;
}

async function main(args: readonly string[]): Promise<number> {
  if (args.includes("--help")) {
    say(USAGE);
    return 0;
  }
  // Debian installs HAProxy and collectd there.
  process.env["PATH"] += ":/usr/sbin";
  const controller = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
    process.on(signal, () => {
      controller.abort(new Error(`${signal} has stopped the check; run it again to resume`));
    });
  }
  try {
    const isChecked = await checkRelease(args, {
      directory: root,
      parts: releaseParts(),
      previous: PREVIOUS_RELEASE,
      older: OLDER_RELEASE,
      cores: availableParallelism(),
      interruption: controller.signal,
      say,
    });
    return isChecked ? 0 : 1;
  } catch (error) {
    process.stderr.write(`atoll: ${messageOf(error)}\n`);
    return 1;
  }
}

if (import.meta.main) process.exit(await main(process.argv.slice(2)));
