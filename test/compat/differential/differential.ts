/**
 * The differential run: sends random commands from a seed to a real server and to Atoll, and compares the replies
 * byte by byte. Reduces the commands before a mismatch to the shortest list that causes it.
 *
 *   bun test/compat/differential/differential.ts [--seed N] [--commands N] [--protocol 2|3] [--cluster] [--replicas]
 *     [--oracle redis7|redis8|valkey9] [--scripts] [--keep-going] [--unshrunk]
 *     [--plain primary|replica|shards|replica-of-other|shards-of-other]
 *     [--without name,name] [--config "--directive value"]
 *   bun test/compat/differential/differential.ts --replay FILE
 */
import { tmpdir } from "node:os";
import { join } from "node:path";
import { orSoak } from "../../support/run/effort.ts";
import { generateSteps } from "./generate.ts";
import { spokenBy } from "./later/dialects.ts";
import { type Oracle, oracleTitles } from "./oracles.ts";
import { type Mismatch, Pair, type PairOptions } from "./pair.ts";
import { throughScripts } from "./scripts.ts";
import { shrink } from "./shrink.ts";
import { nameOfStep, type Step, showStep, showText } from "./step.ts";

export interface RunOptions {
  readonly seed: number;
  readonly commands: number;
  readonly protocol: 2 | 3;
  readonly cluster: boolean;
  /** Has scripts run many of the commands. */
  readonly scripts?: boolean;
  readonly mostlyLater?: boolean;
  /** See `GenerateOptions`. */
  readonly favoured?: readonly string[];
  /** Each episode draws its own encodings and main data type, so a short run needs short episodes. */
  readonly episodeCommands?: number;
  /** Reports a mismatch at once, without the search for the shortest list. */
  readonly unshrunk?: boolean;
  /** Names of commands and kinds of steps to leave out. */
  readonly without?: readonly string[];
}

export interface Failure {
  /** Complete description, to be printed. */
  readonly report: string;
}

/** Commands between two resets. Lists of this length can be reduced in seconds. */
const EPISODE_COMMANDS = 2000;

/** Runs episodes with consecutive seeds. Returns undefined when all replies were equal. */
export async function runDifferential(
  pair: Pair,
  options: RunOptions,
): Promise<Failure | undefined> {
  const { protocol } = options;
  for (let done = 0, seed = options.seed; done < options.commands; seed++) {
    const count = Math.min(options.episodeCommands ?? EPISODE_COMMANDS, options.commands - done);
    const steps = episode(pair, { ...options, seed, commands: count });
    await pair.reset(protocol);
    const mismatch = await pair.run(steps);
    if (mismatch !== undefined) return failure(pair, { ...options, seed }, steps, mismatch);
    done += count;
  }
  return undefined;
}

export function episode(pair: Pair, options: RunOptions): Step[] {
  const { seed, commands: count, protocol, cluster, without = [] } = options;
  const generated = generateSteps(seed, {
    count,
    protocol,
    cluster,
    tagged: pair.plain?.isSpread && seed % 2 === 0,
    later: spokenBy(pair.oracle),
    mostlyLater: options.mostlyLater,
    favoured: options.favoured,
  }).filter((step) => !without.includes(nameOfStep(step)));
  const lacksSelfTest = options.favoured?.includes("pfselftest") === true;
  const direct = withFewSelfTests(generated, orSoak(lacksSelfTest, true));
  const steps = pair.tolerance.comparable(options.scripts ? throughScripts(seed, direct) : direct);
  return pair.plain?.adapt(seed, steps) ?? steps;
}

/** PFSELFTEST takes a second and does not depend on the data, so an episode has it at most once. */
function withFewSelfTests(steps: readonly Step[], keepsOne: boolean): Step[] {
  const isSelfTest = (step: Step): boolean =>
    step.kind === "command" && step.args.length === 1 && nameOfStep(step) === "pfselftest";
  const kept = keepsOne ? steps.find(isSelfTest) : undefined;
  return steps.filter((step) => step === kept || !isSelfTest(step));
}

async function failure(
  pair: Pair,
  options: RunOptions,
  steps: readonly Step[],
  first: Mismatch,
): Promise<Failure> {
  const { protocol, seed, cluster } = options;
  const shrunk = options.unshrunk ? undefined : await shrink(pair, protocol, steps, first);
  const { steps: shortest, mismatch } = shrunk ?? {
    steps: steps.slice(0, first.at + 1),
    mismatch: first,
  };
  const { oracle } = pair;
  const file = join(tmpdir(), `atoll-differential-${oracle}-${seed}-resp${protocol}.json`);
  const { args, replicas, plain } = pair.options;
  await Bun.write(
    file,
    JSON.stringify({ oracle, protocol, cluster, replicas, plain, args, steps: shortest }),
  );
  const shown = shrunk === undefined ? shortest.slice(-10) : shortest;
  const again = `again: ATOLL_SEED=${seed} bun test/compat/differential/differential.ts --oracle ${oracle} --protocol ${protocol}${cluster ? " --cluster" : ""}${options.scripts ? " --scripts" : ""}${plain ? ` --plain ${plain}` : ""}`;
  const lines = [
    `seed ${seed}, RESP${protocol}${cluster ? ", cluster mode" : ""}:`,
    ...(shrunk === undefined ? ["not reduced; the last steps were"] : []),
    ...shown.map((step) => `  ${showStep(step)}`),
    `${`${oracleTitles[oracle]}:`.padEnd(14)}${showText(mismatch.real, 600)}`,
    `Atoll:        ${showText(mismatch.atoll, 600)}`,
    // The command line cannot favour commands, so the seed alone would give other steps.
    ...(options.favoured === undefined ? [again] : []),
    `the shortest only: bun test/compat/differential/differential.ts --replay ${file}`,
  ];
  return { report: lines.join("\n") };
}

/** Returns the value after `--name`, or undefined. */
function option(name: string): string | undefined {
  const at = process.argv.indexOf(`--${name}`);
  return at < 0 ? undefined : process.argv[at + 1];
}

/** Returns additional directives for both servers, each with `--` before its name. */
function configuration(): string[] {
  return (option("config") ?? "").split(" ").filter((word) => word !== "");
}

async function main(): Promise<number> {
  const replay = option("replay");
  if (replay !== undefined) return replayFile(replay);
  const seed = Number(
    option("seed") ?? process.env["ATOLL_SEED"] ?? Math.floor(Math.random() * 1e9),
  );
  const commands = Number(option("commands") ?? EPISODE_COMMANDS);
  const cluster = process.argv.includes("--cluster");
  const keepGoing = process.argv.includes("--keep-going");
  const without = (option("without") ?? "").split(",");
  const protocols = option("protocol") === undefined ? [2, 3] : [Number(option("protocol"))];
  const replicas = process.argv.includes("--replicas");
  const oracle = (option("oracle") ?? "redis7") as Oracle;
  if (!(oracle in oracleTitles))
    throw new Error(`--oracle must be one of ${Object.keys(oracleTitles)}`);
  const plain = option("plain") as PairOptions["plain"];
  const pair = await Pair.start({ oracle, cluster, replicas, plain, args: configuration() });
  let failures = 0;
  try {
    for (const protocol of protocols as (2 | 3)[]) {
      const length = keepGoing ? EPISODE_COMMANDS : commands;
      for (let done = 0, next = seed; done < commands; done += length, next++) {
        const failed = await runDifferential(pair, {
          seed: next,
          commands: length,
          protocol,
          cluster,
          without,
          scripts: process.argv.includes("--scripts"),
          unshrunk: process.argv.includes("--unshrunk"),
        });
        if (failed === undefined) continue;
        console.log(`${failed.report}\n`);
        failures++;
        if (!keepGoing) return 1;
      }
      console.log(
        `RESP${protocol}: ${commands} steps from seed ${seed}, ${failures} mismatches, ${pair.sent} commands so far`,
      );
    }
    const later = oracle === "redis7" ? [] : pair.coverage.missingLater(oracle, cluster);
    console.log(
      `without a reply that is no error: ${[...pair.coverage.missing("data"), ...later].join(", ")}`,
    );
    for (const [{ title }, count] of pair.tolerance.uses) console.log(`${count} times: ${title}`);
  } finally {
    await pair.stop();
  }
  return failures === 0 ? 0 : 1;
}

async function replayFile(file: string): Promise<number> {
  const { protocol, args = [], steps, ...options } = await Bun.file(file).json();
  const pair = await Pair.start({ ...options, args: [...args, ...configuration()] });
  try {
    await pair.reset(protocol);
    const mismatch = await pair.run(steps);
    for (const step of steps) console.log(showStep(step));
    console.log(mismatch ?? "no mismatch");
    return mismatch === undefined ? 0 : 1;
  } finally {
    await pair.stop();
  }
}

if (import.meta.main) process.exit(await main());
