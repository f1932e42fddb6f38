/** Collects the results of checks and tests, and prints the end of a run for `test.ts` and `stress.ts`. */
import type { Measurement } from "./costs.ts";

export class Results {
  passed = 0;
  failed = 0;
  /** What has failed. One line may stand for several failures. */
  readonly failures: string[] = [];
  /**
   * The output of the failed tests, and warnings. They are printed at the end, where they are visible after a long run.
   */
  readonly reasons: string[] = [];
  /** The file and the name of each skipped test. */
  readonly skipped: string[] = [];
  readonly measurements: Measurement[] = [];

  fail(what: string, count = 1): void {
    this.failed += count;
    this.failures.push(what);
  }

  /** Prints the failures and the counts. Returns the exit code. */
  conclude(): number {
    const { passed, failed, skipped } = this;
    for (const reason of this.reasons) say(`\n${reason}`);
    say("");
    // `standIn` in `test/support/run/needs.ts` puts the reason into the name.
    const reasonOf = (name: string): string => /\(skipped: (.*)\)$/.exec(name)?.[1] ?? name;
    for (const [reason, { length }] of Map.groupBy(skipped, reasonOf)) {
      say(`skipped ${length} (tests or groups): ${reason}`);
    }
    for (const failure of this.failures) say(`failed: ${failure}`);
    say(
      `${passed} passed, ${failed} failed${skipped.length > 0 ? `, ${skipped.length} skipped` : ""}`,
    );
    return failed > 0 ? 1 : 0;
  }
}

export function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Runs a command of the runner, and exits. Its last line has the counts, even if the command throws an error. */
export async function runToEnd(command: (results: Results) => Promise<void>): Promise<never> {
  const results = new Results();
  await command(results).catch((error: unknown) => results.fail(messageOf(error)));
  process.exit(results.conclude());
}
