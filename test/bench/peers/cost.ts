/** Compares the cost of the workloads in `works.ts`, and of a health probe, between Atoll and its peer servers. */

import { join } from "node:path";
import { laterProgram } from "../../support/servers/later-servers.ts";
import { besideRelease } from "../beside-release.ts";
import { type ComparedRow, FLOORS } from "../comparison.ts";
import { type Measured, type Row, runLoad } from "../load.ts";
import { type Programs, progress, say } from "../pair.ts";
import { percentile, table, times, verdict } from "../report.ts";
import type { Application } from "./applications.ts";
import type { Deployment } from "./deployment.ts";
import {
  BUILDS,
  betterPeer,
  type Contender,
  comparedRows,
  type Each,
  FIGURES_HEADER,
  type Field,
  figureCells,
  inTurns,
  mediansOf,
  namesOf,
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

/** A row of the table. A cold work can have several. */
interface Finding {
  readonly name: string;
  readonly work: Work;
  readonly found: Each<Measured[]>;
}

export async function measureCost(choice: Choice, programs: Programs): Promise<void> {
  const chosen = WORKS.filter(({ name }) => choice.only.test(name));
  const findings = await measureWorks(chosen, choice, programs, namesOf(programs));
  progress("");
  say(
    "\nMicroseconds of processor time of all servers for one request. Ratios are to the better peer;\n",
  );
  say("the noise is their range without the outer quarters.\n");
  say(table([["work", ...FIGURES_HEADER, "noise", "speed", "p99"], ...findings.map(rowOf)]));
  await programs.comparison.judge(findings.flatMap(comparedOf), async (suspects) => {
    const works = findings
      .filter((finding) => comparedOf(finding).some(({ name }) => suspects.includes(name)))
      .map(({ work }) => work);
    const longer = { ...choice, rounds: Math.max(2, choice.rounds) };
    return (await measureWorks([...new Set(works)], longer, programs, BUILDS)).flatMap(comparedOf);
  });
  if (choice.only.test("cli ping")) await measureProbe(choice.rounds, programs);
}

async function measureWorks(
  chosen: readonly Work[],
  choice: Choice,
  programs: Programs,
  names: readonly Contender[],
): Promise<Finding[]> {
  const onNewServers = async (works: readonly Work[]): Promise<Finding[]> => {
    const findings: Finding[] = [];
    const measure = async (field: Field): Promise<void> => {
      for (const work of works) {
        progress(work.name);
        const found = await resultsOf(work, field, choice, programs.benchmark);
        findings.push({ name: work.name, work, found });
      }
    };
    await withField(programs, works[0].on ?? {}, measure, names);
    return findings;
  };
  const all: Finding[] = [];
  const warm = chosen.filter(({ coldRuns }) => coldRuns === undefined);
  for (const works of Map.groupBy(warm, (work) => JSON.stringify(work.on)).values())
    all.push(...(await onNewServers(works)));
  for (const work of chosen.filter((each) => !warm.includes(each))) {
    const rounds: Finding[] = [];
    while (rounds.length < choice.rounds) rounds.push(...(await onNewServers([work])));
    all.push(...byColdRun(work, rounds));
  }
  return all;
}

/** Returns one finding for each run since the start, with that run of all rounds. */
function byColdRun(work: Work, rounds: readonly Finding[]): Finding[] {
  return rounds[0].found.atoll.map((_, run, { length }) => {
    const pairs = Object.keys(rounds[0].found).map((name) => [
      name,
      rounds.flatMap(({ found }) => found[name][run] ?? []),
    ]);
    const name = length === 1 ? work.name : `${work.name}, run ${run + 1}`;
    return { name, work, found: Object.fromEntries(pairs) };
  });
}

function comparedOf({ name, work, found }: Finding): ComparedRow[] {
  const ofTime = (floor) => comparedRows(`${name}: µs`, found, floor, (run) => run.cpuMicros);
  if (work.coldRuns !== undefined) return ofTime(FLOORS.coldProcessorTime);
  return [
    ...ofTime(FLOORS.processorTime),
    ...comparedRows(`${name}: a second`, found, FLOORS.throughput, (run) => run.perSecond),
  ];
}

function rowOf({ name, work, found }: Finding): string[] {
  const cpu = mediansOf(found, (run) => run.cpuMicros);
  const seconds = mediansOf(found, (run) => 1 / run.perSecond);
  const p99 = mediansOf(found, (run) => run.p99Ms);
  const peer = cpu.redis8 < cpu.valkey9 ? found.redis8 : found.valkey9;
  const ratios = peer.map((run, at) => found.atoll[at].cpuMicros / run.cpuMicros);
  return [
    name,
    ...figureCells(cpu, work.goal),
    [25, 75].map((percent) => percentile(ratios, percent).toFixed(2)).join("-"),
    times(betterPeer(seconds) / seconds.atoll),
    times(p99.atoll / betterPeer(p99)),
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
    const probe = (
      name: Contender,
      wrapper: readonly string[] = [],
      tool = tools[name],
    ): string => {
      const run = Bun.spawnSync([...wrapper, ...tool, "-p", `${field[name].port}`, "ping"]);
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
    await besideRelease(programs, rounds * 10, async ({ atoll }, note) => {
      const startedAt = performance.now();
      probe("atoll", [], [atoll[0], "cli"]);
      note("cli ping, ms", performance.now() - startedAt, FLOORS.workMs);
    });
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
