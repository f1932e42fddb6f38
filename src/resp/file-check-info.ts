/** Formats and parses the INFO fields that report a node's integrity check of its own files. */

import { printable } from "../base/text/printable.ts";
import { type Cause, usualCause } from "../health/cause.ts";
import { infoNumber, infoText } from "./info-fields.ts";

export interface FileCheckStatus {
  /** Includes the repair, and the reading of the new files. */
  readonly isRunning: boolean;
  readonly isOverdue: boolean;
  readonly isDiskBad: boolean;
  readonly lastMs: number | undefined;
  /** Files that are not repaired yet. */
  readonly damagedFiles: number;
  /** Damaged files since the start, including the repaired ones. */
  readonly damageCount: number;
  readonly lastDamage: string | undefined;
  /** Why the last check has not covered everything. */
  readonly failure: string | undefined;
}

export function fileCheckLines(status: FileCheckStatus): string[] {
  const { lastMs } = status;
  return [
    `file_check_in_progress:${Number(status.isRunning)}`,
    `file_check_overdue:${Number(status.isOverdue)}`,
    `file_check_bad_disk:${Number(status.isDiskBad)}`,
    `file_check_last_time:${lastMs === undefined ? -1 : Math.floor(lastMs / 1000)}`,
    `file_check_damaged_files:${status.damagedFiles}`,
    `file_check_damage_found:${status.damageCount}`,
    `file_check_last_damage:${printable(status.lastDamage ?? "")}`,
    `file_check_failure:${printable(status.failure ?? "")}`,
  ];
}

/** Returns undefined for a server that does not check its files. */
export function readFileCheck(info: string): FileCheckStatus | undefined {
  const seconds = infoNumber(info, "file_check_last_time");
  if (seconds === undefined) return undefined;
  return {
    isRunning: infoNumber(info, "file_check_in_progress") === 1,
    isOverdue: infoNumber(info, "file_check_overdue") === 1,
    isDiskBad: infoNumber(info, "file_check_bad_disk") === 1,
    lastMs: seconds < 0 ? undefined : seconds * 1000,
    damagedFiles: infoNumber(info, "file_check_damaged_files") ?? 0,
    damageCount: infoNumber(info, "file_check_damage_found") ?? 0,
    lastDamage: infoText(info, "file_check_last_damage") || undefined,
    failure: infoText(info, "file_check_failure") || undefined,
  };
}

export const DAMAGES_FILES = "has a disk that keeps damaging files, and should be replaced";

/** Returns why the node's files put the site at risk, if they do. The caller adds the node's name as the subject. */
export function fileCheckCause(status: FileCheckStatus | undefined): Cause | undefined {
  if (status?.damagedFiles) return usualCause("file-damaged", { subject: "" });
  return status?.isOverdue ? usualCause("file-check-overdue", { subject: "" }) : undefined;
}
