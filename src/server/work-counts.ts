/** Counts the kinds of work that run different code in the host, for the policy that decides when to compile it. */
import { CommandStat } from "../../assembly/abi.ts";
import { statCount } from "../commands/table.ts";
import type { WorkCounts } from "../io/process/load-mix.ts";
import type { Commons } from "../node/commons.ts";

/** Each command is a kind of its own. `others` has the counts of the ways by which commands arrive or leave. */
export function workCounts(
  { engine, diagnostics }: Pick<Commons, "engine" | "diagnostics">,
  others: Readonly<Record<string, number>>,
): WorkCounts {
  const counts = new Map<string | number, number>(Object.entries(others));
  const stats = engine.counters.commandStatsView(statCount);
  for (let at: number = CommandStat.Calls; at < stats.length; at += CommandStat.Size) {
    if (stats[at] !== 0) counts.set(at, stats[at] as number);
  }
  return counts.set("connections", diagnostics.stats.connectionsReceived);
}
