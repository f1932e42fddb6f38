/**
 * Runs a scenario with several seeds. A failure prints the seed and the last events. To replay it:
 *
 *   ATOLL_SEED=<seed> npx bun test test/simulator -t "<scenario>"
 *
 * ATOLL_SEEDS=<n> runs n seeds of each scenario.
 */

import { test } from "bun:test";
import { effort, orSoak } from "../support/run/effort.ts";
import { Simulation, type SimulationOptions } from "./simulation.ts";

const fullRunsMax = 2;
const timeoutMinMs = 120_000;
const timeoutPerRunMs = 10_000;

export interface ScenarioOptions extends Omit<SimulationOptions, "seed"> {
  /** The number of seeds in the soak. The quick run takes one, and the full run at most `fullRunsMax`. */
  readonly runs: number;
}

export function scenario(
  name: string,
  options: ScenarioOptions,
  body: (simulation: Simulation) => void,
): void {
  const tried = seeds(effort(1, orSoak(Math.min(options.runs, fullRunsMax), options.runs)));
  test(
    name,
    () => {
      for (const seed of tried) {
        const simulation = new Simulation({ ...options, seed });
        try {
          body(simulation);
        } catch (error) {
          console.error(`${simulation.transcript(120)}\n${report(name, seed)}`);
          throw error;
        }
      }
    },
    Math.max(timeoutMinMs, tried.length * timeoutPerRunMs),
  );
}

/** Returns the seed to replay, or the seeds from 1 to `runs`. */
export function seeds(runs: number): number[] {
  const { ATOLL_SEED, ATOLL_SEEDS } = process.env;
  if (ATOLL_SEED !== undefined) return [Number(ATOLL_SEED)];
  const count = ATOLL_SEEDS === undefined ? runs : Number(ATOLL_SEEDS);
  return Array.from({ length: count }, (_, i) => i + 1);
}

/**
 * Returns the seeds from 1 to `count`, after those that are known to reach a rare case. A search then usually ends at once.
 * If a change of the code gives the known seeds another course, the search only takes longer.
 */
export function knownSeedsFirst(known: readonly number[], count: number): number[] {
  return [...new Set([...known, ...Array.from({ length: count }, (_, i) => i + 1)])];
}

function report(name: string, seed: number): string {
  return `seed ${seed}: ATOLL_SEED=${seed} npx bun test test/simulator -t ${JSON.stringify(name)}`;
}
