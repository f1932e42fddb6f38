/**
 * Benchmarks the plain port: forwarded GET and SET compared with `nutcracker` in front of redis-server, memory use with
 * many clients, and the overhead for cluster clients.
 */
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RespClient } from "../support/clients/resp-client.ts";
import { freePort } from "../support/run/ports.ts";
import { until } from "../support/servers/server.ts";
import { fill, KEYSPACE, type Measured, runLoad, type Target } from "./load.ts";
import { type Programs, progress, say } from "./pair.ts";
import { median, medians, percentile, table, times, verdict } from "./report.ts";
import { BenchServer } from "./server.ts";

interface Plan {
  readonly rounds: number;
  readonly scale: number;
  /** The executable of the last release. */
  readonly release: string | undefined;
}

/** The runs are short, so that the servers take turns often. */
const RUNS_PER_ROUND = 3;
const WARM_UP_RUNS = 3;
const REQUESTS = { 1: 20_000, 16: 200_000 };
const CLIENTS = 500;
/** Cluster clients may lose 2 %. */
const CLUSTER_RATIO_MIN = 0.98;

/** Servers that one measurement starts. They end with it. */
class Setup {
  private readonly servers: BenchServer[] = [];

  constructor(private readonly programs: Programs) {}

  async start(options: Parameters<typeof BenchServer.start>[0]): Promise<BenchServer> {
    const server = await BenchServer.start(options);
    this.servers.push(server);
    return server;
  }

  /** Returns a node with all slots, or with `mode: "standalone"` one without. */
  async node(mode: "cluster" | "standalone"): Promise<{ server: BenchServer; plainPort: number }> {
    const plainPort = freePort();
    const directives = ["--cluster-enabled", "yes", "--cluster-plain-port", String(plainPort)];
    const command = this.programs.atoll;
    return { server: await this.start({ name: "atoll", command, mode, directives }), plainPort };
  }

  async nutcracker(): Promise<Way> {
    const program = Bun.which("nutcracker");
    if (program === null) throw new Error("nutcracker is not installed");
    const owner = await this.start({
      name: "redis",
      command: this.programs.redis,
      mode: "standalone",
    });
    const directory = mkdtempSync(join(tmpdir(), "atoll-bench-"));
    const port = freePort();
    const pool = {
      listen: `127.0.0.1:${port}`,
      redis: true,
      servers: `\n    - 127.0.0.1:${owner.port}:1`,
    };
    const lines = Object.entries(pool).map(([name, value]) => `  ${name}: ${value}\n`);
    writeFileSync(join(directory, "pool.yml"), `pool:\n${lines.join("")}`);
    const command = [
      program,
      "-c",
      "pool.yml",
      "-o",
      "log",
      "-a",
      "127.0.0.1",
      "-s",
      `${freePort()}`,
    ];
    const entry = await this.start({
      name: "nutcracker",
      command,
      mode: "standalone",
      directory,
      port,
    });
    return way("nutcracker", entry, port, owner);
  }

  /** The entry is a replica of the only primary, or a second primary with only one of the 16384 slots. */
  async throughAtoll(role: "replica" | "primary"): Promise<Way> {
    const { server: owner } = await this.node("cluster");
    const { server: entry, plainPort } = await this.node("standalone");
    const atOwner = await owner.connect();
    const atEntry = await entry.connect();
    const ownerId = await atOwner.text("CLUSTER", "MYID");
    const entryId = await atEntry.text("CLUSTER", "MYID");
    await atOwner.call("CLUSTER", "MEET", "127.0.0.1", String(entry.port));
    for (const [client, id] of [
      [atOwner, entryId],
      [atEntry, ownerId],
    ] as const) {
      await until(async () => (await client.text("CLUSTER", "NODES")).includes(id), 20_000);
    }
    if (role === "replica") await atEntry.call("CLUSTER", "REPLICATE", ownerId);
    else {
      await until(async () => (await atEntry.text("CLUSTER", "INFO")).includes("state:ok"), 20_000);
      await atEntry.call("CLUSTER", "SETSLOT", "0", "IMPORTING", ownerId);
      for (const client of [atEntry, atOwner])
        await client.call("CLUSTER", "SETSLOT", "0", "NODE", entryId);
    }
    const ready = role === "replica" ? "master_link_status:up" : "cluster_size:2";
    const question = role === "replica" ? ["INFO", "replication"] : ["CLUSTER", "INFO"];
    await until(async () => (await atEntry.text(...question)).includes(ready), 20_000);
    atOwner.close();
    atEntry.close();
    return way(role === "replica" ? "replica" : "other shard", entry, plainPort, owner);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.servers.map((server) => server.stop()));
  }
}

/** A port that forwards. Its processor time is that of both processes. */
interface Way extends Target {
  readonly entry: BenchServer;
}

function way(name: string, entry: BenchServer, port: number, owner: BenchServer): Way {
  return {
    name,
    entry,
    port,
    get cpuMs(): number {
      return entry.cpuMs + owner.cpuMs;
    },
  };
}

export async function measureForwarding(plan: Plan, programs: Programs): Promise<void> {
  const startWays = async (setup: Setup): Promise<Way[]> => [
    await setup.nutcracker(),
    await setup.throughAtoll("replica"),
    await setup.throughAtoll("primary"),
  ];
  {
    await using setup = new Setup(programs);
    const rows = await compare(await startWays(setup), 1, plan, programs);
    say(
      "\nThrough another node, beside nutcracker before redis-server (us: processor time of both processes)\n",
    );
    say(table(rows));
  }
  {
    await using setup = new Setup(programs);
    const rows = [
      ["", `KB for ${CLIENTS}`, `KB for ${10 * CLIENTS}`, "ratio", "bar", "bytes a client"],
    ];
    for (const each of await startWays(setup)) rows.push(await memoryRow(each));
    progress("");
    say("\nResident memory of the process that the clients connect to\n");
    say(table(rows));
  }
  if (plan.release === undefined) {
    say("\nLeaving out cluster clients: --release names no executable to compare with\n");
    return;
  }
  await using setup = new Setup(programs);
  const command = [plan.release, "server"];
  const servers = [
    await setup.start({ name: "last release", command, mode: "cluster" }),
    await setup.start({ name: "the same again", command, mode: "cluster" }),
    (await setup.node("cluster")).server,
  ];
  const rows = await compare(servers, CLUSTER_RATIO_MIN, plan, programs);
  say(
    "\nCluster clients while the plain port is open; the second process of the release shows the noise\n",
  );
  say(table(rows));
}

/** Each ratio is the median of those to the first target in the same turn. The noise is their range without the outer quarters. */
async function compare(
  targets: readonly Target[],
  ratioMin: number,
  plan: Plan,
  programs: Programs,
): Promise<string[][]> {
  const rows = [["test", "", "k/s", "us", "p99 ms", "ratio", "noise", "bar"]];
  for (const target of targets) await fill(target, KEYSPACE);
  for (const pipeline of [1, 16] as const) {
    for (const name of ["SET", "GET"]) {
      progress(`${name} x${pipeline}`);
      const requests = Math.round(REQUESTS[pipeline] * plan.scale);
      const load = { args: ["-t", name], pipeline, requests };
      const found = targets.map((): Measured[] => []);
      for (let run = -WARM_UP_RUNS; run < plan.rounds * RUNS_PER_ROUND; run++) {
        for (const turn of targets.keys()) {
          const at = (run + WARM_UP_RUNS + turn) % targets.length;
          const measured = await runLoad(programs.benchmark, targets[at], load);
          if (run >= 0) found[at].push(measured);
        }
      }
      for (const [at, target] of targets.entries()) {
        const { perSecond, cpuMicros, p99Ms } = medians(found[at]);
        const figures = [(perSecond / 1000).toFixed(1), cpuMicros.toFixed(2), p99Ms.toFixed(2)];
        const ratios = found[at].map((each, run) => each.perSecond / found[0][run].perSecond);
        const noise = [25, 75].map((percent) => percentile(ratios, percent).toFixed(2)).join("-");
        const bar = verdict(median(ratios) >= ratioMin, `>= ${ratioMin}`);
        const judged = at === 0 ? [] : [times(median(ratios)), noise, bar];
        rows.push([`${name} x${pipeline}`, target.name, ...figures, ...judged]);
      }
    }
  }
  progress("");
  return rows;
}

/** Each client has sent a pipeline, and stays connected. */
async function memoryRow({ name, entry, port }: Way): Promise<string[]> {
  progress(`memory: ${name}`);
  const clients: RespClient[] = [];
  const pipeline = Array.from({ length: 16 }, (_, at) => ["SET", `key:${at}`, "value"]);
  const residentWith = async (count: number): Promise<number> => {
    while (clients.length < count) clients.push(await RespClient.connect({ port }));
    const replies = await Promise.all(clients.map((client) => client.pipeline(pipeline)));
    const wrong = replies.flat().find((reply) => reply !== "OK");
    if (wrong !== undefined) throw new Error(`${name}: ${wrong}`);
    return entry.residentBytes;
  };
  try {
    const few = await residentWith(CLIENTS);
    const many = await residentWith(10 * CLIENTS);
    const each = ((many - few) / (9 * CLIENTS)).toFixed(0);
    return [
      name,
      `${few / 1024}`,
      `${many / 1024}`,
      times(many / few),
      name === "nutcracker" ? "" : verdict(many <= 10 * few, "<= 10"),
      each,
    ];
  } finally {
    for (const client of clients) client.close();
  }
}
