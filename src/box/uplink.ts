/**
 * Runs `atoll uplink` as a child process when the keeper has chosen this box for it, and reports the uplink's status to
 * the box's nodes.
 */

import { resolve } from "node:path";
import { attempt } from "../base/attempt.ts";
import { addressText } from "../base/net/address.ts";
import { printableUnicode } from "../base/text/printable.ts";
import { type Cause, cause } from "../health/cause.ts";
import { uplinkSilenceMs, uplinkText } from "../health/uplink.ts";
import { explainedBy } from "../health/uplink-text.ts";
import { startOwnTool } from "../io/process/own-tool.ts";
import { type ToolEnd, ToolRunner } from "../io/process/tool-runner.ts";
import { essenceOf } from "../keeper/report.ts";
import type { UplinkDuty } from "../keeper/uplink.ts";
import { CallFailure } from "../remote/call-failure.ts";
import { wordsOfUplink } from "../resp/uplink-info.ts";
import type { NodeLink } from "./node-link.ts";
import type { BoxOptions } from "./options.ts";
import { statusSchema } from "./peers/schema.ts";
import { uplinkWords } from "./share/box-settings.ts";
import { parseSiteSettings } from "./share/config.ts";

const LINE_BYTES_MAX = 4096;
const EARLY_LINES_MAX = 50;
/**
 * How often the uplink's statistics are resent to the nodes, in the first round after this interval. That also updates
 * a node that has restarted. A change of state, a data loss or a warning is sent immediately.
 */
const TELL_EVERY_MS = 5000;

interface Run {
  readonly task: UplinkDuty["task"];
  /**
   * Why the uplink process refused to start, such as an invalid argument or a missing file. For `atoll uplink --check`,
   * it is the error with which the connection test failed.
   */
  refusal?: string | undefined;
  /**
   * Log lines are held until the first report, so that an uplink process that cannot start does not log the same error
   * at each attempt.
   */
  earlyLines: string[] | undefined;
}

export class BoxUplink {
  private words: readonly string[] = [];
  private readonly runner: ToolRunner;
  private run: Run | undefined;
  /**
   * True once this box has seen an uplink configured. Only then does it send UPLINK FORGET, because its nodes may be
   * showing the status of an uplink that the site does not manage.
   */
  private hadUplink = false;
  private readonly told = new WeakMap<NodeLink, { readonly text: string; readonly atMs: number }>();

  constructor(
    private readonly duty: UplinkDuty,
    private readonly options: Pick<BoxOptions, "bind" | "secretFile">,
    private readonly log: (text: string) => void,
    startTool = startOwnTool,
  ) {
    this.runner = new ToolRunner(startTool);
  }

  /** The line about the uplink that `atoll status` prints. Empty if no uplink is configured. */
  get lines(): string[] {
    const { duty } = this;
    if (this.words.length === 0) return [];
    const status = duty.statusAt(performance.now());
    const way = `to ${this.words[0]}${duty.runner === undefined ? "" : ` from ${duty.runner}`}`;
    return [`Uplink           ${way}; ${status ? uplinkText(status) : "starting"}`];
  }

  /**
   * Applies the uplink settings in `text`, the site's shared configuration. If they have changed, the running uplink
   * process is stopped.
   */
  follow(text: string): void {
    const words = uplinkWords(parseSiteSettings(text));
    if (Bun.deepEquals(words, this.words)) return;
    this.stop();
    this.words = words;
    this.hadUplink = true;
    this.duty.follow(words.length > 0);
  }

  /**
   * Starts or stops the uplink process to match the keeper's decision. `port` returns the port of a local node for it
   * to connect to.
   */
  act(port: () => number): void {
    const { task } = this.duty;
    if (task === this.run?.task) return;
    if (this.run?.task === "run") this.log("The uplink continues on another box.");
    this.stop();
    if (task === undefined) return;
    const run: Run = { task, earlyLines: [] };
    this.run = run;
    const { bind = "127.0.0.1", secretFile } = this.options;
    const ends = [addressText(bind, port()), ...this.words];
    const mode = task === "run" ? "--progress" : "--check";
    this.runner.start({
      words: ["uplink", ...ends, "--secret-file", resolve(secretFile), mode],
      input: "",
      variables: /^(?:NODE_EXTRA_CA_CERTS|ATOLL_UPLINK_PASSWORD)$/,
      reportBytesMax: LINE_BYTES_MAX,
      logLineBytesMax: LINE_BYTES_MAX,
      watchdog: (onSilence) => setTimeout(onSilence, uplinkSilenceMs),
      onReport: (report) => this.onStatus(run, report),
      onLog: (line) => this.onLog(run, printableUnicode(line)),
      onEnd: (end) => this.end(run, end),
    });
  }

  /** Sends the uplink's status to the local nodes. `links` returns the connections to those that answer. */
  tell(links: () => readonly NodeLink[]): void {
    if (!this.hadUplink) return;
    const nowMs = performance.now();
    const status = this.duty.statusAt(nowMs);
    const text = status ? essenceOf({ standing: status }) : "";
    for (const link of links()) {
      const last = this.told.get(link);
      if (text === last?.text && (!status || nowMs < last.atMs + TELL_EVERY_MS)) continue;
      this.told.set(link, { text, atMs: nowMs });
      const words = status ? ["REPORT", ...wordsOfUplink(status)] : ["FORGET"];
      link.call("UPLINK", ...words).catch((error) => {
        // Retry in the next round, unless the node replied with an error, as it does if UPLINK is renamed.
        if (CallFailure.from(error).code !== "refused") this.told.delete(link);
      });
    }
  }

  stop(): void {
    this.runner.stop();
    this.run = undefined;
  }

  private onStatus(run: Run, report: unknown): void {
    const status = attempt(() => statusSchema.parse(report));
    if (run.task !== "run" || status === undefined) return;
    if (status.state === "stopped" && run.earlyLines !== undefined) {
      run.refusal = status.reason;
      return;
    }
    this.logEarlyLines(run);
    this.runner.noteProgress();
    this.duty.onStatus(status, performance.now());
  }

  private onLog(run: Run, line: string): void {
    if (run.task === "check") run.refusal ??= /^atoll uplink: (.*?)\.?$/.exec(line)?.[1];
    else if (run.earlyLines === undefined) this.log(line);
    else if (run.earlyLines.length < EARLY_LINES_MAX) run.earlyLines.push(line);
  }

  private logEarlyLines(run: Run): void {
    for (const line of run.earlyLines ?? []) this.log(line);
    run.earlyLines = undefined;
  }

  private end(run: Run, end: ToolEnd): void {
    const cause = causeOf(end, run);
    this.stop();
    if (run.refusal === undefined) this.logEarlyLines(run);
    const nowMs = performance.now();
    const { reason } = explainedBy([cause]);
    if (run.task === "run" && reason !== this.duty.statusAt(nowMs)?.reason)
      this.log(`The uplink has stopped: ${reason}.`);
    this.duty.onEnded(end.kind === "exited" && end.code === 0, cause, nowMs);
  }
}

function causeOf(end: ToolEnd, { refusal }: Run): Cause {
  if (end.kind === "silent") return cause("uplink-hung", {});
  if (end.kind === "unstarted") return cause("uplink-unstarted", { error: end.reason });
  if (refusal !== undefined) return cause("uplink-misconfigured", { error: refusal });
  if (end.code === null) return cause("uplink-killed", {});
  return cause("uplink-exited", { code: end.code });
}
