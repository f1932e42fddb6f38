/**
 * `npm run bench`: measures Atoll and redis-server alternately, in the same mode. Only the ratios count, because both
 * run on the same machine at the same time.
 */

import { statSync } from "node:fs";
import { parseArgs } from "node:util";
import { executablePath } from "../../build/executable.ts";
import { laterServers, missingLater } from "../support/later-servers.ts";
import { requireTool } from "../support/oracle.ts";
import { elapse } from "../support/time.ts";
import { type AggregateRow, aggregateRows } from "./aggregates.ts";
import { measureAppendOnly } from "./append-only.ts";
import { measureClosedBus } from "./closed-bus.ts";
import { measureFailover } from "./failover.ts";
import { measureForwarding } from "./forwarding.ts";
import { prepare, SYNC_DATA, SYNC_HEADER, type SyncTimes, syncOnce, syncRow } from "./full-sync.ts";
import { measureGrowth } from "./growth.ts";
import { measureLargeReplies } from "./large-replies.ts";
import { fill, KEYSPACE, runLoad } from "./load.ts";
import { measureLongArguments } from "./long-arguments.ts";
import { measureMigration } from "./migration.ts";
import {
  alternate,
  type Programs,
  progress,
  refill,
  SIDES,
  type Side,
  say,
  startPair,
  stopPair,
  warmUpOf,
} from "./pair.ts";
import { measureCost } from "./peers/cost.ts";
import { measureEveryCommand } from "./peers/every-command.ts";
import { measureItems } from "./peers/items.ts";
import { measureRdbFiles } from "./rdb-files.ts";
import {
  BYTES_PER_KEY_MAX,
  IDLE_BYTES_MAX,
  median,
  medians,
  SPEED_HEADER,
  START_MS_MAX,
  speedRow,
  table,
  times,
  verdict,
} from "./report.ts";
import { measureRest } from "./rest.ts";
import { measureRestMemory } from "./rest-memory.ts";
import { measureSaving } from "./saving.ts";
import { measureSentinel } from "./sentinel.ts";
import { BenchServer, type Mode } from "./server.ts";
import { measureSite } from "./site/site.ts";
import { measureStops } from "./stops.ts";
import { type BenchTest, TESTS } from "./tests.ts";
import { measureTls } from "./tls.ts";
import { measureTurns } from "./turns.ts";

const HELP = `usage: npm run bench -- [options]

  --quick            fewer requests, rounds and keys: a first impression
  --rounds N         rounds of each measurement, of which the median counts (default 5)
  --mode MODE        standalone, cluster or both (default both)
  --tests LIST       beside Redis 7.0, Redis 8.8 and Valkey 9.1: cost, items; beside webdis, only if named: rest;
                     beside Redis 7.0: memory, values, start, sync, aof, rdb, tls and the names of commands: get, lpush, zadd, lrange_100 ... (default all)
                     and, only if named: commands (each one, beside the later servers), turns, saving, arguments, replies, growth, failover, stops, migration, sentinel,
                     rest-memory, closed-bus (idle, with and without a secret), forwarding (beside nutcracker), dashboard (needs chromium), site (boxes with atoll up --join)
  --only PATTERN     for cost, items, commands, replies and growth: the rows whose names match this regular expression;
                     for dashboard such names as "open: overview", "nodes: slots" and "keys: node";
                     for site: "founding", "founding, kill", "fourth", "return" and "idle"
  --pipelines LIST   depths of the pipeline (default 1,16,100)
  --keys N           keys for memory, items, saving and migration; members of the set for turns (default 5000000);
                     keys for dashboard (default 10000000)
  --nodes N          nodes for dashboard (default 100)
  --node-timeouts L  list of milliseconds, for failover (default 1000,5000)
  --gap SECONDS      the longest time between the starts of two boxes, for site (default 60)
  --megabytes N      the data when the fourth box comes, for site (default 1024)
  --release PATH     the executable of the last release, for forwarding
`;

interface Plan {
  readonly modes: readonly Mode[];
  readonly tests: readonly BenchTest[];
  readonly pipelines: readonly number[];
  readonly rounds: number;
  readonly withMemory: boolean;
  readonly withValues: boolean;
  readonly withStart: boolean;
  readonly withSync: boolean;
  readonly withAppendOnly: boolean;
  readonly withRdb: boolean;
  readonly withTls: boolean;
  readonly only: RegExp;
  readonly named: readonly Benchmark[];
  readonly nodeTimeoutsMs: readonly number[];
  readonly release: string | undefined;
  readonly keys: number;
  readonly fleet: { readonly nodes: number; readonly keys: number };
  readonly boxes: { readonly gapMsMax: number; readonly megabytes: number };
  /** Factor for the number of requests. */
  readonly scale: number;
}

type Benchmark = (plan: Plan, programs: Programs) => Promise<void>;

/** Those that `parsePlan` does not list take long, so they run only if `--tests` names them. */
const NAMED: ReadonlyMap<string, Benchmark> = new Map<string, Benchmark>([
  ["cost", measureCost],
  ["items", measureItems],
  ["commands", measureEveryCommand],
  ["rest", measureRest],
  ["rest-memory", measureRestMemory],
  ["turns", measureTurns],
  ["saving", measureSaving],
  ["arguments", measureLongArguments],
  ["replies", measureLargeReplies],
  ["growth", measureGrowth],
  ["failover", measureFailover],
  ["stops", measureStops],
  ["migration", measureMigration],
  ["sentinel", measureSentinel],
  ["forwarding", measureForwarding],
  ["closed-bus", measureClosedBus],
  ["site", measureSite],
  // It loads the driver of the browser, which the others do not need.
  [
    "dashboard",
    async (...given) => (await import("./dashboard/dashboard.ts")).measureDashboard(...given),
  ],
]);

const SLICE_REQUESTS = 12_000;
const IDLE_SETTLE_MS = 1_500;
const IDLE_MS = 5_000;

/** Returns enough requests for a run of about two seconds. */
function requestsFor(test: BenchTest, pipeline: number, scale: number): number {
  const full = pipeline === 1 ? 250_000 : pipeline < 50 ? 2_000_000 : 4_000_000;
  return Math.round((full * scale) / test.weight);
}

async function measureSpeed(mode: Mode, plan: Plan, programs: Programs): Promise<void> {
  const pair = await startPair(mode, programs);
  try {
    const rows: string[][] = [[...SPEED_HEADER]];
    for (const side of SIDES) await fill(pair[side], KEYSPACE);
    for (const pipeline of plan.pipelines) {
      for (const test of plan.tests) {
        const requests = requestsFor(test, pipeline, plan.scale);
        const load = { test, mode, pipeline, requests, sliceRequests: SLICE_REQUESTS * pipeline };
        progress(`${mode}: ${test.name} x${pipeline}`);
        for (const side of SIDES) {
          await refill(pair[side], load, programs.benchmark);
          await runLoad(programs.benchmark, pair[side], warmUpOf(load));
        }
        const { redis, atoll } = await alternate(pair, load, plan.rounds, programs.benchmark);
        rows.push(speedRow(test, pipeline, medians(redis), medians(atoll)));
      }
    }
    progress("");
    say(`\nSpeed, ${mode} mode (processor time per command; p50 and p99 as redis / atoll)\n`);
    say(table(rows));
  } finally {
    await stopPair(pair);
  }
}

/** Measures the growth of `used_memory` for small and large values of each type. */
async function measureValues(mode: Mode, plan: Plan, programs: Programs): Promise<void> {
  const found: Record<Side, readonly AggregateRow[]> = { redis: [], atoll: [] };
  for (const side of SIDES) {
    progress(`${mode}: values into ${side}`);
    const server = await BenchServer.start({ name: side, command: programs[side], mode });
    try {
      found[side] = await aggregateRows(server, plan.scale);
    } finally {
      await server.stop();
    }
  }
  progress("");
  const rows = [["bytes of", "redis", "atoll", "ratio", "bar"]];
  for (const [index, { name, bytes, ratioMax }] of found.redis.entries()) {
    const atoll = found.atoll[index]?.bytes ?? 0;
    const ratio = atoll / bytes;
    const bar = ratioMax === undefined ? "" : verdict(ratio <= ratioMax, `<= ${ratioMax}`);
    rows.push([name, bytes.toFixed(1), atoll.toFixed(1), times(ratio), bar]);
  }
  say(`\nBytes per value, ${mode} mode (used_memory)\n`);
  say(table(rows));
}

async function measureMemory(mode: Mode, plan: Plan, programs: Programs): Promise<void> {
  const rows = [["", "redis", "atoll", "ratio", "bar"]];
  const found: Record<string, { used: number; resident: number }> = {};
  for (const side of SIDES) {
    progress(`${mode}: ${plan.keys} keys into ${side}`);
    const server = await BenchServer.start({ name: side, command: programs[side], mode });
    try {
      const used = await server.usedMemoryBytes();
      const resident = server.residentBytes;
      await fill(server, plan.keys);
      found[side] = {
        used: ((await server.usedMemoryBytes()) - used) / plan.keys,
        resident: (server.residentBytes - resident) / plan.keys,
      };
    } finally {
      await server.stop();
    }
  }
  progress("");
  for (const [name, kind] of [
    ["used_memory", "used"],
    ["resident", "resident"],
  ] as const) {
    const redis = found["redis"]?.[kind] ?? 0;
    const atoll = found["atoll"]?.[kind] ?? 0;
    const bar = verdict(atoll <= BYTES_PER_KEY_MAX, `<= ${BYTES_PER_KEY_MAX} B`);
    rows.push([name, redis.toFixed(1), atoll.toFixed(1), times(atoll / redis), bar]);
  }
  say(`\nBytes per key, ${mode} mode (${plan.keys} keys of 16 bytes with values of 16 bytes)\n`);
  say(table(rows));
}

async function measureStart(mode: Mode, plan: Plan, programs: Programs): Promise<void> {
  progress(`${mode}: start-up`);
  const starts: Record<Side, number[]> = { redis: [], atoll: [] };
  const idles: Record<Side, number[]> = { redis: [], atoll: [] };
  const owns: Record<Side, number[]> = { redis: [], atoll: [] };
  const shares: Record<Side, number[]> = { redis: [], atoll: [] };
  for (let round = 0; round < plan.rounds; round += 1) {
    for (const side of SIDES) {
      const server = await BenchServer.start({ name: side, command: programs[side], mode });
      await elapse(IDLE_SETTLE_MS);
      starts[side].push(server.startMs);
      idles[side].push(server.residentBytes);
      const cpuBefore = server.cpuMs;
      await elapse(IDLE_MS);
      shares[side].push(((server.cpuMs - cpuBefore) / IDLE_MS) * 100);
      owns[side].push(server.ownBytes);
      await server.stop();
    }
  }
  progress("");
  const startMs = { redis: median(starts.redis), atoll: median(starts.atoll) };
  const idle = { redis: median(idles.redis), atoll: median(idles.atoll) };
  const size = {
    redis: statSync(programs.redis[0] ?? "").size,
    atoll: statSync(programs.atoll[0] ?? "").size,
  };
  say(`\nAt rest, ${mode} mode\n`);
  say(
    table([
      ["", "redis", "atoll", "bar"],
      [
        "start to first reply, ms",
        startMs.redis.toFixed(1),
        startMs.atoll.toFixed(1),
        verdict(startMs.atoll <= START_MS_MAX, `<= ${START_MS_MAX}`),
      ],
      [
        "idle resident, MB",
        megabytes(idle.redis),
        megabytes(idle.atoll),
        verdict(idle.atoll <= IDLE_BYTES_MAX, `<= ${megabytes(IDLE_BYTES_MAX)}`),
      ],
      ["idle, own memory, MB", megabytes(median(owns.redis)), megabytes(median(owns.atoll)), ""],
      ["idle, % of a core", median(shares.redis).toFixed(2), median(shares.atoll).toFixed(2), ""],
      ["executable, MB", megabytes(size.redis), megabytes(size.atoll), "one file"],
    ]),
  );
}

/** Measures full synchronizations between two Atolls, and between two redis-servers. */
async function measureSync(plan: Plan, programs: Programs): Promise<void> {
  const rows: string[][] = [[...SYNC_HEADER]];
  const primaries = await startPair("standalone", programs);
  const replicas = await startPair("standalone", programs);
  try {
    for (const data of SYNC_DATA) {
      progress(`full synchronization: ${data.name}`);
      for (const side of SIDES) await prepare(primaries[side], data, plan.scale);
      const found: Record<Side, SyncTimes[]> = { redis: [], atoll: [] };
      for (let round = 0; round < plan.rounds; round += 1) {
        for (const side of round % 2 === 0 ? SIDES : [...SIDES].reverse()) {
          found[side].push(await syncOnce(primaries[side], replicas[side]));
        }
      }
      rows.push(syncRow(`${data.keys * plan.scale} ${data.name}`, found.redis, found.atoll));
    }
  } finally {
    await stopPair(primaries);
    await stopPair(replicas);
  }
  progress("");
  say("\nFull synchronization of a replica\n");
  say(table(rows));
}

function megabytes(bytes: number): string {
  return (bytes / (1024 * 1024)).toFixed(1);
}

function parsePlan(argv: readonly string[]): Plan | undefined {
  const { values } = parseArgs({
    args: [...argv],
    options: {
      quick: { type: "boolean", default: false },
      rounds: { type: "string" },
      mode: { type: "string", default: "both" },
      tests: { type: "string" },
      only: { type: "string", default: "" },
      pipelines: { type: "string", default: "1,16,100" },
      keys: { type: "string" },
      nodes: { type: "string" },
      "node-timeouts": { type: "string", default: "1000,5000" },
      gap: { type: "string" },
      megabytes: { type: "string" },
      release: { type: "string" },
      help: { type: "boolean", short: "h" },
    },
  });
  if (values.help) return undefined;
  const modes = (["standalone", "cluster"] as const).filter(
    (each) => values.mode === "both" || values.mode === each,
  );
  if (modes.length === 0) throw new Error(`--mode is standalone, cluster or both`);
  const all = [
    ...TESTS.map(({ name }) => name.toLowerCase()),
    "memory",
    "values",
    "start",
    "sync",
    "aof",
    "rdb",
    "tls",
  ];
  const missing = missingLater(laterServers);
  if (missing === undefined) all.push("cost", "items");
  else if (values.tests === undefined) say(`Leaving out cost and items: ${missing}\n`);
  const tests = values.tests?.toLowerCase().split(",") ?? all;
  for (const test of tests) {
    if (!all.includes(test) && !NAMED.has(test)) throw new Error(`--tests knows no "${test}"`);
  }
  return {
    modes,
    tests: TESTS.filter(({ name }) => tests.includes(name.toLowerCase())),
    pipelines: values.pipelines.split(",").map((text) => count("--pipelines", text)),
    rounds: count("--rounds", values.rounds ?? (values.quick ? "3" : "5")),
    withMemory: tests.includes("memory"),
    withValues: tests.includes("values"),
    withStart: tests.includes("start"),
    withSync: tests.includes("sync"),
    withAppendOnly: tests.includes("aof"),
    withRdb: tests.includes("rdb"),
    withTls: tests.includes("tls"),
    only: new RegExp(values.only, "i"),
    named: tests.flatMap((name) => NAMED.get(name) ?? []),
    nodeTimeoutsMs: values["node-timeouts"]
      .split(",")
      .map((text) => count("--node-timeouts", text)),
    release: values.release,
    keys: count("--keys", values.keys ?? (values.quick ? "500000" : "5000000")),
    fleet: {
      nodes: count("--nodes", values.nodes ?? (values.quick ? "10" : "100")),
      keys: count("--keys", values.keys ?? (values.quick ? "500000" : "10000000")),
    },
    boxes: {
      gapMsMax: 1000 * count("--gap", values.gap ?? (values.quick ? "2" : "60")),
      megabytes: count("--megabytes", values.megabytes ?? (values.quick ? "50" : "1024")),
    },
    scale: values.quick ? 0.3 : 1,
  };
}

function count(name: string, text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 1) throw new Error(`${name}: not a count: "${text}"`);
  return value;
}

async function main(argv: readonly string[]): Promise<number> {
  try {
    const plan = parsePlan(argv);
    if (plan === undefined) {
      say(HELP);
      return 0;
    }
    const programs: Programs = {
      redis: [requireTool("redis-server")],
      atoll: [executablePath(), "server"],
      benchmark: requireTool("redis-benchmark"),
    };
    if (plan.withSync) await measureSync(plan, programs);
    for (const mode of plan.modes) {
      if (plan.tests.length > 0) await measureSpeed(mode, plan, programs);
      if (plan.withMemory) await measureMemory(mode, plan, programs);
      if (plan.withValues) await measureValues(mode, plan, programs);
      if (plan.withStart) await measureStart(mode, plan, programs);
    }
    if (plan.withAppendOnly) await measureAppendOnly(plan, programs);
    if (plan.withRdb) await measureRdbFiles(plan, programs);
    if (plan.withTls) await measureTls(plan, programs);
    for (const measure of plan.named) await measure(plan, programs);
    return 0;
  } catch (error) {
    progress("");
    process.stderr.write(`bench: ${error instanceof Error ? error.message : String(error)}\n`);
    return 1;
  }
}

process.exit(await main(process.argv.slice(2)));
