/** INFO commandstats, errorstats and latencystats. */
import { CommandStat } from "../../../assembly/abi.ts";
import type { Histogram } from "../../base/histogram.ts";
import { memoize } from "../../base/memoize.ts";
import { doubleText } from "../../base/redis/reply.ts";
import type { CommandRow } from "../../commands/row.ts";
import { type CommandTable, statCount, statIndex } from "../../commands/table.ts";
import type { Commons } from "../commons.ts";
import { safeName } from "../stats/format.ts";
import { textOf } from "./fields.ts";

interface Row {
  readonly name: string;
  readonly calls: number;
  readonly microseconds: number;
  readonly rejected: number;
  readonly failed: number;
  readonly latency: Histogram | undefined;
}

/** The commands and subcommands of a table, each with the index of its counters. */
const countedRows = memoize((table: CommandTable) =>
  table.rows
    .flatMap((row) => [row, ...row.subcommands])
    .map((row) => ({ row, index: statIndex(row) })),
);

/** Returns the counters of all engine and host commands that were called or refused at least once. */
export function commandRows(node: Commons): Row[] {
  const known = countedRows(node.commands);
  const counts = node.engine.counters.commandStatsView(statCount);
  const { Size, Calls, Rejected, Failed } = CommandStat;
  const rows: Row[] = [];
  for (let at = 0; at < known.length; at++) {
    const { row, index } = known[at]!;
    const first = index * Size;
    const isUsed = counts[first + Calls]! + counts[first + Rejected]! + counts[first + Failed]! > 0;
    if (!isUsed && !(row.host && node.diagnostics.commandStats.has(row.fullName))) continue;
    const found = row.host ? hostRow(node, row) : engineRow(node, row);
    if (found.calls + found.rejected + found.failed > 0) rows.push(found);
  }
  return rows;
}

/** Returns the durations of one command, if it has run. */
export function latencyOf(node: Commons, row: CommandRow): Histogram | undefined {
  if (row.host && !node.diagnostics.commandStats.has(row.fullName)) return undefined;
  const { calls, rejected, failed, latency } = row.host ? hostRow(node, row) : engineRow(node, row);
  return calls + rejected + failed > 0 ? latency : undefined;
}

function engineRow(node: Commons, row: CommandRow): Row {
  const index = statIndex(row);
  const stat = (field: CommandStat): number => node.engine.counters.commandStat(index, field);
  return {
    name: row.fullName,
    calls: stat(CommandStat.Calls),
    microseconds: Math.round(stat(CommandStat.Microseconds)),
    rejected: stat(CommandStat.Rejected),
    failed: stat(CommandStat.Failed),
    latency: node.diagnostics.latencies.get(index),
  };
}

/** Only the engine refuses calls. The host counts the others. */
function hostRow(node: Commons, row: CommandRow): Row {
  const stat = node.diagnostics.commandStats.of(row.fullName);
  const refused = node.engine.counters.commandStat(statIndex(row), CommandStat.Rejected);
  const microseconds = Math.round(stat.microseconds);
  const { calls, failed, latency } = stat;
  return {
    name: row.fullName,
    calls,
    microseconds,
    rejected: refused,
    failed,
    latency,
  };
}

export function commandStatistics(node: Commons): string {
  let text = "";
  for (const { name, calls, microseconds, rejected, failed } of commandRows(node)) {
    const each = calls === 0 ? 0 : microseconds / calls;
    text +=
      `cmdstat_${name}:calls=${calls},usec=${microseconds},` +
      `usec_per_call=${each.toFixed(2)},rejected_calls=${rejected},failed_calls=${failed}\r\n`;
  }
  return text;
}

export function errorStatistics({ diagnostics }: Commons): string {
  if (diagnostics.errorReplies === 0) return "";
  return textOf(
    diagnostics.errorCounts().map(([code, count]) => `errorstat_${safeName(code)}:count=${count}`),
  );
}

export function latencyStatistics(node: Commons): string {
  const percentiles = node.configuration.get("latency-tracking-info-percentiles");
  const labels = percentiles.map(doubleText);
  let text = "";
  for (const { name, latency } of commandRows(node)) {
    if (latency === undefined || latency.total === 0) continue;
    // The histogram has whole microseconds.
    const values = percentiles.map((each, at) => `p${labels[at]}=${latency.percentile(each)}.000`);
    text += `latency_percentiles_usec_${name}:${values.join(",")}\r\n`;
  }
  return text;
}
