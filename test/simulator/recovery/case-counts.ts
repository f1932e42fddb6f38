/** Counts how often each case of `judgeFiles` has applied in a run of many seeds. */
import { caseNames } from "../../../src/persistence/recovery.ts";

/** A shorter run may miss a case by chance. */
export const seedsForAllCases = 500;

export class CaseCounts {
  private readonly counts = new Map(caseNames.map((name) => [name, 0]));
  private seeds = 0;

  addSeed(cases: readonly string[]): void {
    this.seeds++;
    for (const name of cases) this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
  }

  get unreached(): string[] {
    return caseNames.filter((name) => this.counts.get(name) === 0);
  }

  get failsRun(): boolean {
    return this.seeds >= seedsForAllCases && this.unreached.length > 0;
  }

  report(): string {
    const lines = [...this.counts].map(([name, count]) => `${String(count).padStart(8)}  ${name}`);
    if (this.unreached.length > 0) {
      const rule = `This fails a run of ${seedsForAllCases} seeds or more.`;
      lines.push(`Never reached: ${this.unreached.join(", ")}. ${rule}`);
    }
    return ["Loads by recovery case:", ...lines].join("\n");
  }
}
