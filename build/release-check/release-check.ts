/**
 * `npm run check-release`: runs the parts of `parts.ts` that have not yet passed on this code, and says whether the
 * release is checked. docs/contributing/releasing.md describes its use.
 */
import { createReadStream, mkdirSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { parseArgs } from "node:util";
import { WORKERS } from "../../test/support/run/ports.ts";
import { messageOf, say } from "../runner/results.ts";
import { root } from "../tools.ts";
import { type Checkout, readCheckout } from "./checkout.ts";
import { claim, untilClaimed } from "./claims.ts";
import { type RunSetting, runLogged } from "./logged-run.ts";
import { MISSED_GOAL, type Part, PREVIOUS, partsNamed, releaseParts } from "./parts.ts";
import { PREVIOUS_RELEASE, type PreviousRelease, previousExecutable } from "./previous.ts";
import {
  addResult,
  CHECK_FOLDER,
  objections,
  type PartResult,
  resultLine,
  resultsOf,
  stateOf,
} from "./results.ts";

const USAGE = `usage: npm run check-release -- [options] [name ...]

  name             only this part, such as soak/json, or this group, such as soak
  --status         run nothing, and list all parts with their results
  --again          also run the parts that have passed on this code
  --skip-outdated  leave out the parts that have passed on other code
  --previous PATH  the executable of release ${PREVIOUS_RELEASE.version} (default: build it from its commit)

Several checks can run at once; each leaves out a part that another one is running.
The exit code is 0 only if all parts, named or not, have passed on this code.`;

/** Each number stands for a range of ports. The pools of tests count theirs from 1, so parts begin at the other end. */
const WORKER_IDS = Array.from({ length: WORKERS }, (_, index) => String(WORKERS - index));

export interface Check {
  /** The root of the checkout. */
  readonly directory: string;
  readonly parts: readonly Part[];
  readonly previous: PreviousRelease;
  readonly interruption: AbortSignal;
  say(line: string): void;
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
    },
  });
  const { directory } = check;
  const previous = { ...check.previous, path: values.previous && resolve(values.previous) };
  const named = partsNamed(positionals, check.parts);
  const { code } = await readCheckout(directory);
  for (const part of values.status ? [] : named) {
    using claimed = claim(part.name, directory);
    if (claimed === undefined) {
      check.say(`left out ${part.name}, because another check is running it`);
      continue;
    }
    const checkout = await readCheckout(directory);
    if (checkout.changes.length > 0)
      throw new Error(
        `a result must belong to a commit, but ${checkout.changes[0]} is not in one; commit it or move it away`,
      );
    // The table of parts may have changed, too.
    if (checkout.code !== code) throw new Error("the code has changed; start the check again");
    const state = stateOf(resultsOf(directory, part), checkout);
    if (state === "passed" && !values.again) continue;
    if (state === "outdated" && values["skip-outdated"]) continue;
    addResult(directory, await runPart(part, checkout, { ...check, previous }));
    check.say(resultLine(part, resultsOf(directory, part), checkout));
  }
  return await conclude(named, check);
}

async function runPart(part: Part, { commit, code }: Checkout, check: Check): Promise<PartResult> {
  const { directory, interruption } = check;
  using _turn = part.queue === undefined ? undefined : await untilTurn(part.queue, check);
  using worker = await untilClaimed(WORKER_IDS, check);
  const startedAt = new Date().toISOString();
  const log = `${CHECK_FOLDER}/${part.name}/${startedAt.replaceAll(":", "")}.log`;
  const setting = { directory, interruption, log: join(directory, log) };
  mkdirSync(dirname(setting.log), { recursive: true });
  check.say(`running  ${part.name}, with its output in ${log}`);
  const args = await prepare(part, check.previous, setting);

  const startedMs = performance.now();
  const env = {
    ...part.env,
    ATOLL_BINARY: join(directory, "build/out/atoll"),
    BUN_TEST_WORKER_ID: worker.name,
  };
  let failure = await runLogged([process.execPath, ...args], setting, env);
  const seconds = Math.round((performance.now() - startedMs) / 1000);
  let missedGoals = 0;
  for await (const line of createInterface({ input: createReadStream(setting.log) })) {
    if (MISSED_GOAL.test(line)) missedGoals += 1;
    if (part.failsOn?.test(line)) failure ??= `it printed "${line.trim()}"`;
  }
  const after = await readCheckout(directory);
  if (after.code !== code || after.changes.length > 0) failure ??= "the code changed while it ran";
  return { part: part.name, startedAt, commit, code, failure, missedGoals, seconds, log };
}

async function untilTurn(queue: string, check: Check): Promise<Disposable> {
  const turn = claim(queue, check.directory);
  if (turn !== undefined) return turn;
  check.say(`waiting  for another check, which is running ${queue}`);
  return await untilClaimed([queue], check);
}

/** Builds the executables, and returns the part's arguments. */
async function prepare(
  part: Part,
  previous: PreviousRelease,
  setting: RunSetting,
): Promise<string[]> {
  // The later of two builds would replace an executable that a part is already using.
  using _build = await untilClaimed(["the build"], setting);
  if ((await runLogged([process.execPath, "build/executable.ts"], setting)) !== undefined)
    throw new Error(`the build has failed; see ${setting.log}`);
  return await Promise.all(
    part.args.map((arg) => (arg === PREVIOUS ? previousExecutable(previous, setting) : arg)),
  );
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
