/** Both servers side by side: starting them, measuring them alternately, and showing what is being measured. */
import { type Load, type Measured, runLoad } from "./load.ts";
import { BenchServer, type Mode } from "./server.ts";
import { TESTS } from "./tests.ts";

export interface Programs {
  readonly redis: readonly string[];
  readonly atoll: readonly string[];
  readonly benchmark: string;
}

/** How much a benchmark measures. */
export interface Size {
  readonly rounds: number;
  readonly keys: number;
}

export interface Pair {
  readonly redis: BenchServer;
  readonly atoll: BenchServer;
}

export type Side = keyof Pair;

export const SIDES = ["redis", "atoll"] as const;
/** Returns a load whose results are ignored: it lets the code of this command be compiled and fills the caches. */
export function warmUpOf(load: Load): Load {
  return { ...load, requests: Math.round(load.requests / 2) };
}

/**
 * Measures both servers alternately. A round consists of slices, each of which starts with the other server: the speed
 * of a shared machine changes within seconds, by more than the servers differ without a pipeline.
 */
export async function alternate(
  pair: Pair,
  load: Load,
  rounds: number,
  benchmark: string,
): Promise<Record<Side, Measured[]>> {
  const results: Record<Side, Measured[]> = { redis: [], atoll: [] };
  const count = Math.max(1, Math.floor(load.requests / (load.sliceRequests ?? load.requests)));
  const slice = { ...load, requests: Math.round(load.requests / count) };
  for (let round = 0; round < rounds; round += 1) {
    const slices: Record<Side, Measured[]> = { redis: [], atoll: [] };
    for (let index = round * count; index < (round + 1) * count; index += 1) {
      for (const side of index % 2 === 0 ? SIDES : [...SIDES].reverse()) {
        await refill(pair[side], slice, benchmark);
        slices[side].push(await runLoad(benchmark, pair[side], slice));
      }
    }
    for (const side of SIDES) results[side].push(joined(slices[side]));
  }
  return results;
}

/** Returns the result of a round whose slices have the same number of requests. */
function joined(slices: readonly Measured[]): Measured {
  const mean = (of: (slice: Measured) => number): number =>
    slices.reduce((sum, slice) => sum + of(slice), 0) / slices.length;
  return {
    perSecond: 1 / mean(({ perSecond }) => 1 / perSecond),
    cpuMicros: mean(({ cpuMicros }) => cpuMicros),
    p50Ms: mean(({ p50Ms }) => p50Ms),
    p99Ms: mean(({ p99Ms }) => p99Ms),
  };
}

/** Adds the data that the run will remove or read. */
export async function refill(server: BenchServer, load: Load, benchmark: string): Promise<void> {
  const { prepare } = load.test;
  if (prepare !== undefined) {
    const client = await server.connect();
    await client.call(...prepare);
    client.close();
  }
  const filler = TESTS.find(({ name }) => name === load.test.filledBy);
  if (filler === undefined) return;
  await runLoad(benchmark, server, {
    ...load,
    test: filler,
    pipeline: Math.max(16, load.pipeline),
  });
}

export async function startPair(
  mode: Mode,
  programs: Programs,
  directives: readonly string[] = [],
): Promise<Pair> {
  const redis = await BenchServer.start({
    name: "redis",
    command: programs.redis,
    mode,
    directives,
  });
  try {
    const atoll = await BenchServer.start({
      name: "atoll",
      command: programs.atoll,
      mode,
      directives,
    });
    return { redis, atoll };
  } catch (error) {
    await redis.stop();
    throw error;
  }
}

export async function stopPair(pair: Pair): Promise<void> {
  await Promise.all([pair.redis.stop(), pair.atoll.stop()]);
}

export function say(text: string): void {
  process.stdout.write(text);
}

/** Shows what is being measured: on a terminal in one line that is overwritten, otherwise in separate lines. */
export function progress(text: string): void {
  const { stderr } = process;
  if (stderr.isTTY) stderr.write(`\r\x1b[K${text === "" ? "" : `${text}...`}`);
  else if (text !== "") stderr.write(`${text}...\n`);
}
