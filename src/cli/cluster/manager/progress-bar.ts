/** A progress bar for long operations, with the estimated time remaining. It is shown only on terminals. */

import { toByteText } from "../../../base/bytes/bytes.ts";
import { durationText } from "../../../base/text/duration.ts";
import { StatusLine } from "../../../terminal/status-line.ts";
import type { Output } from "../../client/output.ts";

const WIDTH = 24;
const REDRAW_MS = 100;

export type Progress = Pick<ProgressBar, "advance" | "showPart" | "finish" | "clear">;

export class ProgressBar {
  private readonly line: StatusLine;
  private readonly startedAt = performance.now();
  private drawnAt = 0;
  private done = 0;

  constructor(
    output: Output,
    private readonly title: string,
    private readonly total: number,
    private readonly unit: string,
  ) {
    const write = (text: string): void => {
      output.printVerbatim(toByteText(text));
      output.flush();
    };
    this.line = new StatusLine(write, () => process.stdout.columns || 80);
    this.draw(0);
  }

  /** Adds finished units. */
  advance(count: number): void {
    this.done += count;
    this.showPart(0, 0);
  }

  /** Shows that a part of the next `count` units is done. */
  showPart(count: number, part: number): void {
    if (performance.now() - this.drawnAt < REDRAW_MS) return;
    this.draw(this.done + Math.floor(count * Math.max(0, Math.min(part, 1))));
  }

  /** Leaves the full bar on the screen. */
  finish(): void {
    this.draw(this.total);
    this.line.keep();
  }

  /** Removes the bar, for other output. The next change shows it again. */
  clear(): void {
    this.line.clear();
    this.drawnAt = 0;
  }

  private draw(count: number): void {
    // The total may have been an estimate.
    const done = Math.min(count, this.total);
    this.drawnAt = performance.now();
    const part = this.total === 0 ? 1 : done / this.total;
    const bar = "#".repeat(Math.floor(part * WIDTH)).padEnd(WIDTH, ".");
    const percent = `${Math.floor(part * 100)}%`.padStart(4);
    const elapsedMs = this.drawnAt - this.startedAt;
    const leftMs = done === 0 ? undefined : (elapsedMs / done) * (this.total - done);
    const time =
      done === this.total
        ? `, ${durationText(elapsedMs / 1000)}`
        : leftMs === undefined
          ? ""
          : `, ${durationText(leftMs / 1000)} left`;
    this.line.set(`${this.title} [${bar}]${percent}  ${done}/${this.total} ${this.unit}${time}`);
  }
}
