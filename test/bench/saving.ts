/** What a snapshot or a rewrite of the append-only file costs 50 clients that write in pipelines of 16. */
import { RespClient } from "../support/clients/resp-client.ts";
import { fill, parseCsv } from "./load.ts";
import {
  type Programs,
  progress,
  SIDES,
  type Side,
  type Size,
  say,
  startPair,
  stopPair,
} from "./pair.ts";
import { median, table, times, verdict } from "./report.ts";
import type { BenchServer } from "./server.ts";
import { DELAY_HEADER, type Delay, delayCells, delayOf, untilInfo, WITH_DEBUG } from "./turns.ts";

const TURN_MS_MAX = 5;
/** The 99th percentile of Atoll's latencies, against that without a snapshot. */
const P99_RATIO_MAX = 2;

const KINDS = [
  { command: "BGSAVE", ended: "rdb_bgsave_in_progress:0", directives: [] },
  {
    command: "BGREWRITEAOF",
    ended: "aof_rewrite_in_progress:0",
    directives: ["--appendonly", "yes", "--auto-aof-rewrite-percentage", "0"],
  },
] as const;

/** Sends a SET for each key. Returns the 99th percentile of the latencies, in milliseconds. */
async function write(benchmark: string, server: BenchServer, keys: number): Promise<number> {
  const options = ["-p", server.port, "-c", 50, "-P", 16, "-r", keys, "-n", keys, "-d", 16];
  const command = [benchmark, ...options.map(String), "-t", "set", "--csv"];
  return (
    parseCsv(await Bun.spawn(command, { stderr: "ignore" }).stdout.text())?.p99Ms ?? Number.NaN
  );
}

export async function measureSaving({ rounds, keys }: Size, programs: Programs): Promise<void> {
  const rows: string[][] = [
    ["milliseconds", ...DELAY_HEADER, "redis p99", "atoll p99", "to none", "bar"],
  ];
  for (const { command, ended, directives } of KINDS) {
    progress(`${command} under load`);
    const pair = await startPair("standalone", programs, [...WITH_DEBUG, ...directives]);
    const delays: Record<Side, Delay[]> = { redis: [], atoll: [] };
    const during: Record<Side, number[]> = { redis: [], atoll: [] };
    const without: number[] = [];
    try {
      for (const side of SIDES) await fill(pair[side], keys);
      for (let round = 0; round < rounds; round++) {
        without.push(await write(programs.benchmark, pair.atoll, keys));
        for (const side of SIDES) {
          const client = await RespClient.connect({ port: pair[side].port });
          const load = write(programs.benchmark, pair[side], keys);
          const save = () => client.must(command).then(() => untilInfo(client, ended));
          delays[side].push(await delayOf(pair[side], save));
          during[side].push(await load);
          client.close();
        }
      }
    } finally {
      await stopPair(pair);
    }
    const ratio = median(during.atoll) / median(without);
    rows.push([
      command,
      ...delayCells(delays, TURN_MS_MAX),
      ...SIDES.map((side) => median(during[side]).toFixed(2)),
      times(ratio),
      verdict(ratio <= P99_RATIO_MAX, `<= ${P99_RATIO_MAX}`),
    ]);
  }
  progress("");
  say(`\nSaving ${keys} keys under load\n\n${table(rows)}`);
}
