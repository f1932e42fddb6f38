/** One random schedule for each seed, short and of changing size and kind, so that many seeds can be tried. */

import { burstOptions, runBursts } from "./bursts.ts";
import { runMaintenance } from "./maintenance.ts";
import { asking, runShardSchedule } from "./one-shard.ts";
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
  /** With `--recovery`: the case of `judgeFiles` that applied at each load. */
  readonly cases?: readonly string[];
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
  return attempt(simulation, () => {
    if (kind === 0) runBursts(simulation, 1);
    else if (kind === 1) runOperators(simulation, 5);
    else if (kind === 2) runMaintenance(simulation, 2);
    else {
      const size = { nodes: nodes ?? 4 + (seed % 3), rounds: 1, events: 2 + (seed % 5) };
      runSchedule(simulation, size);
    }
  });
}

/** One primary with two to five replicas that vote. */
export function runShardSeed(seed: number, nodes = 3 + (seed % 4)): SeedResult {
  const isQuick = seed % encodedSeedPeriod !== 0;
  const appendOnly = seed % 7 < 3;
  const hasLazyReplicas = seed % 3 === 0;
  const simulation = new Simulation({
    ...scheduleOptions,
    ...asking,
    seed,
    isQuick,
    appendOnly,
    hasLazyReplicas,
  });
  return attempt(simulation, () => runShardSchedule(simulation, nodes - 1, 1));
}

export function attempt(simulation: Simulation, run: () => void): SeedResult {
  const startMs = simulation.nowMs;
  let error: unknown;
  try {
    run();
  } catch (thrown) {
    error = thrown;
  }
  return { simulation, simulatedMs: simulation.nowMs - startMs, error };
}
