/** `npm run stress`: repeats test files while all cores are busy, to find the races of a new test before CI does. */
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { isFull } from "../test/support/run/effort.ts";
import { measureSlowness } from "../test/support/run/machine-speed.ts";
import { runBatch } from "./runner/bun-test.ts";
import { occupyCores } from "./runner/busy-cores.ts";
import { buildForTests } from "./runner/checks.ts";
import { type Results, runToEnd, say } from "./runner/results.ts";
import { filesMatching, filesOf, INSTALL_FILES, TEST_FILES } from "./runner/selection.ts";

const USAGE = `usage: npm run stress -- [options] pattern ...

Repeats the test files whose path contains a pattern, at the size of CI, beside busy processes.

  --times N   the number of rounds (default: 10)
  --busy N    the number of busy processes (default: one for each core)
  -t REGEX    only the tests with a matching name`;

const COUNT_MAX = 1000;

function countOf(name: string, text: string, min: number): number {
  const count = Number(text);
  if (/^\d+$/.test(text) && count >= min && count <= COUNT_MAX) return count;
  throw new Error(`--${name} must be a whole number from ${min} to ${COUNT_MAX}, not "${text}"`);
}

async function stress(args: string[], results: Results): Promise<void> {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      times: { type: "string", default: "10" },
      busy: { type: "string", default: String(availableParallelism()) },
      name: { type: "string", short: "t" },
    },
  });
  const rounds = countOf("times", values.times, 1);
  const busy = countOf("busy", values.busy, 0);
  if (positionals.length === 0)
    throw new Error("name the test files to repeat; --help lists the options");
  const files = filesMatching(positionals, [TEST_FILES, INSTALL_FILES].flatMap(filesOf));
  const flags = values.name === undefined ? [] : [`--test-name-pattern=${values.name}`];
  // Measured under the load, the slowness would lengthen the very timeouts that the load is meant to try.
  const slowness = await measureSlowness();
  if (!(await buildForTests(isFull, results))) return;
  // The last line counts only the tests.
  results.passed = 0;

  await using _load = occupyCores(busy);
  let failedRounds = 0;
  for (let round = 1; round <= rounds; round++) {
    say(
      `round ${round} of ${rounds}, beside ${busy} busy processes, with ATOLL_SLOWNESS=${slowness}`,
    );
    const { passed, failed } = results;
    await runBatch(
      { name: "stress", files, processes: 1, costs: new Map(), slowness, flags },
      results,
    );
    if (results.failed > failed) failedRounds += 1;
    else if (results.passed === passed)
      throw new Error("no test has run, because all were skipped");
  }
  say(`${failedRounds} of ${rounds} rounds failed`);
}

const args = process.argv.slice(2);
if (args.includes("--help")) say(USAGE);
else await runToEnd((results) => stress(args, results));
