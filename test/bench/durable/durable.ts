/** The durable mode: its writes beside those of Redis and etcd, its cost for other commands, and its pauses. */

import { readFileSync } from "node:fs";
import { elapse } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { besideRelease } from "../beside-release.ts";
import { type ComparedRow, FLOORS } from "../comparison.ts";
import { CLIENTS, fill, KEYSPACE, type Measured, runLoad } from "../load.ts";
import { type Programs, progress, say } from "../pair.ts";
import { median, percentile, table, times, verdict } from "../report.ts";
import { cpuMsOf } from "../server.ts";
import { startEtcd } from "./etcd.ts";
import { leaseCost, quietReads, writeCost } from "./site-costs.ts";
import { type Shard, type Store, startShard } from "./stores.ts";

interface Plan {
  readonly rounds: number;
  readonly scale: number;
  readonly only: RegExp;
  readonly nodeTimeoutsMs: readonly number[];
}

type Kind = "puts" | "gets";
type ShardName = Parameters<typeof startShard>[1];

const READ_KEYS = 1000;
const WRITE_MS = 1200;
const IDLE_MS = 10_000;
const LOAD_SECONDS = 0.4;
/** Until the runtime has compiled the code. */
const WARM_ROUNDS = 4;
const STALE_READS_RATIO_MIN = 0.95;
const REPLICA_PAUSE_MS_MAX = 100;
/** Beyond the node timeout. */
const PRIMARY_PAUSE_MS_MAX = 3000;

export async function measureDurable(plan: Plan, programs: Programs): Promise<void> {
  const parts = {
    writes,
    reads,
    lease: leaseCost,
    sets: writeCost,
    quiet: quietReads,
    ratios,
    pauses,
  };
  for (const [name, measure] of Object.entries(parts)) {
    if (!plan.only.test(name)) continue;
    progress(`durable: ${name}`);
    const text = await measure(plan, programs);
    progress("");
    say(`\n${text}`);
  }
}

/** Returns the results of each subject. Their order changes with each round. */
async function alternate<Subject, Result>(
  subjects: readonly Subject[],
  rounds: number,
  measure: (subject: Subject) => Promise<Result>,
): Promise<Result[][]> {
  const sides = subjects.map((subject) => ({ subject, results: [] as Result[] }));
  for (let round = 0; round < rounds; round++)
    for (const { subject, results } of round % 2 === 0 ? sides : sides.toReversed())
      results.push(await measure(subject));
  return sides.map(({ results }) => results);
}

/** The mean of the copies. The kernel does not count the file system's journal. */
function writtenBytes({ pids }: Store): number {
  const of = (pid: number): number =>
    Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, "latin1"))![1]);
  return pids.reduce((sum, pid) => sum + of(pid), 0) / pids.length;
}

const WRITE_COLUMNS = ["per second", "p50 µs", "p99 µs", "bytes per copy", "client's µs"];

const digitsOf = (number: number): string => String(number).padStart(12, "0");

/** Each client sends a request when its last one is answered. Returns the figures of `WRITE_COLUMNS`. */
async function callFor(store: Store, clients: number, lengthMs: number, kind: Kind = "puts") {
  const keys = kind === "puts" ? KEYSPACE : READ_KEYS;
  const waitsUs: number[] = [];
  const bytes = writtenBytes(store);
  const cpuMs = cpuMsOf(process.pid);
  const startedMs = performance.now();
  const loops = store[kind].slice(0, clients).map(async (call) => {
    while (performance.now() < startedMs + lengthMs) {
      const digits = digitsOf(Math.floor(Math.random() * keys));
      const sentMs = performance.now();
      await call(`key:${digits}`, `val:${digits}`);
      waitsUs.push(1000 * (performance.now() - sentMs));
    }
  });
  await Promise.all(loops);
  const perSecond = (1000 * waitsUs.length) / (performance.now() - startedMs);
  const totals = [writtenBytes(store) - bytes, 1000 * (cpuMsOf(process.pid) - cpuMs)];
  const each = totals.map((total) => total / waitsUs.length);
  return [perSecond, percentile(waitsUs, 50), percentile(waitsUs, 99), ...each];
}

/** Compares the first store with the others. */
async function rowsOf(
  stores: readonly Store[],
  clients: number,
  { rounds, scale }: Plan,
  kind?: Kind,
) {
  const found = await alternate(stores, rounds, (each) =>
    callFor(each, clients, WRITE_MS * scale, kind),
  );
  const figures = found.map((all) =>
    WRITE_COLUMNS.map((_, at) => median(all.map((one) => one[at]))),
  );
  return figures.map((own, index) => {
    const ratio = figures[0][0] / own[0];
    const bar = index === 0 ? [] : [times(ratio), verdict(ratio > 1, "> 1")];
    return [stores[index].name, `${clients}`, ...own.map((each) => each.toFixed(0)), ...bar];
  });
}

async function writes(plan: Plan, programs: Programs): Promise<string> {
  const { scale } = plan;
  await using stack = new AsyncDisposableStack();
  const stores = [
    await startShard(stack, "durable", programs.atoll),
    await startShard(stack, "redis", programs.redis),
    await startShard(stack, "redis, pipelined", programs.redis),
    await startEtcd(stack, CLIENTS),
  ];
  for (const store of stores) await callFor(store, CLIENTS, 2 * WRITE_MS * scale);
  const rows = [["", "clients", ...WRITE_COLUMNS, "durable is", "bar"]];
  for (const clients of [1, CLIENTS]) rows.push(...(await rowsOf(stores, clients, plan)));
  // Work that follows the last write must not count as idle.
  await elapse(WRITE_MS);
  const before = stores.map(writtenBytes);
  await elapse(IDLE_MS * scale);
  const idle = stores.map(
    (each, at) => `${each.name} ${Math.round(writtenBytes(each) - before[at])}`,
  );
  return (
    `Confirmed writes, three copies; redis gets WAITAOF 1 1 0 after each SET\n\n${table(rows)}` +
    `\nBytes per copy in ${(IDLE_MS * scale) / 1000} idle seconds: ${idle.join(", ")}\n`
  );
}

async function reads(plan: Plan, programs: Programs): Promise<string> {
  await using stack = new AsyncDisposableStack();
  const stores = [
    await startShard(stack, "durable", programs.atoll),
    await startEtcd(stack, CLIENTS),
  ];
  for (const { puts } of stores)
    for (let at = 0; at < READ_KEYS; at++)
      await puts[0](`key:${digitsOf(at)}`, `val:${digitsOf(at)}`);
  await alternate(stores, WARM_ROUNDS, (each) =>
    callFor(each, CLIENTS, WRITE_MS * plan.scale, "gets"),
  );
  const rows = [["", "clients", ...WRITE_COLUMNS, "durable is", "bar"]];
  for (const clients of [1, CLIENTS]) rows.push(...(await rowsOf(stores, clients, plan, "gets")));
  return `Linearizable reads, three copies\n\n${table(rows)}`;
}

async function ratios({ rounds, scale }: Plan, programs: Programs): Promise<string> {
  const start = async (
    stack: AsyncDisposableStack,
    name: ShardName,
    command: readonly string[],
  ) => {
    const shard = await startShard(stack, name, command);
    await fill(shard.servers[0], KEYSPACE);
    return shard;
  };
  const runsOf = async (pair: Shard[], command: string, clients: number) => {
    const args = ["-t", command, "-c", `${clients}`, "-d", "16"];
    const load = (requests: number) => (shard: Shard) =>
      runLoad(programs.benchmark, shard.servers[0], { args, pipeline: 1, requests });
    const [[first]] = await alternate(
      pair,
      1,
      load(Math.round(Math.max(5000, 500 * clients) * scale)),
    );
    const requests = Math.ceil(first.perSecond * LOAD_SECONDS * scale);
    await alternate(pair, WARM_ROUNDS, load(requests));
    return await alternate(pair, 2 * rounds, load(requests));
  };
  // Both sides of a pair are new, so that the runtime's compilers have seen the same.
  const besideTheRelease = async (name: ShardName): Promise<ComparedRow[]> => {
    await using stack = new AsyncDisposableStack();
    const pair = [
      await start(stack, name, programs.atoll),
      await start(stack, name, programs.release!),
    ];
    const compared: ComparedRow[] = [];
    for (const command of ["GET", "SET"]) {
      for (const clients of [CLIENTS, 1]) {
        const runs = await runsOf(pair, command, clients);
        const [ours, theirs] = runs.map((all) => all.map(({ perSecond }) => perSecond));
        const row = `${name}, ${command} -c ${clients}: a second`;
        compared.push({ name: row, floor: FLOORS.throughput, ours, theirs });
      }
    }
    return compared;
  };
  for (const name of programs.release ? (["mode off", "durable"] as const) : [])
    await programs.comparison.judge(await besideTheRelease(name), () => besideTheRelease(name));

  await using stack = new AsyncDisposableStack();
  const rows = [
    ["", "clients", "per second", "against", "by processor time", "range", "ratio", "bar"],
  ];
  const pair = [
    await start(stack, "stale reads", programs.atoll),
    await start(stack, "mode off", programs.atoll),
  ];
  for (const clients of [CLIENTS, 1]) {
    const [ours, theirs] = await runsOf(pair, "GET", clients);
    const quotients = (figure: keyof Measured): number[] =>
      ours.map((each, at) => each[figure] / theirs[at][figure]);
    const rates = quotients("perSecond");
    rows.push([
      `GET, ${pair[0].name} against ${pair[1].name}`,
      `${clients}`,
      ...[ours, theirs].map((all) => median(all.map(({ perSecond }) => perSecond)).toFixed(0)),
      times(1 / median(quotients("cpuMicros"))),
      `${times(Math.min(...rates))} to ${times(Math.max(...rates))}`,
      times(median(rates)),
      verdict(median(rates) >= STALE_READS_RATIO_MIN, `>= ${STALE_READS_RATIO_MIN}`),
    ]);
  }
  return `With redis-benchmark; the median of ${2 * rounds} pairs of runs\n\n${table(rows)}`;
}

/** Kills a server while one client writes. Returns the longest time without a confirmation from then on. */
async function pauseMs(programs: Programs, nodeTimeoutMs: number, victim: number): Promise<number> {
  await using stack = new AsyncDisposableStack();
  const shard = await startShard(stack, "durable", programs.atoll, nodeTimeoutMs);
  await callFor(shard, 1, 500);
  let at = 0;
  const isConfirmed = async (): Promise<boolean> => {
    const reply = await shard.clients[at % 3].call("SET", "key", "value").catch(String);
    if (reply !== "OK") at++;
    return reply === "OK";
  };
  process.kill(shard.pids[victim], "SIGKILL");
  let lastMs = performance.now();
  let longestMs = 0;
  // The moment at which the others declare the failure belongs to it.
  const endMs = lastMs + nodeTimeoutMs + 1000;
  while (lastMs < endMs) {
    await until(
      isConfirmed,
      60_000,
      () => `a write\n${shard.servers.map(({ log }) => log).join("\n")}`,
    );
    longestMs = Math.max(longestMs, performance.now() - lastMs);
    lastMs = performance.now();
  }
  return Math.round(longestMs);
}

async function pauses(plan: Plan, programs: Programs): Promise<string> {
  const [timeoutMs] = plan.nodeTimeoutsMs;
  const rounds = Math.ceil(plan.rounds / 2);
  const pausesOf = (name: string, victim: number) =>
    besideRelease(programs, rounds, async (each, note) => {
      const ms = await pauseMs(each, timeoutMs, victim);
      note(`durable: pause after a kill of ${name}, ms`, ms, FLOORS.waitMs);
      return ms;
    });
  const replica = await pausesOf("a replica", 1);
  const primary = await pausesOf("the primary", 0);
  const row = (name: string, found: number[], barMs: number): string[] => [
    name,
    found.join(", "),
    verdict(Math.max(...found) < barMs, `< ${barMs}`),
  ];
  return `The longest pause of writes after kill -9, node timeout ${timeoutMs}\n\n${table([
    ["", "ms in each round", "bar"],
    row("a replica", replica, REPLICA_PAUSE_MS_MAX),
    row("the primary", primary, timeoutMs + PRIMARY_PAUSE_MS_MAX),
  ])}`;
}
