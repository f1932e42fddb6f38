/** Formats and parses the INFO fields that report whether a primary and its replicas have the same data. */
import { type Cause, usualCause } from "../health/cause.ts";
import { infoNumber, infoText } from "./info-fields.ts";

export interface ComparisonStatus {
  readonly isOn: boolean;
  readonly isRunning: boolean;
  /** All attempts of the last two days have failed. */
  readonly isOverdue: boolean;
  readonly lastMs: number | undefined;
  /** The IDs of the nodes in the last comparison, grouped by equal data. The primary's group is the first. */
  readonly versions: readonly (readonly string[])[];
  /** The replica to which the last comparison has given a new copy. */
  readonly repairedId: string | undefined;
  readonly differingCount: number;
  readonly doFunctionsDiffer: boolean;
  /** Why the last attempt had no result. */
  readonly failure: string | undefined;
}

export function comparisonLines(status: ComparisonStatus): string[] {
  const { lastMs, versions } = status;
  return [
    `compare_enabled:${Number(status.isOn)}`,
    `compare_in_progress:${Number(status.isRunning)}`,
    `compare_overdue:${Number(status.isOverdue)}`,
    `compare_last_time:${lastMs === undefined ? -1 : Math.floor(lastMs / 1000)}`,
    `compare_versions:${versions.map((ids) => ids.join("+")).join("/")}`,
    `compare_repaired_node:${status.repairedId ?? ""}`,
    `compare_differing_nodes:${status.differingCount}`,
    `compare_functions_differ:${Number(status.doFunctionsDiffer)}`,
    `compare_failure:${status.failure ?? ""}`,
  ];
}

/** Returns undefined for a server that does not compare. */
export function readComparison(info: string): ComparisonStatus | undefined {
  const seconds = infoNumber(info, "compare_last_time");
  if (seconds === undefined) return undefined;
  const versions = infoText(info, "compare_versions");
  return {
    isOn: infoNumber(info, "compare_enabled") === 1,
    isRunning: infoNumber(info, "compare_in_progress") === 1,
    isOverdue: infoNumber(info, "compare_overdue") === 1,
    lastMs: seconds < 0 ? undefined : seconds * 1000,
    versions: versions ? versions.split("/").map((ids) => ids.split("+")) : [],
    repairedId: infoText(info, "compare_repaired_node") || undefined,
    differingCount: infoNumber(info, "compare_differing_nodes") ?? 0,
    doFunctionsDiffer: infoNumber(info, "compare_functions_differ") === 1,
    failure: infoText(info, "compare_failure") || undefined,
  };
}

/** Returns why the primary's shard is at risk, if it is. The caller adds the primary's name as the subject. */
export function comparisonCause(status: ComparisonStatus | undefined): Cause | undefined {
  if (status?.differingCount) {
    const code = status.repairedId === undefined ? "copies-differ" : "copy-replaced";
    return usualCause(code, { subject: "" });
  }
  if (!status?.isOverdue) return undefined;
  return usualCause("comparison-overdue", { subject: "", failure: status.failure ?? "" });
}

/** What a status needs to know about a primary. */
export interface ComparisonReport {
  readonly isOn: boolean;
  readonly lastMs?: number | undefined;
  readonly nodeCount: number;
  readonly differs: boolean;
}

export function comparisonReport(status: ComparisonStatus): ComparisonReport {
  const { isOn, lastMs, versions, differingCount } = status;
  return { isOn, lastMs, nodeCount: versions.flat().length, differs: differingCount > 0 };
}

/** Sums up the reports of all primaries. `copyCount` is the number of nodes that hold data. */
export function comparisonText(
  reports: readonly (ComparisonReport | undefined)[],
  copyCount: number,
): string {
  const compared = reports.flatMap((report) =>
    report?.isOn && report.nodeCount > 1 ? report : [],
  );
  const differs = reports.some((report) => report?.differs);
  if (compared.length === 0) {
    if (differs) return "some differed when they were last compared";
    const isOff = reports.some((report) => report?.isOn === false);
    return isOff ? "not compared, because cluster-compare-data is off" : "not compared yet";
  }
  const oldest = new Date(Math.min(...compared.map(({ lastMs }) => lastMs ?? 0)));
  const time = oldest.toJSON()?.slice(0, 16).replace("T", " ");
  const count = compared.reduce((sum, { nodeCount }) => sum + nodeCount, 0);
  const who = count < copyCount ? `${count} of ${copyCount} nodes` : `${count} nodes`;
  const outcome = differs ? "some differ" : "no difference";
  return `${who} compared at ${time} UTC; ${outcome}`;
}
