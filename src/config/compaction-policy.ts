/**
 * Parses the value of `ts-compaction-policy`, such as `avg:1M:30d;max:1h:0`. Each rule has an aggregator, a bucket
 * duration, a retention, and optionally an alignment.
 */
import { defaultRulesMax } from "../../assembly/abi.ts";

/** In the order of `DefaultRule`. */
export type CompactionRule = readonly [
  aggregator: number,
  lengthMs: number,
  retentionMs: number,
  alignmentMs: number,
];

/** By their numbers in the engine, from 1 on. */
const aggregators =
  "min max sum avg count first last range std.p std.s var.p var.s twa countnan countall".split(" ");
const unitsMs: Readonly<Record<string, number>> = {
  "": 1,
  m: 1,
  ms: 1,
  s: 1000,
  M: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** Returns undefined if the text is invalid. */
export function parseCompactionPolicy(text: string): CompactionRule[] | undefined {
  const rules = text
    .split(";")
    .filter((part) => part !== "")
    .map(parseRule);
  if (rules.length > defaultRulesMax) return undefined;
  return rules.every((rule) => rule !== undefined) ? rules : undefined;
}

function parseRule(text: string): CompactionRule | undefined {
  const [name = "", length = "", retention = "", alignment = "0", ...rest] = text.split(":");
  const rule = [
    aggregators.indexOf(name.toLowerCase()) + 1,
    parseSpan(length),
    parseSpan(retention),
    parseSpan(alignment),
  ] as const;
  const isValid =
    rest.length === 0 && rule[0] > 0 && rule[1] > 0 && rule.every(Number.isSafeInteger);
  return isValid ? rule : undefined;
}

function parseSpan(text: string): number {
  const [, digits, unit = ""] = /^(\d+)(ms|[a-zM]?)$/.exec(text) ?? [];
  return Number(digits) * (unitsMs[unit] ?? Number.NaN);
}
