/** Stores the result of each run of a part, and decides from the results whether a release is checked. */
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Checkout } from "./checkout.ts";
import type { Part } from "./parts.ts";

export interface PartResult extends Pick<Checkout, "commit" | "code"> {
  readonly part: string;
  /** Undefined if the part has passed. */
  readonly failure: string | undefined;
  readonly missedGoals: number;
  readonly seconds: number;
  /** The path of the log, from the root of the checkout. */
  readonly log: string;
}

/** An outdated part has passed, but on other code. */
export type PartState = "passed" | "outdated" | "failed" | "missing";

export const CHECK_FOLDER = "build/out/release-check";
const RESULTS_FILE = `${CHECK_FOLDER}/results.jsonl`;

export function addResult(directory: string, result: PartResult): void {
  appendFileSync(join(directory, RESULTS_FILE), `${JSON.stringify(result)}\n`);
}

/** Returns the results of one part, oldest first. A damaged line is an error, because it could hide a failure. */
export function resultsOf(directory: string, { name }: Part): PartResult[] {
  const path = join(directory, RESULTS_FILE);
  const lines = existsSync(path) ? readFileSync(path, "utf8").split("\n") : [];
  return lines.flatMap((line, index) => {
    if (line === "") return [];
    try {
      const result: PartResult = JSON.parse(line);
      return result.part === name ? [result] : [];
    } catch {
      throw new Error(`line ${index + 1} of ${path} is damaged; delete it, and repeat its part`);
    }
  });
}

/** Only the last run of a part counts. */
export function stateOf(results: readonly PartResult[], { code }: Checkout): PartState {
  const last = results.at(-1);
  if (last === undefined) return "missing";
  if (last.failure !== undefined) return "failed";
  return last.code === code ? "passed" : "outdated";
}

export function resultLine(part: Part, results: readonly PartResult[], checkout: Checkout): string {
  const start = `${stateOf(results, checkout).padEnd(9)}${part.name}`;
  const last = results.at(-1);
  if (last === undefined) return start;
  const failedRuns = results
    .slice(0, -1)
    .filter(({ code, failure }) => code === last.code && failure !== undefined).length;
  const notes = [
    `commit ${last.commit.slice(0, 8)}`,
    `${Math.ceil(last.seconds / 60)} min`,
    last.failure,
    last.missedGoals > 0 && `missed goals: ${last.missedGoals}`,
    failedRuns > 0 && `earlier failures on the same code: ${failedRuns}`,
    last.log,
  ];
  return `${start.padEnd(35)} ${notes.filter(Boolean).join(", ")}`;
}

/** Returns the reasons why the release is not checked. */
export function objections(states: readonly PartState[], { changes }: Checkout): string[] {
  const counted = (state: PartState, text: string): string[] => {
    const { length } = states.filter((each) => each === state);
    return length === 0 ? [] : [`${length} of ${states.length} parts ${text}`];
  };
  return [
    ...counted("failed", "failed"),
    ...counted("missing", "did not run"),
    ...counted("outdated", "passed only on the code of another commit"),
    ...changes.slice(0, 1).map((path) => `${path} is not committed`),
  ];
}
