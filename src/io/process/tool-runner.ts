/**
 * Runs one tool at a time as a child process, and monitors its reports (JSON lines on standard output), its log
 * (standard error) and its exit. A box runs backups and the uplink this way, and the dashboard runs `atoll cluster`.
 */
import { attempt, messageOf } from "../../base/attempt.ts";
import { fromByteText } from "../../base/bytes/bytes.ts";
import { byLines } from "../../base/text/by-lines.ts";
import type { RunningTool, ToolStart } from "./own-tool.ts";

/** The `code` is null after a signal. A `silent` tool has been killed. */
export type ToolEnd =
  | { readonly kind: "exited"; readonly code: number | null }
  | { readonly kind: "silent" }
  | { readonly kind: "unstarted"; readonly reason: string };

export interface ToolJob<Report> extends Omit<ToolStart, "onOutput" | "onErrorOutput"> {
  readonly reportBytesMax: number;
  readonly logLineBytesMax: number;
  /** Starts a timer that kills a stalled tool. `noteProgress` restarts it. A server cannot use the runtime's timers. */
  watchdog?(onSilence: () => void): NodeJS.Timeout;
  onReport(report: Report): void;
  /** The line has one character for each byte. */
  onLog?(line: string): void;
  /** Called once, unless `stop` comes first. */
  onEnd(end: ToolEnd): void;
}

export class ToolRunner {
  /** The process that was started last, until `stop`. */
  tool: RunningTool | undefined;
  private job: object | undefined;
  private watchdog: NodeJS.Timeout | undefined;

  constructor(private readonly startTool: (start: ToolStart) => RunningTool) {}

  /** Kills the previous tool first. */
  start<Report>(job: ToolJob<Report>): void {
    this.stop();
    this.job = job;
    const onLine = (line: string): void => {
      const report = attempt(() => JSON.parse(fromByteText(line)));
      if (report && job === this.job) job.onReport(report);
    };
    const finish = (end: ToolEnd): void => {
      if (job !== this.job) return;
      clearTimeout(this.watchdog);
      if (end.kind === "silent") this.stop();
      job.onEnd(end);
    };
    this.watchdog = job.watchdog?.(() => finish({ kind: "silent" }));
    try {
      this.tool = this.startTool({
        ...job,
        onOutput: byLines(job.reportBytesMax, onLine),
        onErrorOutput: byLines(job.logLineBytesMax, (line) => job.onLog?.(line)),
      });
      void this.tool.ended.then((code) => finish({ kind: "exited", code }));
    } catch (error) {
      finish({ kind: "unstarted", reason: messageOf(error) });
    }
  }

  noteProgress(): void {
    this.watchdog?.refresh();
  }

  /** Kills the tool. Its remaining reports and its end are not passed on. */
  stop(): void {
    clearTimeout(this.watchdog);
    this.tool?.signal("SIGKILL");
    this.tool = undefined;
    this.job = undefined;
  }
}
