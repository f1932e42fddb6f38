/**
 * `--progress`: prints a command's progress as JSON lines for a supervising program. That program can stop the command
 * with SIGINT or SIGTERM, or by exiting; the command then finishes moving the current slot first. A second SIGINT stops
 * it immediately.
 */
import { toolStopMsMax } from "../../../base/limits.ts";
import { writeAll } from "../../client/output.ts";
import type { Progress } from "./progress-bar.ts";

const REPORT_MS = 100;
/** Only a write shows that the reader has gone. */
const REPEAT_MS = 1000;

interface State {
  readonly step: string;
  done: number;
  total: number;
  readonly unit: string;
  beats?: number;
}

export class ProgressLines implements Progress {
  isStopping = false;
  private state: State = { step: "", done: 0, total: 0, unit: "" };
  private finishedCount = 0;
  private reportedAt = 0;
  private readonly timer = setInterval(() => this.report(), REPEAT_MS);

  constructor(private readonly stopMsMax = toolStopMsMax) {
    process.once("SIGINT", () => this.stop());
    // It may come twice: from the program, and from a supervisor that ends all processes of a service.
    process.on("SIGTERM", () => this.stop());
  }

  /** Announces the units of all steps together. */
  expect(total: number): void {
    this.state.total = total;
  }

  begin(step: string, count: number, unit: string): this {
    const total = Math.max(this.state.total, this.finishedCount + count);
    this.state = { step, done: this.finishedCount, total, unit };
    this.report();
    return this;
  }

  advance(count: number): void {
    this.finishedCount += count;
    this.showPart(0, 0);
  }

  showPart(count: number, part: number): void {
    const { state } = this;
    const done = this.finishedCount + Math.floor(count * Math.min(part, 1));
    state.done = Math.min(state.total, Math.max(state.done, done));
    if (performance.now() - this.reportedAt >= REPORT_MS) this.report();
  }

  /** Makes the next line another one, while a single unit takes long. */
  beat(): void {
    this.state.beats = (this.state.beats ?? 0) + 1;
  }

  finish(): void {
    this.report();
  }

  clear(): void {}

  /** The next step counts other units. */
  restart(): void {
    this.state.total = this.finishedCount = 0;
  }

  /** `result` becomes the last line. */
  end(result?: object): void {
    clearInterval(this.timer);
    if (result === undefined) return;
    this.report();
    this.report(result);
  }

  private stop(): void {
    this.isStopping = true;
    // A node may not answer.
    setTimeout(() => process.exit(1), this.stopMsMax);
  }

  private report(line: object = { progress: this.state }): void {
    this.reportedAt = performance.now();
    try {
      writeAll(1, Buffer.from(`${JSON.stringify(line)}\n`));
    } catch {
      if (!this.isStopping) this.stop();
    }
  }
}
