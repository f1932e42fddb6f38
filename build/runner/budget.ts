/**
 * Compares the processor time of a run with its budget and with the recorded costs. It only reports, and fails no run.
 */
import type { Costs, Measurement } from "./costs.ts";

/** The processor seconds that all test files may take, on the machine of the recorded costs. */
export const BUDGET_SECONDS = { quick: 420, full: 4700 };

const COSTLIEST_FILES = 20;
/** A file has grown if it exceeds its recorded time by this factor and by these seconds. Less is noise. */
const GROWTH_FACTOR_MIN = 1.5;
const GROWTH_SECONDS_MIN = 2;
/** With fewer files, a slower machine cannot be told from files that have grown. */
const SAMPLE_FILES_MIN = 10;

/** Returns how much more processor time this machine needs than that of the recorded costs: the median of the files. */
export function machineFactor(measurements: readonly Measurement[], recorded: Costs): number {
  const ratios = measurements.flatMap(({ path, processor }) => {
    const before = recorded.get(path)?.processor ?? 0;
    return before >= 1 ? [processor / before] : [];
  });
  if (ratios.length < SAMPLE_FILES_MIN) return 1;
  return ratios.sort((left, right) => left - right)[ratios.length >> 1] || 1;
}

/** Returns the measurements as the machine of the recorded costs would have made them. */
export function normalized(measurements: readonly Measurement[], factor: number): Costs {
  return new Map(
    measurements.map(({ path, processor, elapsed }) => [
      path,
      { processor: processor / factor, elapsed },
    ]),
  );
}

export function costliestLines(measurements: readonly Measurement[]): string[] {
  const column = (seconds: number): string => `${seconds.toFixed(1).padStart(7)} s`;
  const lines = measurements
    .toSorted((left, right) => right.processor - left.processor)
    .slice(0, COSTLIEST_FILES)
    .map(({ path, processor, elapsed }) => `${column(processor)}  ${column(elapsed)}  ${path}`);
  return [`processor    elapsed  the costliest of ${measurements.length} files`, ...lines];
}

/** Names the files that cost clearly more than their record, and costly files that have none. */
export function grownLines(current: Costs, recorded: Costs): string[] {
  return [...current].flatMap(([path, { processor }]) => {
    const before = recorded.get(path)?.processor ?? 0;
    if (processor < Math.max(before * GROWTH_FACTOR_MIN, before + GROWTH_SECONDS_MIN)) return [];
    const record = recorded.has(path) ? `${before.toFixed(1)} s` : "none";
    return [`grown: ${path} costs ${processor.toFixed(1)} s; recorded: ${record}`];
  });
}

/** A run of only some files has no budget. */
export function totalLines(
  measurements: readonly Measurement[],
  factor: number,
  budgetSeconds?: number,
): string[] {
  const total = measurements.reduce((sum, { processor }) => sum + processor, 0);
  const lines = [`processor time of the tests: ${total.toFixed(0)} s`];
  if (measurements.some(({ hasDaemons }) => !hasDaemons))
    lines.push(
      "that leaves out daemons and killed boxes, because the run could not create a cgroup",
    );
  if (budgetSeconds === undefined) return lines;
  const seconds = total / factor;
  const verdict = seconds > budgetSeconds ? "OVER" : "within";
  return [
    ...lines,
    `the median file without servers took ${factor.toFixed(2)} times its recorded cost, ` +
      "which counts as the speed of this machine",
    `at the recorded speed: ${seconds.toFixed(0)} s, ${verdict} the budget of ${budgetSeconds} s`,
  ];
}
