/** The ring buffer that stores a node's recent metric samples. */
import { type Curves, levelNames, rateNames, type SeriesName } from "../../resp/history.ts";

/** The order of the values in a sample. */
const names: readonly SeriesName[] = [...levelNames, ...rateNames];

/** The last `stepsMax` steps of all series. Times count from the first sample. NaN stands for "not measured". */
export class Ring {
  private readonly values: Float32Array;
  private lastStep = -1;
  /** The time that the rates of the last step cover. */
  private coveredMs = 0;

  constructor(
    readonly stepMs: number,
    private readonly stepsMax: number,
  ) {
    this.values = new Float32Array(stepsMax * names.length);
  }

  /** The rates of `sample` are the means of the last `spanMs`. */
  add(atMs: number, spanMs: number, sample: readonly number[]): void {
    const { values } = this;
    this.advanceTo(Math.floor(atMs / this.stepMs));
    this.coveredMs += spanMs;
    const row = this.rowOf(this.lastStep);
    for (let column = 0; column < names.length; column++) {
      const value = sample[column] as number;
      const old = values[row + column] as number;
      if (Number.isNaN(value)) continue;
      if (Number.isNaN(old)) values[row + column] = value;
      else if (column < levelNames.length) values[row + column] = Math.max(old, value);
      else values[row + column] = old + ((value - old) * spanMs) / this.coveredMs;
    }
  }

  get lastMs(): number {
    return Math.max(0, this.lastStep) * this.stepMs;
  }

  series(): Curves["series"] {
    const length = Math.min(this.lastStep + 1, this.stepsMax);
    const firstStep = this.lastStep + 1 - length;
    const valuesOf = (column: number): (number | null)[] =>
      Array.from({ length }, (_, at) => {
        const value = this.values[this.rowOf(firstStep + at) + column] as number;
        return Number.isNaN(value) ? null : value;
      });
    const entries = names.map((name, column) => [name, valuesOf(column)]);
    return Object.fromEntries(entries) as Curves["series"];
  }

  private advanceTo(step: number): void {
    for (let next = Math.max(this.lastStep, step - this.stepsMax) + 1; next <= step; next++) {
      this.values.fill(Number.NaN, this.rowOf(next), this.rowOf(next) + names.length);
      this.coveredMs = 0;
    }
    this.lastStep = step;
  }

  private rowOf(step: number): number {
    return (step % this.stepsMax) * names.length;
  }
}
