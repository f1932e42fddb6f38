/** Atoll and its peers, running side by side, and the columns that compare them. */

import { type LaterServer, laterProgram } from "../../support/servers/later-servers.ts";
import { TestAuthority } from "../../support/servers/tls.ts";
import type { ComparedRow, Floor } from "../comparison.ts";
import type { Programs } from "../pair.ts";
import { median, times, verdict } from "../report.ts";
import { type Arrangement, Deployment } from "./deployment.ts";

export type Contender = LaterServer | "atoll" | "release";
export type Each<T> = Record<Contender, T>;
export type Field = Each<Deployment>;

export const CONTENDERS: readonly Contender[] = ["redis8", "valkey9", "atoll"];
/** Only these two are needed to measure a suspect row again. */
export const BUILDS: readonly Contender[] = ["atoll", "release"];
export const FIGURES_HEADER = ["redis 8.8", "valkey 9.1", "atoll", "ratio", "goal"];

export function commandOf(name: Contender, programs: Programs): readonly string[] {
  return name === "atoll" || name === "release" ? (programs[name] ?? []) : [laterProgram(name)];
}

/** The last release takes part only if one is given. */
export function namesOf(programs: Programs): readonly Contender[] {
  return programs.release ? [...CONTENDERS, "release"] : CONTENDERS;
}

export async function withField(
  programs: Programs,
  arrangement: Arrangement,
  use: (field: Field, names: readonly Contender[]) => Promise<void>,
  names = namesOf(programs),
): Promise<void> {
  const authority = new TestAuthority();
  const all = names.map(
    (name) => new Deployment(name, commandOf(name, programs), arrangement, authority),
  );
  try {
    const starts = all.map((each) => each.start());
    await Promise.allSettled(starts);
    await Promise.all(starts);
    await use(Object.fromEntries(all.map((each) => [each.name, each])) as Field, names);
  } finally {
    await Promise.all(all.map((each) => each.stop()));
    authority.remove();
  }
}

/** Returns each contender's results. Each round begins with another one, because the speed of a shared machine drifts. */
export async function takeTurns<T>(
  rounds: number,
  measure: (name: Contender) => Promise<T>,
  names = CONTENDERS,
): Promise<Each<T[]>> {
  const found: Each<T[]> = { redis8: [], valkey9: [], atoll: [], release: [] };
  for (let round = 0; round < rounds; round++) {
    const first = round % names.length;
    for (const name of [...names.slice(first), ...names.slice(0, first)]) {
      found[name].push(await measure(name));
    }
  }
  return found;
}

/** Returns NaN for those that have not taken part. */
export function mediansOf<T>(found: Each<T[]>, pick: (result: T) => number): Each<number> {
  const pairs = Object.entries(found).map(([name, results]) => [name, median(results.map(pick))]);
  return Object.fromEntries(pairs);
}

/** Returns the row for the comparison with the release, or none if that has not taken part. */
export function comparedRows<T>(
  name: string,
  found: Each<T[]>,
  floor: Floor,
  pick: (result: T) => number = Number,
): ComparedRow[] {
  if (found.release.length === 0) return [];
  return [{ name, floor, ours: found.atoll.map(pick), theirs: found.release.map(pick) }];
}

export async function inTurns(
  rounds: number,
  measure: (name: Contender) => Promise<number>,
  names = CONTENDERS,
): Promise<Each<number>> {
  return mediansOf(await takeTurns(rounds, measure, names), Number);
}

/** Returns the lower figure of the peers that have one. */
export function betterPeer(figures: Each<number>): number {
  const later = [figures.redis8, figures.valkey9].filter((figure) => !Number.isNaN(figure));
  return later.length === 0 ? Number.NaN : Math.min(...later);
}

/** Returns the cells under `FIGURES_HEADER`. The goal is the highest ratio to the better peer. */
export function figureCells(figures: Each<number>, goal: number | undefined, digits = 2): string[] {
  const ratio = figures.atoll / betterPeer(figures);
  return [
    ...CONTENDERS.map((name) => figures[name].toFixed(digits)),
    times(ratio),
    goal === undefined ? "" : verdict(ratio <= goal, `<= ${goal}`),
  ];
}
