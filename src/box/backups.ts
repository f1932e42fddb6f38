/**
 * Runs `atoll backup` for the site as a child process of the box, and reports its progress and result to the keeper's
 * backup schedule.
 */

import { rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { siteName } from "../backup/source-name.ts";
import { fromByteText, toByteText } from "../base/bytes/bytes.ts";
import { addressText } from "../base/net/address.ts";
import { printableUnicode } from "../base/text/printable.ts";
import { backupText } from "../health/site.ts";
import { startOwnTool } from "../io/process/own-tool.ts";
import { type ToolEnd, type ToolJob, ToolRunner } from "../io/process/tool-runner.ts";
import { type BackupPlan, backupDefaults, backupPlanOf } from "../keeper/backup-plan.ts";
import type { CheckResult } from "../keeper/backup-proof.ts";
import type { BackupResult, BackupSchedule } from "../keeper/backups.ts";
import type { BoxRecord } from "../keeper/site.ts";
import type { BoxOptions } from "./options.ts";
import { parseSiteSettings } from "./share/config.ts";

const WORK_FOLDER = "backup-work";
/**
 * A backup process that makes no progress for this long is killed. This is more than three times the longest request
 * timeout.
 */
const STALL_MS = 20 * 60_000;
const COUNT_MS_MAX = 5000;
const LINE_BYTES_MAX = 16_384;
const REASON_LENGTH_MAX = 400;

/** One line of JSON that `atoll backup --progress` prints: either progress or the final result. */
interface Line extends Omit<BackupResult, "hasProgressed">, CheckResult {
  readonly progress?: { readonly step: string; readonly done: number; readonly total: number };
  readonly ok?: boolean;
}

interface Run {
  readonly isCheck: boolean;
  lastLine?: Line;
  result?: Line;
  hasProgressed: boolean;
}

function planOf(settings: ReadonlyMap<string, string>): BackupPlan | undefined {
  const settingOf = (name: string): string | undefined =>
    settings.get(name) && fromByteText(settings.get(name)!);
  return backupPlanOf(settingOf, (key) => Bun.SHA256.hash(key, "hex").slice(0, 16));
}

function checkWords({ target }: BackupPlan, siteId: string): string[] {
  return ["--check", target, "--quick", "--name", siteName(siteId)];
}

function backupJob(
  { accessWords }: BackupPlan,
  words: readonly string[],
  silenceMsMax: number,
): Omit<ToolJob<Line>, "onReport" | "onEnd"> {
  return {
    words: ["backup", ...words, ...accessWords, "--progress"],
    input: "",
    variables: /^(?:AWS_\w+|HOME|(?:HTTPS?|NO)_PROXY|NODE_EXTRA_CA_CERTS)$/i,
    reportBytesMax: LINE_BYTES_MAX,
    logLineBytesMax: LINE_BYTES_MAX,
    watchdog: (onSilence) => setTimeout(onSilence, silenceMsMax),
  };
}

function resultOf(end: ToolEnd, { result }: Run): Line {
  const unanswered = (error: string): Line => ({ error, isUnanswered: true });
  if (end.kind === "silent")
    return unanswered("The backup process has made no progress for 20 minutes");
  if (end.kind === "unstarted") return unanswered(`The backup process cannot start: ${end.reason}`);
  return (
    result ??
    unanswered("The backup process exited without a result; the machine may be out of memory")
  );
}

/**
 * Returns how many of the site's backups exist in the backup target that `settings` configure. Returns undefined if
 * there is no target, or it does not answer in time.
 */
export async function countBackups(
  settings: ReadonlyMap<string, string>,
  siteId: string,
): Promise<number | undefined> {
  const plan = planOf(settings);
  if (plan === undefined) return undefined;
  let count: number | undefined;
  const onReport = (report: { readonly count?: number }): void => {
    count ??= report.count;
  };
  const job = backupJob(plan, checkWords(plan, siteId), COUNT_MS_MAX);
  await new Promise((onEnd) => new ToolRunner(startOwnTool).start({ ...job, onReport, onEnd }));
  return count;
}

export class BoxBackups {
  private plan: BackupPlan | undefined;
  private readonly runner = new ToolRunner(startOwnTool);
  private run: Run | undefined;
  /**
   * The lowest number of pieces left to upload that has been seen so far. Only a new minimum counts as progress,
   * because the backup target may lose pieces that it has already accepted.
   */
  private piecesLeft = Infinity;
  private loggedError: string | undefined;
  /** The number of the newest backup at the time when the work folder was last used. */
  private workedAfter: { readonly number: number | undefined } | undefined;

  constructor(
    private readonly schedule: BackupSchedule,
    private readonly options: BoxOptions,
    private readonly directory: string,
    private readonly log: (text: string) => void,
  ) {}

  /** The line about backups that `atoll status` prints. Empty if the site has no backup status. */
  get lines(): string[] {
    const { status } = this.schedule;
    if (status === undefined || this.plan === undefined) return [];
    return [`Backups          to ${this.plan.target}; ${backupText(status)}`];
  }

  follow({ site, shared }: BoxRecord): void {
    const settings = parseSiteSettings(shared?.text ?? "");
    const plan = planOf(new Map([...backupDefaults(site), ...settings]));
    if (JSON.stringify(plan) === JSON.stringify(this.plan)) return;
    this.stop();
    if (this.plan !== undefined && plan?.id !== this.plan.id) this.removeWork();
    this.plan = plan;
    this.schedule.follow(plan);
  }

  /** Deletes the files of an interrupted upload once a newer backup exists. */
  tidy(): void {
    const { number } = this.schedule.report ?? {};
    if (this.run?.isCheck === false || number === undefined) return;
    this.workedAfter ??= { number };
    if (this.workedAfter.number === number) return;
    this.workedAfter = { number };
    this.removeWork();
  }

  /** Starts a backup. The backup tool connects to this box's node on `port`. */
  begin(port: number): void {
    const { options, plan } = this;
    // The backup settings may have changed later in the same keeper round that requested this backup, which cancels the
    // request.
    if (plan === undefined || this.schedule.report?.doing === undefined) return;
    this.start(plan, false, [
      addressText(options.bind ?? "127.0.0.1", port),
      plan.target,
      ...plan.words,
      ...["--secret-file", resolve(options.secretFile)],
      ...["--work-dir", join(this.directory, WORK_FOLDER)],
      ...(plan.hasConfiguration ? ["--with-configuration", "--dir", this.directory] : []),
    ]);
  }

  check(siteId: string): void {
    const { plan } = this;
    if (plan !== undefined) this.start(plan, true, checkWords(plan, siteId));
  }

  private start(plan: BackupPlan, isCheck: boolean, words: readonly string[]): void {
    const run: Run = { isCheck, hasProgressed: false };
    this.run = run;
    this.runner.start<Line>({
      ...backupJob(plan, words, STALL_MS),
      onReport: (line) => this.onLine(run, line),
      onLog: (line) => {
        const [, text] = /^(?:\*\*\*|\[OK\](?=.* is in )) (.*)/.exec(line) ?? [];
        if (text !== undefined) this.log(printableUnicode(text));
      },
      onEnd: (end) => this.end(run, resultOf(end, run)),
    });
  }

  /** Kills the running backup process. The work folder stays, so that the next run can resume an upload. */
  stop(): void {
    this.runner.stop();
    this.run = undefined;
  }

  private onLine(run: Run, line: Line): void {
    if (Bun.deepEquals(line, run.lastLine)) return;
    run.lastLine = line;
    this.runner.noteProgress();
    if (line.ok !== undefined) run.result = line;
    if (!line.progress?.step) return;
    const { step, done, total } = line.progress;
    if (step === "Reading") this.piecesLeft = Infinity;
    if (step === "Uploading" && done > 0 && total - done < this.piecesLeft) {
      this.piecesLeft = total - done;
      run.hasProgressed = done < total;
    }
    const percent = Math.floor((100 * done) / Math.max(1, total));
    this.schedule.onProgress(`${step.toLowerCase()} (${percent} %)`, step === "Reading");
  }

  private end(run: Run, result: Line): void {
    this.stop();
    const error =
      result.error && printableUnicode(toByteText(result.error.slice(0, REASON_LENGTH_MAX)));
    if (run.isCheck) {
      this.schedule.onChecked({ ...result, error }, performance.now());
      return;
    }
    if (error !== undefined && error !== this.loggedError)
      this.log(`The backup has failed: ${error}.`);
    this.loggedError = error;
    this.schedule.onEnded(
      { ...result, error, hasProgressed: run.hasProgressed },
      performance.now(),
    );
    this.workedAfter = { number: this.schedule.report?.number };
  }

  private removeWork(): void {
    rm(join(this.directory, WORK_FOLDER), { recursive: true, force: true }).catch(() => undefined);
  }
}
