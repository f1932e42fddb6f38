/**
 * Benchmarks the plain port of three shards. An application without a cluster client uses one node's plain port, and is
 * compared with a cluster client of three Redis servers, which needs no forwarding.
 */
import { freePort } from "../support/run/ports.ts";
import { until } from "../support/servers/server.ts";
import { fill, KEYSPACE, type Load, runLoad, type Target } from "./load.ts";
import { type Programs, progress, say } from "./pair.ts";
import { median, table, times, verdict } from "./report.ts";
import { BenchServer } from "./server.ts";

const RANGES = [
  ["0", "5460"],
  ["5461", "10922"],
  ["10923", "16383"],
];
const WARM_UP_RUNS = 2;
const key = "key:__rand_int__";
/** Name, load, and the goal for the ratio. */
const LOADS: readonly [string, Load, number][] = [
  ["GET", { args: ["GET", key], pipeline: 1, requests: 60_000 }, 1.5],
  ["SET", { args: ["SET", key, "value"], pipeline: 1, requests: 60_000 }, 1.5],
  ["GET x16", { args: ["GET", key], pipeline: 16, requests: 600_000 }, 1.1],
  ["SET x16", { args: ["SET", key, "value"], pipeline: 16, requests: 600_000 }, 1.1],
];
/** A cluster client sends these to one node or to all, so they have no ratio. */
const OTHERS = [
  ["DBSIZE"],
  ["SCAN", "0"],
  ["RANDOMKEY"],
  ["BLMOVE", "q", "q", "LEFT", "RIGHT", "0"],
];

async function startShards(
  stack: AsyncDisposableStack,
  name: string,
  command: readonly string[],
  directives: readonly string[],
): Promise<BenchServer[]> {
  const servers: BenchServer[] = [];
  for (const range of RANGES) {
    const own = servers.length === 0 ? directives : [];
    const options = { name, command, mode: "cluster", isJoining: true, directives: own } as const;
    const server = stack.adopt(await BenchServer.start(options), (it) => it.stop());
    const client = await server.connect();
    await client.call("CLUSTER", "ADDSLOTSRANGE", ...range);
    for (const { port } of servers) await client.call("CLUSTER", "MEET", "127.0.0.1", `${port}`);
    client.close();
    servers.push(server);
  }
  for (const server of servers) {
    const client = await server.connect();
    await until(async () => (await client.text("CLUSTER", "INFO")).includes("state:ok"), 30_000);
    client.close();
  }
  return servers;
}

function targetOf(servers: readonly BenchServer[], port: number): Target {
  return {
    name: servers[0].name,
    port,
    get cpuMs(): number {
      return servers.reduce((sum, { cpuMs }) => sum + cpuMs, 0);
    },
  };
}

/** redis-benchmark sends a key to the node of its connection by filling in `{tag}`. */
function inCluster(load: Load): Load {
  const args = load.args.map((word) => word.replace(key, `{tag}${key}`));
  return {
    ...load,
    args: ["--cluster", "-r", String(Math.ceil(KEYSPACE / RANGES.length)), ...args],
  };
}

export async function measureThreeShards(
  plan: { readonly rounds: number; readonly scale: number },
  programs: Programs,
): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const plainPort = freePort();
  const directives = ["--cluster-plain-port", String(plainPort)];
  const atoll = targetOf(await startShards(stack, "atoll", programs.atoll, directives), plainPort);
  const peers = await startShards(stack, "redis", programs.redis, []);
  const redis = targetOf(peers, peers[0].port);
  const cost = async (target: Target, load: Load): Promise<number> => {
    const requests = Math.round(load.requests * plan.scale);
    return (await runLoad(programs.benchmark, target, { ...load, requests })).cpuMicros;
  };
  await fill(atoll, KEYSPACE);
  await cost(redis, inCluster(LOADS[3][1]));

  const rows = [["test", "atoll us", "redis us", "ratio", "goal"]];
  for (const [name, load, goal] of LOADS) {
    progress(name);
    const runs: { own: number; peer: number }[] = [];
    for (let run = -WARM_UP_RUNS; run < plan.rounds; run++) {
      const measured = { own: await cost(atoll, load), peer: await cost(redis, inCluster(load)) };
      if (run >= 0) runs.push(measured);
    }
    const ratio = median(runs.map(({ own, peer }) => own / peer));
    const figures = [runs.map(({ own }) => own), runs.map(({ peer }) => peer)];
    const shown = figures.map((values) => median(values).toFixed(2));
    rows.push([name, ...shown, times(ratio), verdict(ratio <= goal, `<= ${goal}`)]);
  }
  await cost(atoll, { args: ["RPUSH", "q", "job"], pipeline: 1, requests: 100 });
  for (const args of OTHERS) {
    progress(args[0]);
    const load = { args, pipeline: 1, requests: 10_000 };
    await cost(atoll, load);
    rows.push([args[0], (await cost(atoll, load)).toFixed(1)]);
  }
  progress("");
  say("\nThe plain port of three shards (us: processor time of all three nodes for one command)\n");
  say(table(rows));
}
