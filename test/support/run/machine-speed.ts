/**
 * A single factor for the machine's speed, by which tests scale node timeouts and wait deadlines. `build/test.ts`
 * measures it before a run, and passes it on as `ATOLL_SLOWNESS`.
 */
import { availableParallelism } from "node:os";
import { isTestRun } from "./effort.ts";

/** A fixed piece of work, which prints how many milliseconds it has taken. */
const WORK = `const startedMs = performance.now();
  const counts = new Map();
  for (let at = 0; at < 2e6; at++) counts.set(at % 9973, (counts.get(at % 4999) ?? 0) + 1);
  console.write(String(performance.now() - startedMs));`;
/** Its time on an idle machine on which a node timeout of one second is enough for the tests. */
const REFERENCE_MS = 75;
const ROUNDS = 3;
const PROCESSES_MAX = 8;
/** Beyond this, the fixed times of the product fail before a node timeout does. */
const SLOWNESS_MAX = 3;

/** Does the work on all cores at once, because one process alone would find a core that others leave free. */
async function measureMs(): Promise<number> {
  const times: number[] = [];
  const run = async () => Number(await Bun.spawn([process.execPath, "-e", WORK]).stdout.text());
  const length = Math.min(availableParallelism(), PROCESSES_MAX);
  for (let round = 0; round < ROUNDS; round++)
    times.push(...(await Promise.all(Array.from({ length }, run))));
  return times.sort((a, b) => a - b)[times.length >> 1]!;
}

/** Returns a multiple of a half, so that the noise of the measurement seldom changes it. */
export function slownessOf(workMs: number): number {
  return Math.min(Math.max(Math.round((2 * workMs) / REFERENCE_MS) / 2, 1), SLOWNESS_MAX);
}

export async function measureSlowness(): Promise<number> {
  const given = process.env["ATOLL_SLOWNESS"];
  if (given === undefined) return slownessOf(await measureMs());
  if (Number(given) >= 1 && Number(given) <= SLOWNESS_MAX) return Number(given);
  throw new Error(`ATOLL_SLOWNESS must be a number from 1 to ${SLOWNESS_MAX}, not "${given}"`);
}

/** Benchmarks must keep the times that they state. */
const slowness = isTestRun ? await measureSlowness() : 1;

/** Returns the time on this machine for one that is enough on a fast, idle machine. */
export function scaled(milliseconds: number): number {
  return Math.round(milliseconds * slowness);
}
