/**
 * Whether this box could restore the newest backup. Its key, its rights or its folder may differ from those of the maker.
 *
 *   1. It opens each backup of which it learns, also its own, and looks again each hour.
 *   2. A target that does not answer proves nothing. After a success, that counts against the site only when it has lasted.
 */
import { backOff } from "../base/backoff.ts";
import { backupCheckMsMax, backupGraceMsMin, backupProofMs, backupRetryMsMin } from "./limits.ts";
import type { BackupReport, ProofReport } from "./report.ts";

/** Of `atoll backup --check`: the newest backup that it has opened, or the reason. */
export interface CheckResult {
  readonly number?: number | undefined;
  readonly madeMs?: number | undefined;
  readonly error?: string | undefined;
  readonly isUnanswered?: boolean | undefined;
}

export function isShut(report: ProofReport | undefined): boolean {
  return report?.obstacle !== undefined && !report.isUnsure;
}

export class BackupProof {
  report: ProofReport = { isUntried: true };
  /** What was known when the running check began. */
  private wanted: BackupReport | undefined;
  private triedSavedMs: number | undefined;
  private endedMs = -Infinity;
  private failures = 0;
  private silentSinceMs: number | undefined;

  /** `patienceMs`: for how long the target may be silent. */
  constructor(private readonly patienceMs: number) {}

  /** Returns true if a check must begin. */
  begins(known: BackupReport, nowMs: number): boolean {
    if (known.savedMs === undefined || known.doing !== undefined || this.wanted !== undefined)
      return false;
    if (nowMs < this.dueMs(known)) return false;
    this.wanted = known;
    return true;
  }

  /** When the next check is due. That is in the past while one runs. */
  dueMs(known: BackupReport): number {
    const backOffMs = backOff(backupRetryMsMin, backupCheckMsMax, this.failures - 1);
    const retryMs = this.failures === 0 ? backupProofMs : backOffMs;
    const pauseMs = Math.min(
      retryMs,
      known.savedMs === this.triedSavedMs ? Infinity : backupGraceMsMin,
    );
    return this.endedMs + pauseMs;
  }

  /** A backup of this box ends its check. */
  cancel(): void {
    this.wanted = undefined;
  }

  onChecked({ number = 0, madeMs = 0, error, isUnanswered }: CheckResult, nowMs: number): void {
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
    const obstacle = error ?? "its target has only an older one. All boxes need the same folder";
    this.report = { obstacle, isUnsure };
  }
}
