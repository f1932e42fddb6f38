/** Runs `atoll uplink` in a process of its own when that is this box's duty, and tells the box's nodes how the uplink is doing. */

import { resolve } from "node:path";
import { attempt, messageOf } from "../base/attempt.ts";
import { fromByteText } from "../base/bytes/bytes.ts";
import { addressText } from "../base/net/address.ts";
import { byLines } from "../base/text/by-lines.ts";
import { printableUnicode } from "../base/text/printable.ts";
import { type RunningTool, startOwnTool } from "../io/process/own-tool.ts";
import { essenceOf } from "../keeper/report.ts";
import type { UplinkDuty } from "../keeper/uplink.ts";
import { CallFailure } from "../remote/call-failure.ts";
import { uplinkSilenceMs, uplinkText, wordsOfUplink } from "../resp/uplink-info.ts";
import type { NodeLink } from "./look.ts";
import type { BoxOptions } from "./options.ts";
import { standingSchema } from "./peers/schema.ts";
import { uplinkWords } from "./share/box-settings.ts";
import { parseText } from "./share/text.ts";

const LINE_BYTES_MAX = 4096;
const EARLY_LINES_MAX = 50;
/**
 * Nodes get a new state, a loss or a warning at once. They get the other figures with the first round after this time, which
 * also reaches a node that has restarted.
 */
const TELL_EVERY_MS = 5000;

interface Run {
  readonly task: UplinkDuty["task"];
  readonly watchdog: ReturnType<typeof setTimeout>;
  tool?: RunningTool;
  /** What the tool has said about its arguments or files. */
  refusal?: string;
  /** Log lines are held until the first report, so that a tool that cannot start does not log the same error at each attempt. */
  earlyLines: string[] | undefined;
}

export class BoxUplink {
  private words: readonly string[] = [];
  private run: Run | undefined;
  /** Nodes may show an uplink that is none of the site's, so only a box that has had one makes them forget it. */
  private hadUplink = false;
  private readonly told = new WeakMap<NodeLink, { readonly text: string; readonly atMs: number }>();

  constructor(
    private readonly duty: UplinkDuty,
    private readonly options: Pick<BoxOptions, "bind" | "secretFile">,
    private readonly log: (text: string) => void,
    private readonly startTool = startOwnTool,
  ) {}

  /** For `atoll status`. */
  get lines(): string[] {
    const { duty } = this;
    if (this.words.length === 0) return [];
    const standing = duty.standingAt(performance.now());
    const way = `to ${this.words[0]}${duty.runner === undefined ? "" : ` from ${duty.runner}`}`;
    return [`Uplink           ${way}; ${standing ? uplinkText(standing) : "starting"}`];
  }

  /** `text` is the site's shared configuration. */
  follow(text: string): void {
    const words = uplinkWords(parseText(text).settings);
    if (Bun.deepEquals(words, this.words)) return;
    this.stop();
    this.words = words;
    this.hadUplink = true;
    this.duty.follow(words.length > 0);
  }

  /** Starts or ends the tool. `port` returns that of a node of this box. */
  act(port: () => number): void {
    const { task } = this.duty;
    if (task === this.run?.task) return;
    if (this.run?.task === "run") this.log("The uplink continues on another box.");
    this.stop();
    if (task === undefined) return;
    const silence = (): void => this.end(run, null, "its process has stopped reporting");
    const run: Run = { task, earlyLines: [], watchdog: setTimeout(silence, uplinkSilenceMs) };
    this.run = run;
    const { bind = "127.0.0.1", secretFile } = this.options;
    try {
      run.tool = this.startTool({
        words: [
          ...["uplink", addressText(bind, port()), ...this.words],
          ...["--secret-file", resolve(secretFile), task === "run" ? "--progress" : "--check"],
        ],
        input: "",
        variables: /^(?:NODE_EXTRA_CA_CERTS|ATOLL_UPLINK_PASSWORD)$/,
        onOutput: byLines(LINE_BYTES_MAX, (line) => this.onStanding(run, line)),
        onErrorOutput: byLines(LINE_BYTES_MAX, (line) => this.onLog(run, printableUnicode(line))),
      });
      void run.tool.ended.then((code) => {
        const how = code === null ? "was killed; memory may be short" : `has ended with ${code}`;
        this.end(run, code, run.refusal ?? `its process ${how}`);
      });
    } catch (error) {
      this.end(run, null, `its process cannot start: ${messageOf(error)}`);
    }
  }

  /** `links` lead to the nodes that answer. */
  tell(links: () => readonly NodeLink[]): void {
    if (!this.hadUplink) return;
    const nowMs = performance.now();
    const standing = this.duty.standingAt(nowMs);
    const text = standing ? essenceOf({ standing }) : "";
    for (const link of links()) {
      const last = this.told.get(link);
      if (text === last?.text && (!standing || nowMs < last.atMs + TELL_EVERY_MS)) continue;
      this.told.set(link, { text, atMs: nowMs });
      const words = standing ? ["REPORT", ...wordsOfUplink(standing)] : ["FORGET"];
      link.call("UPLINK", ...words).catch((error) => {
        // A node of an earlier release lacks the command.
        if (CallFailure.from(error).code !== "refused") this.told.delete(link);
      });
    }
  }

  stop(): void {
    clearTimeout(this.run?.watchdog);
    this.run?.tool?.signal("SIGKILL");
    this.run = undefined;
  }

  private onStanding(run: Run, line: string): void {
    const standing = attempt(() => standingSchema.parse(JSON.parse(fromByteText(line))));
    if (run !== this.run || run.task !== "run" || standing === undefined) return;
    if (standing.state === "stopped" && run.earlyLines !== undefined) {
      run.refusal = standing.reason;
      return;
    }
    this.logEarlyLines(run);
    run.watchdog.refresh();
    this.duty.onStanding(standing, performance.now());
  }

  private onLog(run: Run, line: string): void {
    if (run.task !== "run") return;
    if (run.earlyLines === undefined) this.log(line);
    else if (run.earlyLines.length < EARLY_LINES_MAX) run.earlyLines.push(line);
  }

  private logEarlyLines(run: Run): void {
    for (const line of run.earlyLines ?? []) this.log(line);
    run.earlyLines = undefined;
  }

  private end(run: Run, code: number | null, cause: string): void {
    if (run !== this.run) return;
    this.stop();
    if (run.refusal === undefined) this.logEarlyLines(run);
    const nowMs = performance.now();
    if (run.task === "run" && cause !== this.duty.standingAt(nowMs)?.reason)
      this.log(`The uplink has stopped: ${cause}.`);
    this.duty.onEnded(code === 0, cause, nowMs);
  }
}
