/** One random schedule for each seed, short and of changing size and kind, so that many seeds can be tried. */

import { burstOptions, runBursts } from "./bursts.ts";
import { runMaintenance } from "./maintenance.ts";
import { runOperators } from "./operators.ts";
import { runSchedule, scheduleOptions } from "./schedule.ts";
import { Simulation, type SimulationOptions } from "./simulation.ts";

/** One of so many seeds encodes its messages. A prime, so that they include all kinds and sizes. */
const encodedSeedPeriod = 31;

export interface SeedResult {
  readonly simulation: { transcript(linesMax?: number): string };
  readonly simulatedMs: number;
  /** Undefined: no rule was broken. */
  readonly error: unknown;
}

/** Without `nodes`, the size of the cluster depends on the seed, and a few seeds have other kinds of schedules. */
export function runSeed(
  seed: number,
  nodes?: number,
  options: Partial<SimulationOptions> = {},
): SeedResult {
  const kind = nodes === undefined ? seed % 32 : -1;
  const isQuick = seed % encodedSeedPeriod !== 0;
  const simulation = new Simulation({
    ...(kind === 0 ? burstOptions : scheduleOptions),
    seed,
    isQuick,
    appendOnly: seed % 7 < 3,
    clocksJump: seed % 11 < 4,
    ...options,
  });
  const startMs = simulation.nowMs;
  let error: unknown;
  try {
    if (kind === 0) runBursts(simulation, 1);
    else if (kind === 1) runOperators(simulation, 5);
    else if (kind === 2) runMaintenance(simulation, 2);
    else {
      const size = { nodes: nodes ?? 4 + (seed % 3), rounds: 1, events: 2 + (seed % 5) };
      runSchedule(simulation, size);
    }
  } catch (thrown) {
    error = thrown;
  }
  return { simulation, simulatedMs: simulation.nowMs - startMs, error };
}
