/** Warns of the compaction rules of time series that would stop working after `atoll cluster import`. */

import {
  listRules,
  type RuleProblem,
  ruleProblems,
  ruleText,
  runningRules,
  type SeriesRule,
} from "../../../backup/series-rules.ts";
import type { ManagedNode } from "../../../remote/managed-node.ts";
import { SlotMap } from "../../../remote/slot-map.ts";
import { infoVersion } from "../../../resp/info-fields.ts";
import type { ClusterManager } from "../manager/manager.ts";

function isAtoll(info: string): boolean {
  return infoVersion(info, "atoll") !== undefined;
}

/** `info` is the source's reply to INFO. Returns the number of rules that will stop. */
export async function warnOfRules(
  manager: ClusterManager,
  source: ManagedNode,
  info: string,
): Promise<number> {
  if (!isAtoll(info) && !info.includes("module:name=timeseries,")) return 0;
  const rules = await allRules(manager, source);
  if (rules === undefined) {
    manager.log(
      "warning",
      `[WARNING] ${source.address} does not answer TS.INFO, ` +
        "so compaction rules of time series cannot be checked. They may stop working after the import.\n",
    );
    return 0;
  }
  const keepingRules = new Set<ManagedNode | undefined>();
  for (const primary of rules.length > 0 && isAtoll(info) ? manager.primaries : []) {
    const reply = await manager.tryCall(primary, "INFO", "server");
    if (isAtoll(reply?.text ?? "")) keepingRules.add(primary);
  }
  const owners = SlotMap.of(manager.primaries, ({ slots }) => slots);
  const byProblem = Map.groupBy(rules, (rule): RuleProblem | undefined => {
    if (owners.ownerOfKey(rule.source) !== owners.ownerOfKey(rule.destination)) return "split";
    return keepingRules.has(owners.ownerOfKey(rule.source)) ? undefined : "dropped";
  });
  let count = 0;
  for (const [problem, some] of byProblem) {
    if (problem === undefined) continue;
    manager.log("warning", `[WARNING] ${listRules(ruleProblems[problem], some)}\n`);
    count += some.length;
  }
  return count;
}

/** `--cluster-yes` was given before the rules were known, so it does not accept their end. */
export async function acceptsStoppedRules(manager: ClusterManager): Promise<boolean> {
  const { clusterOptions } = manager;
  if (clusterOptions.has("allow-incomplete")) return true;
  return !clusterOptions.has("yes") && manager.confirm("Import the keys anyway?");
}

/** A server that refuses the type in SCAN has no time series. The import itself reports a lost connection. */
async function allRules(
  manager: ClusterManager,
  source: ManagedNode,
): Promise<SeriesRule[] | undefined> {
  const found = new Map<string, SeriesRule>();
  let cursor = "0";
  do {
    const page = await manager.tryCall(
      source,
      "SCAN",
      cursor,
      "COUNT",
      "1000",
      "TYPE",
      "TSDB-TYPE",
    );
    cursor = page?.items[0]?.text ?? "0";
    const keys = page?.items[1]?.items.map(({ text }) => text) ?? [];
    const rules = await runningRules(source, 0, keys).catch(() => undefined);
    if (rules === undefined) return undefined;
    for (const rule of rules) found.set(ruleText(rule), rule);
  } while (cursor !== "0");
  return [...found.values()];
}
