/** Judges the figures of the sweep by its goals, and formats its table and its summary. */
import { median, table, times } from "../report.ts";
import type { Shape } from "./shapes.ts";

/** The microseconds for a call at one size. */
export interface Cost {
  readonly peer: number;
  readonly atoll: number;
}

export interface Finding {
  readonly shape: Pick<Shape, "title" | "kind">;
  /** One for each size. */
  readonly costs: readonly Cost[];
}

/** The highest ratio on the node's own port. */
const GOALS: Readonly<Record<Shape["kind"], number>> = { data: 1.5, lua: 1.5, server: 5 };
/** How much faster than the peer's a cost may grow with the size. It counts only if Atoll ends up behind. */
const GROWTH_MAX = 2;
const WORST_COUNT = 15;

const ratioOf = ({ peer, atoll }: Cost): number => atoll / peer;
const worstOf = ({ costs }: Finding): number => Math.max(...costs.map(ratioOf));

function growsFaster({ costs: [small, large] }: Finding): boolean {
  return large !== undefined && ratioOf(large) > Math.max(1, GROWTH_MAX * ratioOf(small));
}

/** Returns what the finding misses of the goals for the node's own port. */
export function missesOf(finding: Finding): string[] {
  const goal = GOALS[finding.shape.kind];
  const misses = worstOf(finding) > goal ? [`above ${goal}`] : [];
  return growsFaster(finding) ? [...misses, "grows faster"] : misses;
}

export function tableOf(findings: readonly Finding[]): string {
  const header = [
    "small: peer",
    "atoll",
    "ratio",
    "large: peer",
    "atoll",
    "ratio",
    "growth: peer",
    "atoll",
  ];
  const cellsOf = (cost: Cost) => [
    cost.peer.toFixed(2),
    cost.atoll.toFixed(2),
    times(ratioOf(cost)),
  ];
  const rows = findings.map((finding) => {
    const [small, large] = finding.costs;
    const ofLarge =
      large === undefined
        ? Array<string>(5).fill("")
        : [...cellsOf(large), times(large.peer / small.peer), times(large.atoll / small.atoll)];
    return [finding.shape.title, ...cellsOf(small), ...ofLarge, missesOf(finding).join(", ")];
  });
  return table([["call", ...header, ""], ...rows]);
}

/** A row of the summary's counts is one shape at one size. */
export function summaryOf(findings: readonly Finding[]): string {
  const limits = [1.5, 2, 5];
  const rows = [["", "rows", "median", ...limits.map((limit) => `above ${limit}`), "grow faster"]];
  for (const kind of [...Object.keys(GOALS), "all"]) {
    const some = findings.filter(({ shape }) => kind === "all" || shape.kind === kind);
    const ratios = some.flatMap(({ costs }) => costs.map(ratioOf));
    const above = limits.map((limit) => `${ratios.filter((ratio) => ratio > limit).length}`);
    const growing = some.filter(growsFaster).length;
    rows.push([kind, `${ratios.length}`, times(median(ratios)), ...above, `${growing}`]);
  }
  const worst = findings.toSorted((left, right) => worstOf(right) - worstOf(left));
  return `${table(rows)}\nThe worst calls\n${tableOf(worst.slice(0, WORST_COUNT))}`;
}
