/**
 * `npm run bench`: measures Atoll and its peers alternately, in the same arrangement. Only the ratios count, because all
 * run on the same machine at the same time.
 */

import { statSync } from "node:fs";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { executablePath } from "../../build/executable.ts";
import { elapse } from "../support/run/time.ts";
import { laterProgram, laterServers, missingLater } from "../support/servers/later-servers.ts";
import { requireTool } from "../support/servers/oracle.ts";
import { type AggregateRow, aggregateRows } from "./aggregates.ts";
import { measureBackup } from "./backup.ts";
import { besideRelease } from "./beside-release.ts";
import { measureClosedBus } from "./closed-bus.ts";
import { Comparison, FLOORS } from "./comparison.ts";
import { measureDurable } from "./durable/durable.ts";
import { measureFailover } from "./failover.ts";
import { measureForwarding } from "./forwarding.ts";
import { prepare, SYNC_DATA, SYNC_HEADER, type SyncTimes, syncOnce, syncRow } from "./full-sync.ts";
import { measureGrowth } from "./growth.ts";
import { measureJson } from "./json.ts";
import { measureLargeReplies } from "./large-replies.ts";
import { fill } from "./load.ts";
import { measureLongArguments } from "./long-arguments.ts";
import { measureMigration } from "./migration.ts";
import { type Programs, progress, SIDES, type Side, say, startPair, stopPair } from "./pair.ts";
import { measureChangingLoad } from "./peers/changing-load.ts";
import { measureCost } from "./peers/cost.ts";
import { measureEveryCommand } from "./peers/every-command.ts";
import { measureFiles } from "./peers/files.ts";
import { measureItems } from "./peers/items.ts";
import { measureLight } from "./peers/light.ts";
import { measureRdbFiles } from "./rdb-files.ts";
import {
  BYTES_PER_KEY_MAX,
  IDLE_BYTES_MAX,
  median,
  START_MS_MAX,
  table,
  times,
  verdict,
} from "./report.ts";
import { measureRest } from "./rest.ts";
import { measureRestMemory } from "./rest-memory.ts";
import { measureSaving } from "./saving.ts";
import { measureSentinel } from "./sentinel.ts";
import { measureSeries } from "./series.ts";
import { BenchServer, type Mode } from "./server.ts";
import { measureCapacity } from "./site/capacity.ts";
import { measureSiteMemory } from "./site/memory.ts";
import { measureOutage } from "./site/outage.ts";
import { measureSite } from "./site/site.ts";
import { measureWear } from "./site/wear.ts";
import { measureStops } from "./stops.ts";
import { measureThreeShards } from "./three-shards.ts";
import { measureTurns } from "./turns.ts";
import { measureUplink } from "./uplink/uplink.ts";

const HELP = `usage: npm run bench -- [options]

  --quick            fewer requests, rounds and keys: a first impression
  --rounds N         rounds of each measurement, of which the median counts (default 5)
  --mode MODE        standalone, cluster or both, for memory, values and start (default cluster)
  --tests LIST       (default light,cost,files,items,start)
                     beside Redis 8.8 and Valkey 9.1: light, cost, commands (each one), files, items;
                     beside Redis 8.8: start, memory, values, sync, rdb, turns, saving, arguments, failover, stops, json, series,
                     migration, sentinel, three-shards, rest (with webdis), forwarding (with nutcracker), durable (with etcd), wear (needs root);
                     alone: replies, growth, rest-memory, closed-bus, dashboard (needs chromium), site, capacity, backup, uplink;
                     beside a steady load: changing-load (takes half an hour);
                     beside etcd: outage (needs root);
                     beside --release: site-memory (takes two hours)
  --profile FOLDER   for light and cost: leaves a profile of Atoll's processes for each row there (needs perf)
  --logs FOLDER      for outage: leaves the logs of the boxes and nodes of each round there
  --only PATTERN     for light, cost, items, commands, replies, growth, capacity and wear: the rows whose names match this regular expression;
                     for dashboard such names as "open: overview", "nodes: slots", "keys: node" and "sites";
                     for site: "founding", "founding, kill", "fourth", "return", "restarts", "consumers", "checks" and "idle";
                     for outage such names as "crash, one shard", "crash, 1.5 million keys" and "power cut, durable";
                     for uplink: "backlog" and "idle" (these need vde-switch and vde-wirefilter), "outage" and "cost";
                     for durable: "writes", "reads", "lease", "sets", "quiet", "ratios" and "pauses";
                     for wear also "latency";
                     for site-memory: "idle" sends no requests
  --keys N           keys for memory, items, saving and migration; members of the set for turns (default 5000000);
                     keys for dashboard (default 10000000)
  --nodes N          nodes for dashboard (default 100)
  --node-timeouts L  list of milliseconds, for failover (default 1000,5000); durable takes the first
  --gap SECONDS      the longest time between the starts of two boxes, for site (default 60)
  --megabytes N      the data for "fourth", "restarts", "consumers" and "checks" of site (default 1024)
  --box-memory LIST  the megabytes of each of three equal boxes, for capacity (default 512,1024,2048)
  --minutes N        the length of site-memory (default 120, at least 3)
  --release PATH     the executable of the last release. The run then fails if a row is worse than in that release,
                     beyond the noise. A missed goal is only reported

ATOLL_BINARY names the executable to measure (default build/out/atoll).
`;

interface Plan {
  readonly modes: readonly Mode[];
  readonly rounds: number;
  readonly only: RegExp;
  readonly named: readonly Benchmark[];
  readonly nodeTimeoutsMs: readonly number[];
  readonly profile: string | undefined;
  readonly logs: string | undefined;
  readonly release: string | undefined;
  readonly keys: number;
  readonly boxMegabytes: readonly number[];
  readonly minutes: number;
  readonly fleet: { readonly nodes: number; readonly keys: number };
  readonly boxes: { readonly gapMsMax: number; readonly megabytes: number };
  /** Factor for the number of requests. */
  readonly scale: number;
}

type Benchmark = (plan: Plan, programs: Programs) => Promise<void>;

function inModes(
  measure: (mode: Mode, plan: Plan, programs: Programs) => Promise<void>,
): Benchmark {
  return async (plan, programs) => {
    for (const mode of plan.modes) await measure(mode, plan, programs);
  };
}

const NAMED: ReadonlyMap<string, Benchmark> = new Map<string, Benchmark>([
  ["light", measureLight],
  ["changing-load", measureChangingLoad],
  ["cost", measureCost],
  ["files", measureFiles],
  ["start", inModes(measureStart)],
  ["memory", inModes(measureMemory)],
  ["values", inModes(measureValues)],
  ["sync", measureSync],
  ["rdb", measureRdbFiles],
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
  ["durable", measureDurable],
  ["backup", measureBackup],
  ["uplink", measureUplink],
  ["json", measureJson],
  ["series", measureSeries],
  ["stops", measureStops],
  ["migration", measureMigration],
  ["sentinel", measureSentinel],
  ["forwarding", measureForwarding],
  ["three-shards", measureThreeShards],
  ["closed-bus", measureClosedBus],
  ["site", measureSite],
  ["outage", measureOutage],
  ["capacity", measureCapacity],
  ["wear", measureWear],
  ["site-memory", measureSiteMemory],
  // It loads the driver of the browser, which the others do not need.
  [
    "dashboard",
    async (...given) => (await import("./dashboard/dashboard.ts")).measureDashboard(...given),
  ],
]);

const IDLE_SETTLE_MS = 1_500;
const IDLE_MS = 5_000;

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
  const atRest = async (name: Side, command: readonly string[]) => {
    const server = await BenchServer.start({ name, command, mode });
    await elapse(IDLE_SETTLE_MS);
    const { startMs, residentBytes, cpuMs } = server;
    await elapse(IDLE_MS);
    const percent = ((server.cpuMs - cpuMs) / IDLE_MS) * 100;
    const { ownBytes } = server;
    await server.stop();
    return { startMs, residentBytes, percent, ownBytes };
  };
  const rounds = await besideRelease(programs, plan.rounds, async (each, note) => {
    const redis = each === programs ? await atRest("redis", programs.redis) : undefined;
    const atoll = await atRest("atoll", each.atoll);
    note(`${mode}: start to first reply, ms`, atoll.startMs, FLOORS.workMs);
    note(`${mode}: idle, own MB`, atoll.ownBytes / 2 ** 20, FLOORS.megabytes);
    note(`${mode}: idle, % of a core`, atoll.percent, FLOORS.percentOfCore);
    return { redis, atoll };
  });
  progress("");
  const mediansOf = (figure: string): Record<Side, number> => ({
    redis: median(rounds.map(({ redis }) => redis[figure])),
    atoll: median(rounds.map(({ atoll }) => atoll[figure])),
  });
  const startMs = mediansOf("startMs");
  const idle = mediansOf("residentBytes");
  const own = mediansOf("ownBytes");
  const share = mediansOf("percent");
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
      ["idle, own memory, MB", megabytes(own.redis), megabytes(own.atoll), ""],
      ["idle, % of a core", share.redis.toFixed(2), share.atoll.toFixed(2), ""],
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
      mode: { type: "string", default: "cluster" },
      tests: { type: "string", default: "light,cost,files,items,start" },
      profile: { type: "string" },
      logs: { type: "string" },
      only: { type: "string", default: "" },
      keys: { type: "string" },
      nodes: { type: "string" },
      "node-timeouts": { type: "string", default: "1000,5000" },
      minutes: { type: "string", default: "120" },
      "box-memory": { type: "string" },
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
  const tests = values.tests.toLowerCase().split(",");
  for (const test of tests) if (!NAMED.has(test)) throw new Error(`--tests knows no "${test}"`);
  return {
    modes,
    rounds: count("--rounds", values.rounds ?? (values.quick ? "3" : "5")),
    only: new RegExp(values.only, "i"),
    named: tests.flatMap((name) => NAMED.get(name) ?? []),
    nodeTimeoutsMs: values["node-timeouts"]
      .split(",")
      .map((text) => count("--node-timeouts", text)),
    boxMegabytes: (values["box-memory"] ?? (values.quick ? "384" : "512,1024,2048"))
      .split(",")
      .map((text) => count("--box-memory", text)),
    release: values.release,
    minutes: count("--minutes", values.minutes),
    profile: values.profile,
    logs: values.logs,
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
    const missing = missingLater(laterServers);
    if (missing !== undefined) throw new Error(missing);
    const executable = resolve(process.env["ATOLL_BINARY"] ?? executablePath());
    process.env["ATOLL_BINARY"] = executable;
    const programs: Programs = {
      redis: [laterProgram("redis8")],
      release: plan.release === undefined ? undefined : [resolve(plan.release), "server"],
      comparison: new Comparison(progress),
      atoll: [executable, "server"],
      benchmark: requireTool("redis-benchmark"),
    };
    for (const measure of plan.named) await measure(plan, programs);
    const report = programs.comparison.report();
    if (plan.release !== undefined && report === "")
      throw new Error("these benchmarks have no row to compare with --release");
    say(report);
    return programs.comparison.hasFailed ? 1 : 0;
  } catch (error) {
    progress("");
    process.stderr.write(`bench: ${error instanceof Error ? error.message : String(error)}\n`);
    return 1;
  }
}

process.exit(await main(process.argv.slice(2)));
