/**
 * Tracks, for the backup schedule, whether this box could restore the newest backup. Its encryption key, permissions or
 * backup folder may differ from those of the box that made the backup.
 *
 *   1. The box tries to open each new backup, including its own, and checks again every hour.
 *   2. An unreachable target proves nothing. After a successful check, only a lasting outage affects the site's health.
 */
import { backOff } from "../base/backoff.ts";
import { backupCheckMsMax, backupGraceMsMin, backupProofMs, backupRetryMsMin } from "./limits.ts";
import type { BackupReport, ProofReport } from "./report.ts";

/** The result of `atoll backup --check`: the newest backup that it could open, or the error. */
export interface CheckResult {
  readonly number?: number | undefined;
  readonly madeMs?: number | undefined;
  readonly error?: string | undefined;
  readonly isUnanswered?: boolean | undefined;
}

export function isShut(report: ProofReport | undefined): boolean {
  return report?.obstacle !== undefined && !report.isUnsure;
}

function damageText(number: number): string {
  return `Backup ${number} is damaged, and has not been replaced yet`;
}

export class BackupProof {
  report: ProofReport = { isUntried: true };
  /** The newest backup that was known when the running check began. Undefined while no check is running. */
  private wanted: BackupReport | undefined;
  private triedSavedMs: number | undefined;
  private endedMs = -Infinity;
  private failures = 0;
  private silentSinceMs: number | undefined;
  private damaged: number | undefined;

  /** `patienceMs` is how long the backup target may be unreachable before that affects the site's health. */
  constructor(private readonly patienceMs: number) {}

  /** Returns true if the box must start a check of the newest backup now, and records that check as running. */
  begins(known: BackupReport, nowMs: number): boolean {
    if (known.savedMs === undefined || known.doing !== undefined || this.wanted !== undefined)
      return false;
    if (nowMs < this.dueMs(known)) return false;
    this.wanted = known;
    return true;
  }

  /** Returns when the next check of the backup is due. While a check is running, that time is in the past. */
  dueMs(known: BackupReport): number {
    const backOffMs = backOff(backupRetryMsMin, backupCheckMsMax, this.failures - 1);
    const retryMs = this.failures === 0 ? backupProofMs : backOffMs;
    const pauseMs = Math.min(
      retryMs,
      known.savedMs === this.triedSavedMs ? Infinity : backupGraceMsMin,
    );
    return this.endedMs + pauseMs;
  }

  /** Forgets the running check. Called when this box starts a backup, which aborts the check. */
  cancel(): void {
    this.wanted = undefined;
  }

  /**
   * Records which damaged backup this box could not replace, if any. The checks read no contents, so they miss the
   * damage if the target has also refused its mark.
   */
  noteDamage(number: number | undefined): void {
    this.damaged = number;
    if (number !== undefined) this.report = { obstacle: damageText(number) };
  }

  onChecked(result: CheckResult, nowMs: number): void {
    const { number = 0, madeMs = 0, isUnanswered } = result;
    const error = result.error ?? (number === this.damaged ? damageText(number) : undefined);
    const { wanted } = this;
    if (wanted === undefined) return;
    this.wanted = undefined;
    const isOlder =
      wanted.madeMs === undefined ? number < (wanted.number ?? 0) : madeMs < wanted.madeMs;
    this.triedSavedMs = wanted.savedMs;
    this.endedMs = nowMs;
    if (error === undefined && !isOlder) {
      this.report = {};
      this.failures = 0;
      this.silentSinceMs = undefined;
      return;
    }
    this.failures++;
    this.silentSinceMs = isUnanswered ? (this.silentSinceMs ?? nowMs) : undefined;
    const hasOpened = !this.report.isUntried && !isShut(this.report);
    const isUnsure = hasOpened && nowMs < (this.silentSinceMs ?? -Infinity) + this.patienceMs;
    const obstacle =
      error ??
      "it finds only an older backup in its target. All boxes must use the same shared folder";
    this.report = { obstacle, isUnsure };
  }
}
