/**
 * Finds the time series compaction rules that a restore would break. A rule works only while its source and destination
 * keys are on the same shard and refer to each other. The check keeps the key names of every rule in memory and, when
 * restoring by pattern, also the names of the matching series.
 */
import { keyHashSlot } from "../base/redis/hash-slot.ts";
import { infoVersion } from "../resp/info-fields.ts";
import type { BackupKey } from "./reader.ts";
import { isWanted } from "./restore-keys.ts";
import {
  listRules,
  type RuleProblem,
  ruleProblems,
  ruleText,
  runningRules,
  type SeriesRule,
} from "./series-rules.ts";
import { ask, type Shard } from "./shards.ts";
import type { BackupTool } from "./tool.ts";

function shardWith(shards: readonly Shard[], key: string): Shard | undefined {
  const slot = keyHashSlot(key);
  return shards.find(({ node }) => node.slots.has(slot));
}

export class SeriesRuleCheck {
  /** Rules that only one of their keys has named so far, by `ruleText`. */
  private readonly halves = new Map<string, string>();
  private readonly inBackup = new Map<string, SeriesRule>();
  private readonly matching: Pick<BackupKey, "database" | "key">[] = [];
  private endangered: SeriesRule[] = [];

  constructor(private readonly pattern: string | undefined) {}

  /** Takes each key of the backup, whether or not it matches. */
  add({ database, key, rules }: BackupKey): void {
    if (rules === undefined) return;
    if (this.pattern !== undefined && this.matches(key)) this.matching.push({ database, key });
    for (const rule of rules) {
      if (!this.matches(rule.source) && !this.matches(rule.destination)) continue;
      const text = ruleText(rule);
      // A large series may be added twice, which must not count as both sides of its rule.
      if ((this.halves.get(text) ?? key) === key) this.halves.set(text, key);
      else {
        this.halves.delete(text);
        this.inBackup.set(text, rule);
      }
    }
  }

  /** Names the rules that will or may stop, and returns true if any may. Call this before anything is changed. */
  async warn(tool: BackupTool, shards: readonly Shard[]): Promise<boolean> {
    const running = await this.running(shards);
    if (running === undefined)
      tool.say(
        "warning",
        "TS.INFO is not allowed, so compaction rules of time series that were created after the backup may stop " +
          "without a warning.",
      );
    const all = new Map([...(running ?? []), ...this.inBackup]);
    const byProblem = Map.groupBy(all.values(), (rule) =>
      this.problemOf(rule, shards, running?.has(ruleText(rule)) === true),
    );
    for (const [problem, rules] of byProblem) {
      if (problem === undefined) continue;
      tool.say("warning", listRules(ruleProblems[problem], rules));
      this.endangered = this.endangered.concat(rules);
    }
    return running === undefined || this.endangered.length > 0;
  }

  /** Call this after the restore. Returns the rules that `warn` has named and that have really stopped. */
  async stopped(shards: readonly Shard[]): Promise<SeriesRule[]> {
    if (this.endangered.length === 0) return [];
    const running = await this.running(shards);
    return this.endangered.filter((rule) => !running?.has(ruleText(rule)));
  }

  private matches(key: string): boolean {
    return isWanted({ key }, this.pattern);
  }

  private problemOf(
    rule: SeriesRule,
    shards: readonly Shard[],
    isRunning: boolean,
  ): RuleProblem | undefined {
    const shard = shardWith(shards, rule.source);
    if (shard === undefined || shard !== shardWith(shards, rule.destination)) return "split";
    if (infoVersion(shard.info, "atoll") === undefined) return "dropped";
    if (!this.inBackup.has(ruleText(rule))) return "newer";
    const isWhole = this.matches(rule.source) && this.matches(rule.destination);
    return isWhole || isRunning ? undefined : "halved";
  }

  /** Asks the servers for the rules of the series that match the pattern. Returns undefined if that is not allowed. */
  private async running(shards: readonly Shard[]): Promise<Map<string, SeriesRule> | undefined> {
    const found = new Map<string, SeriesRule>();
    for (const [database, series] of Map.groupBy(this.matching, (each) => each.database)) {
      for (const { node } of shards) {
        const keys = series.map(({ key }) => key).filter((key) => node.slots.has(keyHashSlot(key)));
        if (node.databaseCount > 1) await ask(node, "SELECT", String(database));
        const rules = await runningRules(node, database, keys);
        if (rules === undefined) return undefined;
        for (const rule of rules) found.set(ruleText(rule), rule);
      }
    }
    return found;
  }
}
