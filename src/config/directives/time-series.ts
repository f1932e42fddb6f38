import { parseCompactionPolicy } from "../compaction-policy.ts";
import { enumeration, integer, range, text, textWhere, yesOrNo } from "../kinds.ts";

/** By their numbers in the engine, from 1 on. */
export const duplicatePolicies = ["block", "last", "first", "min", "max", "sum"] as const;

/** The engine gets these as doubles. */
const span = range(0n, BigInt(Number.MAX_SAFE_INTEGER));

function isDifference(value: string): boolean {
  return /^(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?$/i.test(value) && Number.isFinite(Number(value));
}

/** The defaults of new time series, and their retention. */
export const timeSeriesDirectives = {
  "ts-retention-policy": integer(0, span, "milliseconds"),
  "ts-retention-follows-clock": yesOrNo(false),
  "ts-duplicate-policy": enumeration("block", duplicatePolicies),
  "ts-chunk-size-bytes": integer(4096, range(48n, 1048576n), "bytes", {
    settle: (bytes) => bytes - (bytes % 8n),
  }),
  "ts-encoding": enumeration("compressed", ["compressed", "uncompressed"]),
  "ts-ignore-max-time-diff": integer(0, span, "milliseconds"),
  "ts-ignore-max-val-diff": text("0", { schema: textWhere([isDifference, "difference"]) }),
  "ts-compaction-policy": text("", {
    schema: textWhere([(rules) => parseCompactionPolicy(rules) !== undefined, "compaction-policy"]),
  }),
};
