/** Stores the result of each run of a part, and decides from the results whether a release is checked. */
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { attempt } from "../../src/base/attempt.ts";
import type { Checkout } from "./checkout.ts";
import type { Part } from "./parts.ts";

const resultSchema = z.object({
  part: z.string(),
  startedAt: z.iso.datetime(),
  commit: z.string(),
  code: z.string(),
  /** Undefined if the part has passed. */
  failure: z.string().optional(),
  missedGoals: z.number(),
  seconds: z.number(),
  /** The path of the log, from the root of the checkout. */
  log: z.string(),
});

export type PartResult = Readonly<z.infer<typeof resultSchema>>;

/** An outdated part has passed, but on other code. */
export type PartState = "passed" | "outdated" | "failed" | "missing";

export const CHECK_FOLDER = "build/out/release-check";
const RESULTS_FILE = `${CHECK_FOLDER}/results.jsonl`;
/** Lines of `RESULTS_FILE` from any machine, which are kept in the repository. */
const COMMITTED_FILE = "test/release-results.jsonl";

export function addResult(directory: string, result: PartResult): void {
  appendFileSync(join(directory, RESULTS_FILE), `${JSON.stringify(result)}\n`);
}

/** Returns the results of one part, oldest first. The files may have them in any order, and more than once. */
export function resultsOf(directory: string, { name }: Part): PartResult[] {
  const results = [COMMITTED_FILE, RESULTS_FILE]
    .flatMap((file) => readResults(join(directory, file)))
    .filter(({ part }) => part === name)
    .sort((left, right) => Date.parse(left.startedAt) - Date.parse(right.startedAt));
  return [...new Map(results.map((result) => [JSON.stringify(result), result])).values()];
}

/** A line that is damaged or from the future is an error, because it could hide a failure. */
function readResults(path: string): PartResult[] {
  const lines = existsSync(path) ? readFileSync(path, "utf8").split("\n") : [];
  return lines.flatMap((line, index) => {
    // This also removes a carriage return and a byte order mark.
    const text = line.trim();
    if (text === "") return [];
    const result = attempt(() => resultSchema.parse(JSON.parse(text)));
    if (result !== undefined && Date.parse(result.startedAt) <= Date.now()) return [result];
    const flaw = result === undefined ? "is damaged" : "is dated after this machine's clock";
    throw new Error(`line ${index + 1} of ${path} ${flaw}; delete that line, and repeat its part`);
  });
}

/** Returns the last run on this code, or else the last of all. Another machine may still be checking older code. */
function decisiveOf(results: readonly PartResult[], code: string): PartResult | undefined {
  return results.findLast((result) => result.code === code) ?? results.at(-1);
}

export function stateOf(results: readonly PartResult[], { code }: Checkout): PartState {
  const last = decisiveOf(results, code);
  if (last === undefined) return "missing";
  if (last.failure !== undefined) return "failed";
  return last.code === code ? "passed" : "outdated";
}

export function resultLine(part: Part, results: readonly PartResult[], checkout: Checkout): string {
  const start = `${stateOf(results, checkout).padEnd(9)}${part.name}`;
  const last = decisiveOf(results, checkout.code);
  if (last === undefined) return start;
  const failedRuns = results
    .slice(0, results.indexOf(last))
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
export function objections(
  directory: string,
  parts: readonly Part[],
  checkout: Checkout,
): string[] {
  const states = parts.map((part) => stateOf(resultsOf(directory, part), checkout));
  const counted = (state: PartState, text: string): string[] => {
    const { length } = states.filter((each) => each === state);
    return length === 0 ? [] : [`${length} of ${states.length} parts ${text}`];
  };
  return [
    ...counted("failed", "failed"),
    ...counted("missing", "did not run"),
    ...counted("outdated", "passed only on the code of another commit"),
    ...checkout.changes.slice(0, 1).map((path) => `${path} is not committed`),
  ];
}
