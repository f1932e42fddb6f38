/** Compares the processor time of the works in `works.ts`, and the cost of a health probe, with all three peers. */

import { laterProgram } from "../../support/later-servers.ts";
import { requireTool } from "../../support/oracle.ts";
import { runLoad } from "../load.ts";
import { type Programs, progress, say } from "../pair.ts";
import { table, verdict } from "../report.ts";
import type { BenchServer } from "../server.ts";
import {
  type Contender,
  type Each,
  FIGURES_HEADER,
  type Field,
  figureCells,
  inTurns,
  withField,
} from "./field.ts";
import { WORKS, type Work } from "./works.ts";

export interface Choice {
  readonly rounds: number;
  /** Matches the names of the rows to measure. */
  readonly only: RegExp;
}

/** The runs are short, so that the servers take turns often. */
const RUNS_PER_ROUND = 3;
/** These let the runtime compile the code. */
const WARM_UP_RUNS = 6;
const PROBE_MS_MAX = 25;

export async function measureCost(choice: Choice, programs: Programs): Promise<void> {
  const rows = [["work", ...FIGURES_HEADER]];
  for (const work of WORKS.filter(({ name }) => choice.only.test(name))) {
    progress(work.name);
    await withField(programs, work.mode ?? "standalone", async (field) => {
      const figures = await costOf(work, field, choice.rounds, programs.benchmark);
      rows.push([work.name, ...figureCells(figures, work.goal)]);
    });
  }
  progress("");
  say("\nMicroseconds of processor time per command; the ratio is to the better later server\n");
  say(table(rows));
  if (choice.only.test("cli ping")) await measureProbe(choice.rounds, programs);
}

async function costOf(
  work: Work,
  field: Field,
  rounds: number,
  benchmark: string,
): Promise<Each<number>> {
  const run = async (server: BenchServer, args: readonly string[]): Promise<number> => {
    const test = { name: work.name, load: () => args, subscribers: work.subscribers, weight: 1 };
    const load = { ...work, mode: work.mode ?? "standalone", test: { ...test, bars: {} } };
    return (await runLoad(benchmark, server, load)).cpuMicros;
  };
  const clients = [];
  try {
    for (const server of Object.values(field)) {
      const client = await server.connect();
      clients.push(client);
      if (work.prepare) await client.call(...work.prepare);
      if (work.filledBy) await run(server, work.filledBy);
      for (let count = work.idleClients ?? 0; count > 0; count--)
        clients.push(await server.connect());
    }
    const measure = (name: Contender) => run(field[name], work.load);
    await inTurns(WARM_UP_RUNS, measure);
    return await inTurns(rounds * RUNS_PER_ROUND, measure);
  } finally {
    for (const client of clients) client.close();
  }
}

async function measureProbe(rounds: number, programs: Programs): Promise<void> {
  const tools: Each<string[]> = {
    redis7: [requireTool("redis-cli")],
    redis8: [laterProgram("redis8", "cli")],
    valkey9: [laterProgram("valkey9", "cli")],
    atoll: [programs.atoll[0] as string, "cli"],
  };
  await withField(programs, "standalone", async (field) => {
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
