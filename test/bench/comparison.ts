/** The one rule by which a benchmark fails: a row is worse than in the previous release, beyond the noise. */
import { median, table, times } from "./report.ts";

/** A difference counts only if it exceeds this share of the release's figure plus this amount. */
export interface Floor {
  readonly share: number;
  readonly amount: number;
  readonly isMoreBetter?: boolean;
}

/** docs/contributing/benchmarks.md lists these. */
export const FLOORS = {
  processorTime: { share: 0.15, amount: 0 },
  coldProcessorTime: { share: 0.3, amount: 0 },
  percentOfCore: { share: 0.25, amount: 0.1 },
  throughput: { share: 0.2, amount: 0, isMoreBetter: true },
  workMs: { share: 0.25, amount: 10 },
  waitMs: { share: 0.25, amount: 250 },
  megabytes: { share: 0.1, amount: 1 },
  growthMegabytes: { share: 0, amount: 6 },
  storedBytes: { share: 0.1, amount: 0 },
  capacity: { share: 0.1, amount: 0, isMoreBetter: true },
  sentBytes: { share: 0.2, amount: 0 },
  gigabytesPerDay: { share: 0.25, amount: 0.1 },
} satisfies Record<string, Floor>;

export interface ComparedRow {
  readonly name: string;
  readonly floor: Floor;
  /** One figure for each round. The two builds took turns, so figures with the same index belong together. */
  readonly ours: readonly number[];
  readonly theirs: readonly number[];
}

/** Hands one figure of a round to the comparison. */
export type Note = (name: string, figure: number, floor: Floor) => void;

/** A row on which the rounds disagree is noise. */
const WORSE_ROUNDS_SHARE_MIN = 0.75;
/** Among hundreds of rows, some look worse by chance. The same row does not do so this often, with new processes. */
const MEASUREMENTS = 3;

/** A figure that could not be measured counts as worse. */
export function isWorse({ floor, ours, theirs }: ComparedRow): boolean {
  const worse = ours.filter((figure, round) => {
    const loss = floor.isMoreBetter ? theirs[round] - figure : figure - theirs[round];
    return !(loss <= floor.share * Math.abs(theirs[round]) + floor.amount);
  });
  return worse.length >= WORSE_ROUNDS_SHARE_MIN * ours.length;
}

/** Collects the verdicts of one run. Without `--release`, it has no rows. */
export class Comparison {
  /** The measurements of each row. The last one decides. */
  private readonly rows: ComparedRow[][] = [];

  constructor(private readonly progress: (text: string) => void = () => {}) {}

  /** `again` must measure at least the suspect rows once more, with new processes. */
  async judge(
    first: readonly ComparedRow[],
    again: (suspects: readonly string[]) => Promise<readonly ComparedRow[]>,
  ): Promise<void> {
    const rows = first.map((row) => [row]);
    this.rows.push(...rows);
    for (let count = 1; count < MEASUREMENTS; count++) {
      const suspects = rows.filter((all) => isWorse(all.at(-1)!));
      if (suspects.length === 0) return;
      const names = suspects.map(([{ name }]) => name);
      this.progress(`measuring again: ${names.join("; ")}`);
      const found = await again(names);
      for (const all of suspects) {
        const row = found.find(({ name }) => name === all[0].name);
        if (row === undefined) throw new Error(`"${all[0].name}" was not measured again`);
        all.push(row);
      }
    }
  }

  get hasFailed(): boolean {
    return this.rows.some((all) => isWorse(all.at(-1)!));
  }

  report(): string {
    if (this.rows.length === 0) return "";
    const lines = this.rows.map((all) => {
      const last = all.at(-1)!;
      const ratios = all.map(({ ours, theirs }) => times(median(ours) / median(theirs)));
      return [
        last.name,
        ...[last.ours, last.theirs].map((figures) => `${Number(median(figures).toPrecision(3))}`),
        ratios.join(", "),
        isWorse(last) ? "WORSE" : "",
      ];
    });
    const worse = this.rows.filter((all) => isWorse(all.at(-1)!)).length;
    const header = ["beside the release", "atoll", "release", "ratio in each measurement", ""];
    return `\n${table([header, ...lines])}${worse} of ${lines.length} rows are worse than in the release.\n`;
  }
}

/** Collects the figures of both builds, row by row. */
export class Sheet {
  private readonly byName = new Map<string, ComparedRow & { ours: number[]; theirs: number[] }>();

  get rows(): ComparedRow[] {
    return [...this.byName.values()];
  }

  get isEmpty(): boolean {
    return this.byName.size === 0;
  }

  noteOf(side: "ours" | "theirs"): Note {
    return (name, figure, floor) => {
      this.byName.getOrInsert(name, { name, floor, ours: [], theirs: [] })[side].push(figure);
    };
  }
}
