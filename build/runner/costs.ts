/** Reads and writes the tables of what each test file costs. The runner schedules by them. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../tools.ts";

/** Both times are in seconds. */
export interface Cost {
  /** The time of the test process, and of all that it has started. */
  readonly processor: number;
  readonly elapsed: number;
}

export interface Measurement extends Cost {
  readonly path: string;
  /** False without a cgroup. The processor time then lacks the processes that have outlived their parents. */
  readonly hasDaemons: boolean;
}

export type Costs = ReadonlyMap<string, Cost>;

/** Cheaper files are not recorded, because their figures are mostly noise. */
const RECORDED_SECONDS_MIN = 1;
const HEADING = "processor\telapsed\tfile";

export function costsPath(isFull: boolean): string {
  return join(root, "test", isFull ? "costs-full.tsv" : "costs-quick.tsv");
}

export function readCosts(path: string): Costs {
  const costs = new Map<string, Cost>();
  const lines = existsSync(path) ? readFileSync(path, "utf8").split("\n") : [];
  for (const [index, line] of lines.map((each) => each.trim()).entries()) {
    if (line === "" || line === HEADING) continue;
    const [, processor, elapsed, file] = /^(\d+\.\d)\t(\d+\.\d)\t(.+)$/.exec(line) ?? [];
    if (file === undefined)
      throw new Error(
        `line ${index + 1} of ${path} does not have two times and a file: restore the table with git`,
      );
    costs.set(file, { processor: Number(processor), elapsed: Number(elapsed) });
  }
  return costs;
}

/** Leaves out cheap files, and files that were deleted. */
export function writeCosts(path: string, costs: Costs): void {
  const lines = [...costs]
    .filter(
      ([file, cost]) => weightOf(cost) >= RECORDED_SECONDS_MIN && existsSync(join(root, file)),
    )
    .sort(([left], [right]) => (left < right ? -1 : 1))
    .map(([file, cost]) => `${cost.processor.toFixed(1)}\t${cost.elapsed.toFixed(1)}\t${file}\n`);
  writeFileSync(path, `${HEADING}\n${lines.join("")}`);
}

/**
 * Returns for how many seconds a file occupies a test process, which gets about half a core. A file may also just wait.
 */
function weightOf({ processor, elapsed }: Cost): number {
  return Math.max(2 * processor, elapsed);
}

/**
 * Returns the text of a file for `bun test --timings`. Bun divides the files among processes and shards by it, and
 * begins with the longest. It depends on nothing but the table, so that all machines cut the same shards.
 */
export function timingsOf(files: readonly string[], costs: Costs): string {
  const entries = files.map((file) => {
    const cost = costs.get(file);
    return [
      file,
      Math.round(1000 * (cost === undefined ? RECORDED_SECONDS_MIN / 4 : weightOf(cost))),
    ];
  });
  return JSON.stringify({ version: 1, files: Object.fromEntries(entries) });
}
