/** Compares the cost of the workloads in `works.ts`, and of a health probe, between Atoll and its peer servers. */

import { join } from "node:path";
import { laterProgram } from "../../support/servers/later-servers.ts";
import { type Measured, type Row, runLoad } from "../load.ts";
import { type Programs, progress, say } from "../pair.ts";
import { percentile, table, times, verdict } from "../report.ts";
import type { Application } from "./applications.ts";
import type { Deployment } from "./deployment.ts";
import {
  betterPeer,
  type Contender,
  type Each,
  FIGURES_HEADER,
  type Field,
  figureCells,
  inTurns,
  mediansOf,
  takeTurns,
  withField,
} from "./field.ts";
import { connectCompany, runTalk } from "./talkers.ts";
import { WORKS, type Work } from "./works.ts";

export interface Choice {
  readonly rounds: number;
  /** Matches the names of the rows to measure. */
  readonly only: RegExp;
  /** A folder for profiles. */
  readonly profile?: string | undefined;
}

/** The runs are short, so that the servers take turns often. */
const RUNS_PER_ROUND = 3;
const WARM_UP_RUNS_MAX = 30;
const CALM_RUNS = 3;
const PROBE_MS_MAX = 25;

export async function measureCost(choice: Choice, programs: Programs): Promise<void> {
  const rows = [
    ["work", ...FIGURES_HEADER, "noise", "speed", "p99", programs.release ? "to release" : ""],
  ];
  const chosen = WORKS.filter(({ name }) => choice.only.test(name));
  const warm = chosen.filter(({ coldRuns }) => coldRuns === undefined);
  for (const works of Map.groupBy(warm, (work) => JSON.stringify(work.on)).values()) {
    await withField(programs, works[0].on ?? {}, async (field) => {
      for (const work of works) {
        progress(work.name);
        rows.push(rowOf(work, await resultsOf(work, field, choice, programs.benchmark)));
      }
    });
  }
  for (const work of chosen.filter((each) => !warm.includes(each))) {
    progress(work.name);
    rows.push(...(await coldRowsOf(work, choice, programs)));
  }
  progress("");
  say(
    "\nMicroseconds of processor time of all servers for one request. Ratios are to the better peer;\n",
  );
  say("the noise is their range without the outer quarters.\n");
  say(table(rows));
  if (choice.only.test("cli ping")) await measureProbe(choice.rounds, programs);
}

async function coldRowsOf(work: Work, choice: Choice, programs: Programs): Promise<string[][]> {
  const all: Each<Measured[]>[] = [];
  for (let round = 0; round < choice.rounds; round++) {
    await withField(programs, work.on ?? {}, async (field) => {
      all.push(await resultsOf(work, field, choice, programs.benchmark));
    });
  }
  return all[0].atoll.map((_, run, { length }) => {
    const pairs = Object.keys(all[0]).map((name) => [
      name,
      all.flatMap((found) => found[name][run] ?? []),
    ]);
    const name = length === 1 ? work.name : `${work.name}, run ${run + 1}`;
    return rowOf({ ...work, name }, Object.fromEntries(pairs));
  });
}

function rowOf(work: Work, found: Each<Measured[]>): string[] {
  const cpu = mediansOf(found, (run) => run.cpuMicros);
  const seconds = mediansOf(found, (run) => 1 / run.perSecond);
  const p99 = mediansOf(found, (run) => run.p99Ms);
  const ratiosTo = (name: Contender) =>
    found[name].map((run, at) => found.atoll[at].cpuMicros / run.cpuMicros);
  const ratios = ratiosTo(cpu.redis8 < cpu.valkey9 ? "redis8" : "valkey9");
  return [
    work.name,
    ...figureCells(cpu, work.goal),
    [25, 75].map((percent) => percentile(ratios, percent).toFixed(2)).join("-"),
    times(betterPeer(seconds) / seconds.atoll),
    times(p99.atoll / betterPeer(p99)),
    found.release.length === 0 ? "" : times(percentile(ratiosTo("release"), 50)),
  ];
}

async function runJobs(application: Application, jobs: number): Promise<Row> {
  const startedMs = performance.now();
  await application.run(jobs);
  return {
    perSecond: (jobs * 1000) / (performance.now() - startedMs),
    p50Ms: Number.NaN,
    p99Ms: Number.NaN,
  };
}

async function runOnce(
  work: Work,
  servers: Deployment,
  benchmark: string,
  application?: Application,
): Promise<Measured> {
  const { load, requests } = work;
  const before = servers.cpuMs;
  let row: Row;
  if (typeof load === "function") row = await runJobs(application!, requests);
  else if ("sends" in load) row = await runTalk(servers.port, load, requests);
  else
    row = await runLoad(benchmark, servers, { ...work, args: [...servers.toolArguments, ...load] });
  await servers.untilIdle();
  return { ...row, cpuMicros: ((servers.cpuMs - before) * 1000) / requests };
}

/** The runtime compiles code on other threads, once. This runs until they take less than a tenth of the time. */
async function warmUp(servers: Deployment, run: () => Promise<unknown>): Promise<void> {
  const excessMs = () =>
    servers.servers.reduce((sum, it) => sum + 0.9 * it.cpuMs - it.mainCpuMs, 0);
  for (let runs = 0, calm = 0; runs < WARM_UP_RUNS_MAX && calm < CALM_RUNS; runs++) {
    const before = excessMs();
    await run();
    calm = excessMs() < before ? calm + 1 : 0;
  }
}

async function resultsOf(
  work: Work,
  field: Field,
  choice: Choice,
  benchmark: string,
): Promise<Each<Measured[]>> {
  const names = Object.keys(field) as Contender[];
  const applications = new Map<Contender, Application>();
  const measure = (name: Contender) =>
    runOnce(work, field[name], benchmark, applications.get(name));
  const sockets: Bun.Socket[] = [];
  try {
    for (const name of names) {
      const servers = field[name];
      await servers.admin.must("FLUSHALL", "SYNC");
      if (work.prepare) await servers.admin.must(...work.prepare);
      if (work.filledBy)
        await runOnce({ ...work, load: work.filledBy.split(" ") }, servers, benchmark);
      if (typeof work.load === "function") applications.set(name, await work.load(servers.port));
      if (work.company) sockets.push(...(await connectCompany(servers.port, work.company)));
      if (work.coldRuns !== undefined) continue;
      await (name === "atoll" || name === "release"
        ? warmUp(servers, () => measure(name))
        : measure(name));
    }
    const pids = field.atoll.servers.map(({ pid }) => pid);
    await using _ = profile(choice, work.name, pids);
    return await takeTurns(work.coldRuns ?? choice.rounds * RUNS_PER_ROUND, measure, names);
  } finally {
    for (const application of applications.values()) await application.close();
    for (const socket of sockets) socket.terminate();
  }
}

/** With `--profile`, records these processes until it is disposed of. */
export function profile(choice: Choice, name: string, pids: readonly number[]) {
  if (choice.profile === undefined) return undefined;
  const file = join(choice.profile, `${name.replace(/\W+/g, "-")}.data`);
  const perf = Bun.spawn([
    "perf",
    "record",
    "-q",
    "-e",
    "cpu-clock",
    "-p",
    pids.join(),
    "-o",
    file,
  ]);
  return {
    async [Symbol.asyncDispose]() {
      perf.kill("SIGINT");
      await perf.exited;
    },
  };
}

async function measureProbe(rounds: number, programs: Programs): Promise<void> {
  const tools = {
    redis8: [laterProgram("redis8", "cli")],
    valkey9: [laterProgram("valkey9", "cli")],
    atoll: [programs.atoll[0] as string, "cli"],
  };
  await withField(programs, { isSingle: true, replicas: 0 }, async (field) => {
    const probe = (name: Contender, wrapper: readonly string[] = []): string => {
      const run = Bun.spawnSync([...wrapper, ...tools[name], "-p", `${field[name].port}`, "ping"]);
      if (`${run.stdout}` !== "PONG\n") throw new Error(`${name}: ${run.stdout}${run.stderr}`);
      return `${run.stderr}`;
    };
    const ms = await inTurns(rounds * 10, async (name) => {
      const startedAt = performance.now();
      probe(name);
      return performance.now() - startedAt;
    });
    // A child of this process would report this process's peak, so GNU time starts the tool.
    const megabytes = await inTurns(rounds, async (name) =>
      Bun.which("time") ? Number(probe(name, ["time", "-f", "%M"])) / 1024 : Number.NaN,
    );
    const bar = verdict(ms.atoll <= PROBE_MS_MAX, `<= ${PROBE_MS_MAX} ms`);
    say("\nA health probe: each server's own cli with ping\n");
    say(
      table([
        ["", ...FIGURES_HEADER],
        ["milliseconds", ...figureCells(ms, undefined, 1).slice(0, -1), bar],
        ["resident MB", ...figureCells(megabytes, undefined, 1)],
      ]),
    );
  });
}
