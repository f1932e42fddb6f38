/**
 * How long large jobs delay other clients: the longest wait for a PING at both servers, and Atoll's longest turn of the
 * event loop in processor time, which depends less on what else the machine does.
 */
import { Prng } from "../../src/base/prng.ts";
import { type Argument, RespClient } from "../support/clients/resp-client.ts";
import { pace } from "../support/run/time.ts";
import { until } from "../support/servers/server.ts";
import { meterFields } from "../support/servers/turns.ts";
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

const TURN_MS_MAX = 10;
const JOB_WITHIN_MS = 600_000;
const MEMBERS_PER_COMMAND = 500;
const PIPELINE = 20;

export const WITH_DEBUG = ["--enable-debug-command", "yes"];

export interface Delay {
  readonly waitMs: number;
  /** 0 for redis-server, which does not measure its turns. */
  readonly turnMs: number;
}

export const DELAY_HEADER = ["redis wait", "atoll wait", "ratio", "atoll turn", "bar"] as const;

/** Returns how long another client had to wait while `job` ran. */
export async function delayOf(server: BenchServer, job: () => Promise<unknown>): Promise<Delay> {
  const client = await RespClient.connect({ port: server.port });
  const hasMeter = server.name === "atoll";
  if (hasMeter) await client.must("DEBUG", "TURN-LENGTH", "START");
  let isRunning = true;
  let waitMs = 0;
  const ping = async (): Promise<void> => {
    while (isRunning) {
      const sentMs = performance.now();
      await client.call("PING");
      waitMs = Math.max(waitMs, performance.now() - sentMs);
      await pace(1);
    }
  };
  await Promise.all([ping(), job().finally(() => (isRunning = false))]);
  const turnUs = hasMeter ? (await meterFields(client, "STOP")).get("longest-cpu-us") : 0;
  client.close();
  return { waitMs, turnMs: Number(turnUs) / 1000 };
}

/** Returns the cells below `DELAY_HEADER`, with the medians of all rounds. */
export function delayCells(found: Record<Side, readonly Delay[]>, turnMsMax: number): string[] {
  const wait = (side: Side): number => median(found[side].map(({ waitMs }) => waitMs));
  const turnMs = median(found.atoll.map((delay) => delay.turnMs));
  return [
    ...SIDES.map((side) => wait(side).toFixed(1)),
    times(wait("atoll") / wait("redis")),
    turnMs.toFixed(1),
    verdict(turnMs <= turnMsMax, `<= ${turnMsMax}`),
  ];
}

/** Waits until INFO has this line. */
export function untilInfo(client: RespClient, line: string): Promise<void> {
  const isShown = async () => String(await client.must("INFO")).includes(`\n${line}\r`);
  return until(isShown, JOB_WITHIN_MS, () => line);
}

interface Stage {
  readonly client: RespClient;
  /** Members of the large set. */
  readonly size: number;
  /** Another server of the same kind. */
  readonly other: RespClient;
  readonly otherPort: number;
}

interface Job {
  readonly name: string;
  /** Not measured. Both servers are empty before. */
  readonly prepare?: (stage: Stage) => Promise<unknown>;
  readonly run: (stage: Stage) => Promise<unknown>;
}

async function fillSet({ client, size }: Stage): Promise<void> {
  for (let from = 0; from < size; from += MEMBERS_PER_COMMAND * PIPELINE) {
    const member = (at: number): string => `member:${from + at}`;
    const command = (_: unknown, line: number): string[] => [
      ...["SADD", "large"],
      ...Array.from({ length: MEMBERS_PER_COMMAND }, (_, at) =>
        member(line * MEMBERS_PER_COMMAND + at),
      ),
    ];
    await client.pipeline(Array.from({ length: PIPELINE }, command));
  }
}

function removal(name: string, ...command: Argument[]): Job {
  const run = async ({ client }: Stage): Promise<void> => {
    await client.must(...command);
    await until(async () => (await client.must("DBSIZE")) === 0, JOB_WITHIN_MS);
    await untilInfo(client, "lazyfree_pending_objects:0");
  };
  return { name, prepare: fillSet, run };
}

function randomCommand(random: Prng, size: number): Argument[] {
  const below = (limit: number): number => random.below(limit);
  const keys = Math.ceil(size / 5);
  const member = `member:${below(2 * size)}`;
  return random.pick<() => Argument[]>([
    () => ["SET", `k${below(keys)}`, "v".repeat(below(200))],
    () => ["GET", `key:${below(keys)}`],
    () => ["SADD", "large", member],
    () => ["SREM", "large", member],
    () => ["SISMEMBER", "large", member],
    () => ["SPOP", "large"],
    () => ["SRANDMEMBER", "large", 5],
    () => ["SSCAN", "large", below(2 ** 31), "COUNT", 50],
    () => ["HSET", `h${below(1000)}`, `f${below(500)}`, "value"],
    () => ["LPUSH", `l${below(1000)}`, "element"],
    () => ["RPOP", `l${below(1000)}`],
    () => ["ZADD", `z${below(100)}`, below(1e6), `m${below(5000)}`],
    () => ["ZRANGE", `z${below(100)}`, 0, 20],
    () => ["XADD", `x${below(100)}`, "*", "f", "v"],
    () => ["SCAN", below(2 ** 31)],
    () => ["RANDOMKEY"],
    () => ["EXPIRE", `k${below(keys)}`, 3],
    () => ["UNLINK", `h${below(1000)}`],
  ])();
}

async function mixedLoad({ client, size }: Stage): Promise<void> {
  const random = new Prng(1);
  for (let sent = 0; sent < size; sent += 50) {
    // Returns an error if the previous snapshot is still running.
    if (sent % 100_000 === 0) await client.call("BGSAVE");
    await client.pipeline(Array.from({ length: 50 }, () => randomCommand(random, size)));
  }
  await untilInfo(client, "rdb_bgsave_in_progress:0");
}

async function fillSlot({ client, size }: Stage): Promise<void> {
  for (const [name, ...value] of [["SET", "value"], ["DEL"]] as const) {
    for (let from = 0; from < size / 5; from += 1000) {
      await client.pipeline(
        Array.from({ length: 1000 }, (_, at) => [name, `{t}${from + at}`, ...value]),
      );
    }
  }
}

const JOBS: readonly Job[] = [
  { name: "filling the set", run: fillSet },
  removal("DEL", "DEL", "large"),
  removal("UNLINK", "UNLINK", "large"),
  removal("expiry", "PEXPIRE", "large", 100),
  removal("FLUSHALL ASYNC", "FLUSHALL", "ASYNC"),
  {
    name: "MIGRATE",
    prepare: fillSet,
    run: ({ client, otherPort }) =>
      client.must("MIGRATE", "127.0.0.1", otherPort, "large", 0, JOB_WITHIN_MS),
  },
  {
    name: "loading it as a replica",
    prepare: (stage) => fillSet({ ...stage, client: stage.other }),
    run: async ({ client, otherPort }) => {
      await client.must("REPLICAOF", "127.0.0.1", otherPort);
      await untilInfo(client, "master_link_status:up");
      await client.must("REPLICAOF", "NO", "ONE");
    },
  },
  {
    name: "mixed load and snapshots",
    prepare: async (stage) => {
      await stage.client.must("DEBUG", "POPULATE", Math.ceil(stage.size / 5));
      await fillSet(stage);
    },
    run: mixedLoad,
  },
  { name: "keys of one slot come and go", run: fillSlot },
];

async function runJob(
  job: Job,
  server: BenchServer,
  second: BenchServer,
  size: number,
): Promise<Delay> {
  const client = await RespClient.connect({ port: server.port });
  const other = await RespClient.connect({ port: second.port });
  const stage = { client, other, otherPort: second.port, size };
  await job.prepare?.(stage);
  const delay = await delayOf(server, () => job.run(stage));
  for (const each of [client, other]) {
    await each.must("FLUSHALL");
    await untilInfo(each, "lazyfree_pending_objects:0");
    each.close();
  }
  return delay;
}

export async function measureTurns({ rounds, keys }: Size, programs: Programs): Promise<void> {
  const rows: string[][] = [["milliseconds", ...DELAY_HEADER]];
  const pair = await startPair("standalone", programs, WITH_DEBUG);
  const others = await startPair("standalone", programs);
  try {
    for (const job of JOBS) {
      progress(`turns: ${job.name}`);
      const found: Record<Side, Delay[]> = { redis: [], atoll: [] };
      for (let round = 0; round < rounds; round++) {
        for (const side of SIDES)
          found[side].push(await runJob(job, pair[side], others[side], keys));
      }
      rows.push([job.name, ...delayCells(found, TURN_MS_MAX)]);
    }
  } finally {
    await Promise.all([stopPair(pair), stopPair(others)]);
  }
  progress("");
  say(`\nThe longest delay of other clients, with a set of ${keys} members\n\n${table(rows)}`);
}
