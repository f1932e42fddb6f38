/** Defines the directives for time series. The comment on each one is its description in the manual. */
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
  /**
   * How long a new time series keeps samples by default, counted back from its newest sample; 0 keeps them for ever.
   */
  "ts-retention-policy": integer(0, span, "milliseconds"),
  /** Also counts retention back from the server's clock, and deletes a time series whose newest sample is too old. */
  "ts-retention-follows-clock": yesOrNo(false),
  /** What a time series does by default with a second sample for the same timestamp; `block` refuses it. */
  "ts-duplicate-policy": enumeration("block", duplicatePolicies),
  /** The default `CHUNK_SIZE` of a new time series, rounded down to a multiple of 8. */
  "ts-chunk-size-bytes": integer(4096, range(48n, 1048576n), "bytes", {
    settle: (bytes) => bytes - (bytes % 8n),
  }),
  /** The default `ENCODING` of a new time series. */
  "ts-encoding": enumeration("compressed", ["compressed", "uncompressed"]),
  /**
   * The default time difference for the option `IGNORE`, which drops a sample that is close to the previous one in both
   * time and value.
   */
  "ts-ignore-max-time-diff": integer(0, span, "milliseconds"),
  /**
   * The default value difference for the option `IGNORE`, which drops a sample that is close to the previous one in
   * both time and value.
   */
  "ts-ignore-max-val-diff": text("0", { schema: textWhere([isDifference, "difference"]) }),
  /**
   * Up to 32 compaction rules for each time series that is created by adding a sample, such as `avg:1M:30d;max:1h:0`
   * (aggregator, bucket, retention).
   */
  "ts-compaction-policy": text("", {
    schema: textWhere([(rules) => parseCompactionPolicy(rules) !== undefined, "compaction-policy"]),
  }),
};
