/** Atoll and its three peers, running side by side, and the columns that compare them. */
import { type LaterServer, laterProgram, missingLater } from "../../support/later-servers.ts";
import type { Programs } from "../pair.ts";
import { median, times, verdict } from "../report.ts";
import { BenchServer, type Mode } from "../server.ts";

export type Contender = "redis7" | LaterServer | "atoll";
export type Each<T> = Record<Contender, T>;
export type Field = Each<BenchServer>;

export const CONTENDERS: readonly Contender[] = ["redis7", "redis8", "valkey9", "atoll"];
export const FIGURES_HEADER = ["redis 7.0", "redis 8.8", "valkey 9.1", "atoll", "ratio", "goal"];

/** The highest ratio that is allowed: to the better of the two later servers, or to Redis 7.0. */
export interface Goal {
  readonly ratioMax: number;
  readonly against?: "redis7";
}

export function startContender(
  name: Contender,
  programs: Programs,
  mode: Mode = "standalone",
): Promise<BenchServer> {
  const missing = missingLater(["redis8", "valkey9"]);
  if (missing !== undefined) throw new Error(missing);
  const command =
    name === "atoll" ? programs.atoll : name === "redis7" ? programs.redis : [laterProgram(name)];
  return BenchServer.start({ name, command, mode });
}

export async function withField(
  programs: Programs,
  mode: Mode,
  use: (field: Field) => Promise<void>,
): Promise<void> {
  const field: Partial<Field> = {};
  try {
    for (const name of CONTENDERS) field[name] = await startContender(name, programs, mode);
    await use(field as Field);
  } finally {
    await Promise.all(Object.values(field).map((server) => server.stop()));
  }
}

/**
 * Returns each contender's median; NaN for those that do not take part. Each round begins with another one, because the
 * speed of a shared machine drifts.
 */
export async function inTurns(
  rounds: number,
  measure: (name: Contender) => Promise<number>,
  names: readonly Contender[] = CONTENDERS,
): Promise<Each<number>> {
  const found: Each<number[]> = { redis7: [], redis8: [], valkey9: [], atoll: [] };
  for (let round = 0; round < rounds; round++) {
    const first = round % names.length;
    for (const name of [...names.slice(first), ...names.slice(0, first)]) {
      found[name].push(await measure(name));
    }
  }
  return Object.fromEntries(CONTENDERS.map((name) => [name, median(found[name])])) as Each<number>;
}

/** Returns the lower figure of the later servers that have one. */
export function betterPeer(figures: Each<number>): number {
  const later = [figures.redis8, figures.valkey9].filter((figure) => !Number.isNaN(figure));
  return later.length === 0 ? Number.NaN : Math.min(...later);
}

/** Returns the cells under `FIGURES_HEADER`. */
export function figureCells(figures: Each<number>, goal: Goal | undefined, digits = 2): string[] {
  const ratio = figures.atoll / (goal?.against ? figures[goal.against] : betterPeer(figures));
  const bar = goal && `<= ${goal.ratioMax}${goal.against ? " of 7.0" : ""}`;
  return [
    ...CONTENDERS.map((name) =>
      Number.isNaN(figures[name]) ? "-" : figures[name].toFixed(digits),
    ),
    Number.isNaN(ratio) ? "-" : times(ratio),
    bar ? verdict(ratio <= goal.ratioMax, bar) : "",
  ];
}
