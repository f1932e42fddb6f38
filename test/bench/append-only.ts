/** Speed with an append-only file: writing it under load, and loading it at the start. */
import { cpSync, mkdtempSync, readdirSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pace } from "../support/time.ts";
import { fill, KEYSPACE, runLoad } from "./load.ts";
import {
  alternate,
  type Programs,
  progress,
  SIDES,
  type Side,
  say,
  startPair,
  stopPair,
  warmUpOf,
} from "./pair.ts";
import { median, medians, SPEED_HEADER, speedRow, table, times, verdict } from "./report.ts";
import { BenchServer } from "./server.ts";
import type { BenchTest } from "./tests.ts";

const appendOnly = ["--appendonly", "yes", "--auto-aof-rewrite-percentage", "0"];
const loadedKeys = 2_000_000;
const loadedWithinMs = 120_000;

const set: BenchTest = {
  name: "SET",
  load: () => ["-t", "set"],
  weight: 1,
  bars: { 1: { throughputMin: 1, cpuMax: 1 }, 16: { throughputMin: 1.5, cpuMax: 0.6 } },
};

export interface AppendOnlyPlan {
  readonly rounds: number;
  /** Factor for the number of requests and keys. */
  readonly scale: number;
}

export async function measureAppendOnly(plan: AppendOnlyPlan, programs: Programs): Promise<void> {
  await measureWriting(plan, programs);
  await measureLoading(plan, programs);
}

async function measureWriting(plan: AppendOnlyPlan, programs: Programs): Promise<void> {
  const rows: string[][] = [[...SPEED_HEADER]];
  for (const policy of ["everysec", "always"]) {
    const pair = await startPair("standalone", programs, [...appendOnly, "--appendfsync", policy]);
    try {
      for (const side of SIDES) await fill(pair[side], KEYSPACE);
      for (const pipeline of [1, 16]) {
        const test = { ...set, name: `SET ${policy}` };
        progress(`${test.name} x${pipeline}`);
        // Each turn with writes waits for the disk.
        const full = policy === "always" ? 50_000 : 250_000;
        const requests = Math.round(full * (pipeline === 1 ? 1 : 8) * plan.scale);
        const load = { test, mode: "standalone", pipeline, requests } as const;
        for (const side of SIDES) await runLoad(programs.benchmark, pair[side], warmUpOf(load));
        const found = await alternate(pair, load, plan.rounds, programs.benchmark);
        rows.push(speedRow(test, pipeline, medians(found.redis), medians(found.atoll)));
      }
    } finally {
      await stopPair(pair);
    }
  }
  progress("");
  say(
    "\nWriting an append-only file (processor time per command; p50 and p99 as redis / atoll)\n\n",
  );
  say(table(rows));
}

/** Both servers load the same files, which redis-server has written. */
async function measureLoading(plan: AppendOnlyPlan, programs: Programs): Promise<void> {
  const rows = [["megabytes per second", "redis", "atoll", "ratio", "bar"]];
  for (const form of ["commands", "RDB base"]) {
    progress(`loading: ${form}`);
    const source = await BenchServer.start({
      name: "redis",
      command: programs.redis,
      mode: "standalone",
      directives: appendOnly,
    });
    const speeds: Record<Side, number[]> = { redis: [], atoll: [] };
    try {
      await fill(source, Math.round(loadedKeys * plan.scale));
      if (form === "RDB base") await rewrite(source);
      for (let round = 0; round < plan.rounds; round++) {
        for (const side of SIDES) speeds[side].push(await load(source.directory, programs[side]));
      }
    } finally {
      await source.stop();
    }
    const [redis, atoll] = [median(speeds.redis), median(speeds.atoll)];
    const bar = verdict(atoll >= redis, ">= 1");
    rows.push([form, redis.toFixed(1), atoll.toFixed(1), times(atoll / redis), bar]);
  }
  progress("");
  say("\nLoading an append-only file\n\n");
  say(table(rows));
}

async function rewrite(server: BenchServer): Promise<void> {
  const client = await server.connect();
  await client.call("BGREWRITEAOF");
  while (!(await client.text("INFO", "persistence")).includes("aof_rewrite_in_progress:0")) {
    await pace(50);
  }
  client.close();
}

/** Starts a server with a copy of the files. Returns how many megabytes per second it has loaded, by its own log. */
async function load(source: string, command: readonly string[]): Promise<number> {
  const directory = mkdtempSync(join(tmpdir(), "atoll-bench-"));
  const files = join(directory, "appendonlydir");
  cpSync(join(source, "appendonlydir"), files, { recursive: true });
  const bytes = readdirSync(files).reduce((sum, name) => sum + statSync(join(files, name)).size, 0);
  const server = await BenchServer.start({
    name: command[0] as string,
    command,
    mode: "standalone",
    directory,
    directives: appendOnly,
  });
  try {
    const deadline = Date.now() + loadedWithinMs;
    for (;;) {
      const [, seconds] = /DB loaded from append only file: ([\d.]+) sec/.exec(server.log) ?? [];
      if (seconds !== undefined) return bytes / 2 ** 20 / Number(seconds);
      if (Date.now() > deadline) throw new Error(`${server.name} does not load:\n${server.log}`);
      await pace(50);
    }
  } finally {
    await server.stop();
  }
}
