/** The cost of a durable site's reads and writes, and the wait of its reads beside writers. */
import { hashSlot } from "../../support/clients/hash-slot.ts";
import { otherKernel } from "../../support/faults/other-kernel.ts";
import { freePorts } from "../../support/run/ports.ts";
import { pace } from "../../support/run/time.ts";
import { ownersOf, TestSite } from "../../support/site/site.ts";
import { connect } from "../../support/workloads/confirmed-writes.ts";
import { CLIENTS, KEYSPACE, runLoad, type Target } from "../load.ts";
import type { Programs } from "../pair.ts";
import { median, percentile, table, times, verdict } from "../report.ts";
import { cpuMsOf } from "../server.ts";
import { startShard } from "./stores.ts";

interface Plan {
  readonly rounds: number;
  readonly scale: number;
}

/** The goals are for the processor time with a lease, divided by that of Redis. */
const LOADS = [
  { name: `${CLIENTS} clients`, clients: CLIENTS, pipeline: 1, requests: 40_000, goal: 1 },
  { name: "one client", clients: 1, pipeline: 1, requests: 10_000, goal: 1.1 },
  { name: `${CLIENTS} clients, x16`, clients: CLIENTS, pipeline: 16, requests: 400_000, goal: 0.7 },
];
const WRITE_LOADS = [
  { name: `${CLIENTS} clients`, pipeline: 1, requests: 30_000, goal: 1.5 },
  { name: `${CLIENTS} clients, x16`, pipeline: 16, requests: 200_000, goal: 0.6 },
];
const READS = ["lease", "quorum"];
/** Stale reads need no proof at all, so they show what a lease could save at most. */
const COMPARED = [...READS, "stale"];
/** Until the runtime has compiled the code. */
const WARM_ROUNDS = 4;
const TITLE = "Processor time of three boxes, divided by that of Redis with two replicas";
const WRITERS = 10;
const QUIET_MS = 2000;
const QUIET_GET_MS_MAX = 1;

async function startSite(stack: AsyncDisposableStack, { atoll }: Programs, wrapper: string[] = []) {
  const plainPort = freePorts(10);
  const site = stack.use(
    await TestSite.create({
      executable: atoll[0],
      args: ["--durable", "--plain-port", `${plainPort}`],
      nodeTimeoutMs: "default",
      isOnLoopback: true,
    }),
  );
  for (const box of site.boxes) box.wrapper = wrapper;
  await site.found();
  const [{ node: primary }] = ownersOf(await site.poll());
  const setReads = (value: string) =>
    primary.mustAll([
      ["CONFIG", "SET", "cluster-durable-reads", value === "lease" ? "lease" : "quorum"],
      ["CONFIG", "SET", "cluster-durable-stale-reads", value === "stale" ? "yes" : "no"],
    ]);
  return { site, primary, plainPort, setReads };
}

function targetOf(name: string, port: number, pids: readonly number[]): Target {
  return {
    name,
    port,
    get cpuMs() {
      return pids.reduce((sum, pid) => sum + cpuMsOf(pid), 0);
    },
  };
}

async function startBoth(stack: AsyncDisposableStack, programs: Programs) {
  const { site, primary, setReads } = await startSite(stack, programs);
  const nodePids = await Promise.all(site.members.map((node) => node.pid()));
  const atoll = targetOf("atoll", primary.port, [...nodePids, ...site.boxes.map(({ pid }) => pid)]);
  const login = ["-h", primary.host, "-a", primary.clientsPassword];
  const shard = await startShard(stack, "redis", programs.redis);
  const redis = targetOf("redis", shard.servers[0].port, shard.pids);
  return { primary, setReads, atoll, login, shard, redis };
}

export async function writeCost({ rounds, scale }: Plan, programs: Programs): Promise<string> {
  await using stack = new AsyncDisposableStack();
  const { atoll, login, redis } = await startBoth(stack, programs);
  const rows = [["SET", "redis, µs", "atoll, µs", "ratio", "range", "goal"]];
  for (const { name, pipeline, requests, goal } of WRITE_LOADS) {
    const microsOf = async (target: Target, first: readonly string[]): Promise<number> => {
      const args = [
        ...first,
        "-c",
        `${CLIENTS}`,
        "-r",
        `${KEYSPACE}`,
        "SET",
        "key:__rand_int__",
        "x".repeat(16),
      ];
      const load = { args, pipeline, requests: Math.ceil(requests * scale) };
      return (await runLoad(programs.benchmark, target, load)).cpuMicros;
    };
    const pairs: number[][] = [];
    for (let round = -WARM_ROUNDS; round < rounds; round++) {
      const pair = [await microsOf(redis, []), await microsOf(atoll, login)];
      if (round >= 0) pairs.push(pair);
    }
    const ratios = pairs.map(([theirs, ours]) => ours / theirs);
    rows.push([
      name,
      ...[0, 1].map((side) => median(pairs.map((pair) => pair[side])).toFixed(2)),
      times(median(ratios)),
      `${times(Math.min(...ratios))} to ${times(Math.max(...ratios))}`,
      verdict(median(ratios) <= goal, `<= ${goal}`),
    ]);
  }
  return `${TITLE} and appendfsync always; the median of ${rounds} rounds\n\n${table(rows)}`;
}

export async function leaseCost({ rounds, scale }: Plan, programs: Programs): Promise<string> {
  await using stack = new AsyncDisposableStack();
  const { primary, setReads, atoll, login, shard, redis } = await startBoth(stack, programs);
  await primary.must("SET", "key", "x".repeat(16));
  await shard.puts[0]("key", "x".repeat(16));
  const rows = [["GET", "redis, µs", ...COMPARED.flatMap((reads) => [reads, "range"]), "goal"]];
  for (const { name, clients, pipeline, requests, goal } of LOADS) {
    const microsOf = async (target: Target, first: readonly string[]): Promise<number> => {
      const args = [...first, "-c", `${clients}`, "GET", "key"];
      const load = { args, pipeline, requests: Math.ceil(requests * scale) };
      return (await runLoad(programs.benchmark, target, load)).cpuMicros;
    };
    const redisMicros: number[] = [];
    const ratios = COMPARED.map((): number[] => []);
    for (let round = -WARM_ROUNDS; round < rounds; round++) {
      const theirs = await microsOf(redis, []);
      if (round >= 0) redisMicros.push(theirs);
      for (const [at, reads] of COMPARED.entries()) {
        await setReads(reads);
        const ours = await microsOf(atoll, login);
        if (round >= 0) ratios[at].push(ours / theirs);
      }
    }
    rows.push([
      name,
      median(redisMicros).toFixed(2),
      ...ratios.flatMap((all) => [
        times(median(all)),
        `${times(Math.min(...all))} to ${times(Math.max(...all))}`,
      ]),
      verdict(median(ratios[0]) <= goal, `<= ${goal}`),
    ]);
  }
  return `${TITLE}; the median of ${rounds} rounds\n\n${table(rows)}`;
}

export async function quietReads({ rounds, scale }: Plan, programs: Programs): Promise<string> {
  await using stack = new AsyncDisposableStack();
  const wrapper = ["env", `LD_PRELOAD=${otherKernel("memory-card").LD_PRELOAD}`];
  const { site, primary, plainPort, setReads } = await startSite(stack, programs, wrapper);
  const open = async (host: string, port: number) => {
    const client = await connect({ host, port, clientsPassword: primary.clientsPassword });
    return stack.adopt(client, () => client.close());
  };
  const other = site.members.find((node) => node !== primary)!;
  const readers = {
    "the primary": await open(primary.host, primary.port),
    "a replica's plain port": await open(other.host, plainPort),
  };
  await primary.must("SET", "quiet", "x");
  const writesMs: number[] = [];
  let isWriting = true;
  const writing = Array.from({ length: WRITERS }, async (_, at) => {
    const key = `busy:${at}`;
    if (hashSlot(key) === hashSlot("quiet")) throw new Error(`${key} is in the quiet key's slot`);
    const writer = await open(primary.host, primary.port);
    while (isWriting) {
      const sentMs = performance.now();
      await writer.must("INCR", key);
      writesMs.push(performance.now() - sentMs);
    }
  });
  const cases = READS.flatMap((reads) =>
    Object.entries(readers).map(([way, reader]) => ({ reads, way, reader, waitsMs: [] })),
  );
  for (let round = -1; round < rounds; round++) {
    for (const { reads, reader, waitsMs } of cases) {
      await setReads(reads);
      // The pause spreads the reads over all phases of a sync.
      const endMs = performance.now() + QUIET_MS * scale;
      for (; performance.now() < endMs; await pace(1)) {
        const sentMs = performance.now();
        await reader.must("GET", "quiet");
        if (round >= 0) waitsMs.push(performance.now() - sentMs);
      }
    }
  }
  isWriting = false;
  await Promise.all(writing);
  const writeMs = median(writesMs);
  const rows = cases.map(({ reads, way, waitsMs }) => [
    `${reads}, at ${way}`,
    ...[50, 90, 99].map((percent) => percentile(waitsMs, percent).toFixed(2)),
    (median(waitsMs) / writeMs).toFixed(3),
    reads === "lease" ? verdict(median(waitsMs) < QUIET_GET_MS_MAX, `< ${QUIET_GET_MS_MAX}`) : "",
  ]);
  return (
    `GET of a quiet key beside ${WRITERS} writers, with syncs of 20 ms; a write takes ${writeMs.toFixed(1)} ms\n\n` +
    table([["", "p50 ms", "p90 ms", "p99 ms", "p50 of a write's", "goal"], ...rows])
  );
}
