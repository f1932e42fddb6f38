/**
 * Decides when this box makes the site's backup. A backup does not hold the keeper's site-wide lock (`turn.ts`),
 * because an upload may take hours, and repairs must continue meanwhile.
 *
 *   1. A backup is due when no box knows of one within the interval. Boxes store nothing about past backups: each
 *      run reads that from the target.
 *   2. The box with the fewest failures makes the backup. So the boxes try one after another, and each waits longer
 *      after each of its failures.
 *   3. A failure after some progress is not counted, so that the same box resumes its upload.
 *   4. No backup begins during a step of the keeper, and no slot migration begins while a backup is reading the
 *      nodes (`decide.ts`).
 *
 * If two boxes nevertheless make a backup at the same time, that only wastes work (see `src/backup/transfer.ts`).
 */

import { assert } from "../base/assert.ts";
import { backOff } from "../base/backoff.ts";
import { type Cause, causeText, usualCause } from "../health/cause.ts";
import type { BackupStatus } from "../health/site.ts";
import type { BackupPlan } from "./backup-plan.ts";
import { BackupProof, type CheckResult, isShut } from "./backup-proof.ts";
import {
  backupGraceMsMin,
  backupRetryMsMax,
  backupRetryMsMin,
  clockToleranceMs,
} from "./limits.ts";
import type { BackupReport } from "./report.ts";
import type { Box, Survey } from "./survey.ts";

export interface BackupResult {
  readonly savedMs?: number | undefined;
  readonly number?: number | undefined;
  readonly madeMs?: number | undefined;
  /** The number of the newest backup, if that is damaged. */
  readonly damaged?: number | undefined;
  readonly error?: string | undefined;
  readonly hasProgressed: boolean;
}

export class BackupSchedule {
  /** What this box reports to the others about backups. Undefined if no backups are configured. */
  report: BackupReport | undefined;
  status: BackupStatus | undefined;
  /** One cause for each box that may be unable to restore the newest backup. */
  risks: readonly Cause[] = [];
  private proof = new BackupProof(0);
  private plan: BackupPlan | undefined;
  private retryMs = 0;
  private mostFailures = 0;

  /** What the status asks of the operator without affecting the verdict. */
  get notes(): Cause[] {
    return this.plan?.lacksKeyChoice ? [usualCause("backup-unencrypted", {})] : [];
  }

  /** Switches to a new backup plan. The box must already have stopped any backup process of the previous plan. */
  follow(plan: BackupPlan | undefined): void {
    const known = plan?.id === this.plan?.id ? this.report : undefined;
    this.plan = plan;
    this.proof = new BackupProof(graceMs(plan?.intervalMs ?? 0));
    this.report = plan && {
      planId: plan.id,
      failures: 0,
      savedMs: known?.savedMs,
      number: known?.number,
      madeMs: known?.madeMs,
      proof: this.proof.report,
    };
    this.retryMs = 0;
  }

  /**
   * Updates the backup status, and returns true if this box must start a backup now. `nowMs + offsetMs` is the time
   * that the site has agreed on.
   */
  round(survey: Survey, nowMs: number, offsetMs: number | undefined): boolean {
    const { plan, report: known } = this;
    this.status = undefined;
    this.risks = [];
    if (plan === undefined || known === undefined) return false;
    const siteMs = nowMs + (offsetMs ?? Number.NaN);
    const boxes = survey.boxes.filter(
      ({ report }) => report.backup?.planId === plan.id && !report.isStale,
    );
    const reports = boxes.map(reportIn);
    this.mostFailures = Math.max(0, ...reports.map(({ failures }) => failures));
    const own = learned(known, reports, siteMs, plan);
    this.report = own;
    const ageMs = own.savedMs === undefined ? undefined : Math.max(0, siteMs - own.savedMs);
    const hosts = boxes.filter(({ member }) => !member.isWitness);
    this.status = statusOf(plan, own, ageMs, hosts);
    if (ageMs !== undefined) this.risks = hosts.flatMap(riskOf);
    const [maker] = hosts.sort(byFitness);
    const isDue = (ageMs ?? Infinity) >= plan.intervalMs && nowMs >= this.retryMs;
    const isBusy =
      survey.boxes.some(({ report }) => report.wantsTurn || report.backup?.doing !== undefined) ||
      survey.nodes.some(({ isMoving }) => isMoving);
    const isReady =
      offsetMs !== undefined &&
      survey.isMajority() &&
      survey.isServed &&
      survey.owners.every(({ isOk }) => isOk);
    if (!isDue || isBusy || !isReady || maker?.report.runId !== survey.own.runId) return false;
    assert(own.doing === undefined, "a box has one run at a time");
    this.proof.cancel();
    this.onProgress("beginning", false);
    return true;
  }

  /** Returns true if this box must now check that it can open the newest backup. Call it after `round`. */
  beginsCheck(nowMs: number): boolean {
    return this.report !== undefined && this.proof.begins(this.report, nowMs);
  }

  /**
   * Returns when the next backup or backup check is due. While one is running, that time is in the past. A witness does
   * not check backups.
   */
  dueMs(offsetMs: number, isWitness: boolean): number {
    const { plan, report } = this;
    if (plan === undefined || report === undefined) return Infinity;
    if (report.savedMs === undefined || report.doing !== undefined) return -Infinity;
    const backupMs = report.savedMs + plan.intervalMs - offsetMs;
    return isWitness ? backupMs : Math.min(backupMs, this.proof.dueMs(report));
  }

  onChecked(result: CheckResult, nowMs: number): void {
    this.proof.onChecked(result, nowMs);
    this.report &&= { ...this.report, proof: this.proof.report };
  }

  onProgress(doing: string, isReading: boolean): void {
    this.report &&= { ...this.report, doing, isReading };
  }

  onEnded(result: BackupResult, nowMs: number): void {
    const { savedMs, number, madeMs, damaged, error, hasProgressed } = result;
    const { report, plan } = this;
    assert(report !== undefined && plan !== undefined, "a run has a plan");
    if (damaged !== undefined || error === undefined) this.proof.noteDamage(damaged);
    // Raise our failure count to at least the highest of all boxes. The box with the fewest failures goes next, so a
    // restarted box, whose count is zero, would otherwise get many attempts in a row.
    const counted = hasProgressed
      ? report.failures
      : Math.max(report.failures + 1, this.mostFailures);
    const failures = error === undefined ? 0 : counted;
    const isLater = savedMs !== undefined && savedMs > (report.savedMs ?? -1);
    const hasUpload = error !== undefined && (hasProgressed || report.hasUpload);
    this.report = {
      ...report,
      ...(isLater && { savedMs, number, madeMs }),
      doing: undefined,
      isReading: false,
      problem: error,
      failures,
      hasUpload,
      proof: this.proof.report,
    };
    const pauseMs = backOff(backupRetryMsMin, backupRetryMsMax, hasProgressed ? 0 : failures);
    this.retryMs = nowMs + Math.min(pauseMs, plan.intervalMs);
  }
}

/**
 * Returns this box's backup report, updated with the newest backup that any box knows of. Timestamps in the future are
 * ignored: they come from a wrong clock, and would postpone all backups.
 */
function learned(
  known: BackupReport,
  reports: readonly BackupReport[],
  siteMs: number,
  { intervalMs }: BackupPlan,
): BackupReport {
  const isPast = ({ savedMs = Infinity }: BackupReport): boolean =>
    savedMs <= siteMs + clockToleranceMs;
  let own = isPast(known) ? known : { ...known, savedMs: undefined };
  for (const { savedMs = 0, number, madeMs, problem } of reports.filter(isPast)) {
    if (savedMs <= (own.savedMs ?? -1)) continue;
    own = { ...own, savedMs, number, madeMs };
    // Another box has made a newer backup, so clear our error. If we had failed, keep a failure count of 1, so that the
    // box that succeeded makes the next backup too.
    if (problem === undefined || siteMs - savedMs < intervalMs)
      own = { ...own, problem: undefined, hasUpload: false, failures: Math.min(own.failures, 1) };
  }
  return own;
}

function reportIn({ report }: Box): BackupReport {
  assert(report.backup !== undefined, "only boxes with the plan count");
  return report.backup;
}

function byFitness(one: Box, other: Box): number {
  const rank = (box: Box): number => 2 * reportIn(box).failures + Number(!reportIn(box).hasUpload);
  return rank(one) - rank(other) || (one.member.id < other.member.id ? -1 : 1);
}

function graceMs(intervalMs: number): number {
  return Math.max(intervalMs / 2, backupGraceMsMin);
}

function obstacleOf(box: Box): Cause {
  const obstacle = reportIn(box).proof?.obstacle ?? "";
  return usualCause("backup-unreadable", { subject: box.shown, obstacle });
}

function riskOf(box: Box): Cause[] {
  const { proof } = reportIn(box);
  if (proof?.isUntried) return [usualCause("backup-untried", { subject: box.shown })];
  return isShut(proof) ? [obstacleOf(box)] : [];
}

function statusOf(
  { intervalMs }: BackupPlan,
  own: BackupReport,
  ageMs: number | undefined,
  boxes: readonly Box[],
): BackupStatus {
  const maker = boxes.find((box) => reportIn(box).doing !== undefined);
  const failed = boxes.find((box) => reportIn(box).problem !== undefined);
  const shut = boxes.find((box) => reportIn(box).proof?.obstacle !== undefined);
  const isOverdue = ageMs === undefined || ageMs > intervalMs + graceMs(intervalMs);
  const notes = [
    maker ? `${maker.shown} is ${reportIn(maker).doing}` : [],
    failed ? `${failed.shown} has failed: ${reportIn(failed).problem}` : [],
    shut && !failed ? causeText(obstacleOf(shut)) : [],
  ];
  return {
    state: isOverdue ? "overdue" : failed || shut ? "failing" : "ok",
    ageSeconds: ageMs === undefined ? undefined : Math.floor(ageMs / 1000),
    number: own.number,
    note: notes.flat().join("; "),
    failure: failed && reportIn(failed).problem,
  };
}
