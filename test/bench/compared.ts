/**
 * Benchmark helpers that alternate two measurements and report their ratio, and that measure what a new data type costs
 * workloads that do not use it.
 */
import { elapse } from "../support/run/time.ts";
import { runLoad } from "./load.ts";
import { type Programs, progress } from "./pair.ts";
import { median, times } from "./report.ts";
import { BenchServer } from "./server.ts";

/** The median of the ratios, and their range. The two take turns in being first. */
export async function compared(name: string, rounds: number, ...sides: (() => Promise<number>)[]) {
  progress(name);
  const ratios = [];
  for (let round = 0; round <= rounds; round++) {
    const figures = [];
    for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) figures[side] = await sides[side]();
    if (round > 0) ratios.push(figures[0] / figures[1]);
  }
  return [name, ...[median(ratios), Math.min(...ratios), Math.max(...ratios)].map(times)];
}

export function throughput(programs: Programs, server, line: string, requests = 400_000) {
  return async () =>
    (await runLoad(programs.benchmark, server, { args: line.split(" "), pipeline: 16, requests }))
      .perSecond;
}

/** Returns no rows without `--release`. */
export async function comparedWithRelease(rounds: number, programs: Programs) {
  if (programs.release === undefined) return [];
  const commands = [programs.atoll, programs.release];
  const start = (command) => BenchServer.start({ name: "atoll", command, mode: "standalone" });
  const starting = (command) => async () => {
    const server = await start(command);
    await server.stop();
    return server.startMs;
  };
  const rows = [await compared("time: start by release", rounds * 8, ...commands.map(starting))];
  const servers = [];
  try {
    for (const command of commands) servers.push(await start(command));
    await elapse(10_000);
    rows.push([
      "own MB when idle: this, release",
      ...servers.map(({ ownBytes }) => (ownBytes / 1e6).toFixed(2)),
      "",
    ]);
    for (const line of ["SET __rand_int__ v", "GET __rand_int__", "HSET h __rand_int__ v"]) {
      const sides = servers.map((server) => throughput(programs, server, line));
      rows.push(await compared(`throughput: ${line.split(" ")[0]} by release`, rounds, ...sides));
    }
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
  return rows;
}
