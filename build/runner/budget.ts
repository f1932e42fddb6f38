/** Lists what a run of the tests has cost, and compares its elapsed time with the budget. It fails no run. */
import type { Measurement } from "./costs.ts";

/** The elapsed minutes that a whole run may take on two cores. */
export const BUDGET_MINUTES = { quick: 6, full: 31 };

const COSTLIEST_FILES = 20;

export function costliestLines(measurements: readonly Measurement[]): string[] {
  const column = (seconds: number): string => `${seconds.toFixed(1).padStart(7)} s`;
  const lines = measurements
    .toSorted((left, right) => right.processor - left.processor)
    .slice(0, COSTLIEST_FILES)
    .map(({ path, processor, elapsed }) => `${column(processor)}  ${column(elapsed)}  ${path}`);
  return [`processor    elapsed  the costliest of ${measurements.length} files`, ...lines];
}

/** A run of only some files has no budget. */
export function totalLines(
  measurements: readonly Measurement[],
  elapsedMinutes: number,
  budgetMinutes?: number,
): string[] {
  const total = measurements.reduce((sum, { processor }) => sum + processor, 0);
  const lines = [`processor time of the tests: ${total.toFixed(0)} s`];
  if (measurements.some(({ hasDaemons }) => !hasDaemons))
    lines.push(
      "that leaves out daemons and killed boxes, because the run could not create a cgroup",
    );
  const elapsed = `elapsed time of the run: ${elapsedMinutes.toFixed(1)} min`;
  if (budgetMinutes === undefined) return [...lines, elapsed];
  const verdict = elapsedMinutes > budgetMinutes ? "OVER" : "within";
  return [...lines, `${elapsed}, ${verdict} the budget of ${budgetMinutes} min`];
}
