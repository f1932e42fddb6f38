/** Reads and reports the compaction rules of time series, for the tools that restore or copy keys to other servers. */
import { quote } from "../config/quoting.ts";
import type { ManagedNode } from "../remote/managed-node.ts";
import { fieldsOf } from "../resp/reply.ts";
import { isForbidden, nextReply } from "./shards.ts";

/** Keys have one character for each byte. */
export interface SeriesRule {
  readonly database: number;
  readonly source: string;
  readonly destination: string;
}

export const ruleProblems = {
  split:
    "These compaction rules of time series will stop, because their keys belong to different shards. " +
    "Give each source a new destination in the same slot, using a hash tag, and run TS.CREATERULE",
  dropped:
    "These compaction rules of time series will stop, because only Atoll keeps them in DUMP and RESTORE. " +
    "Create them again with TS.CREATERULE",
  newer:
    "These compaction rules of time series will stop, because the backup does not have them. " +
    "Create them again with TS.CREATERULE",
  halved:
    "These compaction rules of time series may not be restored, " +
    "because only one of their two keys matches the pattern. Restore both keys to be sure",
};

export type RuleProblem = keyof typeof ruleProblems;

/** This many commands are sent before their replies are read. */
const PIPELINE = 100;

/** The text also identifies the rule. */
export function ruleText({ database, source, destination }: SeriesRule): string {
  return `${quote(source)} -> ${quote(destination)}${database === 0 ? "" : ` in database ${database}`}`;
}

export function listRules(heading: string, rules: readonly SeriesRule[]): string {
  return `${heading}:\n    ${rules.map(ruleText).sort().join("\n    ")}`;
}

/**
 * Returns the running rules that lead from or to these keys, or undefined if the server does not allow TS.INFO. The
 * database must be selected.
 */
export async function runningRules(
  node: ManagedNode,
  database: number,
  keys: readonly string[],
): Promise<SeriesRule[] | undefined> {
  const rules: SeriesRule[] = [];
  let isAllowed = true;
  for (let at = 0; at < keys.length && isAllowed; at += PIPELINE) {
    const batch = keys.slice(at, at + PIPELINE);
    for (const key of batch) node.connection!.send(["TS.INFO", key]);
    for (const key of batch) {
      const info = await nextReply(node);
      if (isForbidden(info)) isAllowed = false;
      const fields = fieldsOf(info);
      const source = fields.get("sourceKey")?.text;
      if (source) rules.push({ database, source, destination: key });
      for (const { items } of fields.get("rules")?.items ?? [])
        rules.push({ database, source: key, destination: items[0]?.text ?? "" });
    }
  }
  return isAllowed ? rules : undefined;
}
