/** The time to move all data: into a snapshot, from the files at a start, and to a new replica. */

import { cpSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FLOORS } from "../comparison.ts";
import { fill } from "../load.ts";
import { type Programs, progress, say } from "../pair.ts";
import { table } from "../report.ts";
import { BenchServer } from "../server.ts";
import { untilInfo } from "../turns.ts";
import type { Choice } from "./cost.ts";
import {
  BUILDS,
  type Contender,
  commandOf,
  comparedRows,
  type Each,
  FIGURES_HEADER,
  type Field,
  figureCells,
  mediansOf,
  namesOf,
  takeTurns,
  withField,
} from "./field.ts";

const KEYS = 1_000_000;

async function timeOf(action: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  await action();
  return performance.now() - startedMs;
}

async function timesOf(rounds: number, programs: Programs, names: readonly Contender[]) {
  const rows: { what: string; found: Each<number[]> }[] = [];
  const measureAll = async (field: Field): Promise<void> => {
    const save = (name: Contender) => {
      const { admin } = field[name];
      return timeOf(() =>
        admin.must("BGSAVE").then(() => untilInfo(admin, "rdb_bgsave_in_progress:0")),
      );
    };
    const start = (appendOnly: string) => async (name: Contender) => {
      const directory = mkdtempSync(join(tmpdir(), "atoll-bench-"));
      cpSync(field[name].servers[0].directory, directory, { recursive: true });
      const command = commandOf(name, programs);
      const directives = ["--appendonly", appendOnly];
      const server = await BenchServer.start({
        name,
        command,
        mode: "standalone",
        directory,
        directives,
      });
      const client = await server.connect();
      const { text: count } = await client.call("DBSIZE").finally(() => server.stop());
      if (Number(count) !== KEYS) throw new Error(`${name} has started with ${count} keys`);
      return server.startMs;
    };
    const copy = async (name: Contender) => {
      const replica = await field[name].addServer();
      return await timeOf(() => field[name].follow(replica)).finally(() => replica.stop());
    };
    for (const each of Object.values(field)) await fill(each, KEYS);
    for (const [what, measure] of [
      ["background save", save],
      ["start from a snapshot", start("no")],
      ["start from commands", start("yes")],
      ["a new replica", copy],
    ] as const) {
      progress(what);
      rows.push({ what, found: await takeTurns(rounds, measure, names) });
    }
  };
  await withField(programs, { isSingle: true, replicas: 0 }, measureAll, names);
  return rows;
}

export async function measureFiles({ rounds }: Choice, programs: Programs): Promise<void> {
  const first = await timesOf(rounds, programs, namesOf(programs));
  const rows = [
    ["milliseconds", ...FIGURES_HEADER],
    ...first.map(({ what, found }) => [what, ...figureCells(mediansOf(found, Number), 1, 0)]),
  ];
  progress("");
  say(`\nA server with ${KEYS} small keys; the ratio is to the better peer\n${table(rows)}`);
  const compared = ({ what, found }) => comparedRows(`${what}, ms`, found, FLOORS.workMs);
  await programs.comparison.judge(first.flatMap(compared), async () =>
    (await timesOf(rounds, programs, BUILDS)).flatMap(compared),
  );
}
