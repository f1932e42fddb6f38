/**
 * A compaction rule of a time series, with the state of the time bucket that it is currently aggregating.
 * `types/series/links.ts` finds the rule's destination series.
 */
import { alloc, free } from "../../base/memory";
import { Name } from "./names";
import { Aggregator, bucketStart, isVariance, laterBy, Summary } from "./summary";

export const NO_BUCKET: i64 = i64.MIN_VALUE;
export const RULES_MAX: u32 = 1024;
export const RULE_BYTES: u32 = offsetof<Rule>() + 2 * offsetof<Summary>();

/* Two `Summary`s follow. */
@unmanaged
export class Rule {
  length: i64;
  alignment: i64;
  /** Where the open bucket begins, or `NO_BUCKET`. */
  open: i64;
  next: usize;
  target: Name;
  aggregator: Aggregator;
  /** During a write: the entry of the destination; 0 if it is gone. */
  entry: usize;
  /** The summary has every sample of the open bucket, so adding them again would give the same bits. */
  isWhole: bool;
  /** The log has said that the destination belongs to another shard. */
  isReported: bool;

  @inline static at(ptr: usize): Rule {
    return changetype<Rule>(ptr);
  }

  /** The rule owns `target`. */
  static make(target: Name, aggregator: Aggregator, length: i64, alignment: i64): Rule {
    const rule = Rule.at(alloc(RULE_BYTES));
    rule.length = length;
    rule.alignment = alignment;
    rule.open = NO_BUCKET;
    rule.next = 0;
    rule.isWhole = rule.isReported = false;
    rule.target = target;
    rule.aggregator = aggregator;
    rule.summary.reset();
    return rule;
  }

  @inline get ptr(): usize {
    return changetype<usize>(this);
  }
  @inline get summary(): Summary {
    return Summary.at(this.ptr + offsetof<Rule>());
  }

  /** The summary as it was before the newest sample. Valid while `canReplace`. */
  @inline get earlier(): Summary {
    return Summary.at(this.ptr + offsetof<Rule>() + offsetof<Summary>());
  }

  /** Whether the newest sample can be replaced without reading the others. A line also depends on its neighbours. */
  @inline get canReplace(): bool {
    return this.isWhole && this.aggregator != Aggregator.Twa;
  }

  /** Must be called before the newest sample is added to `summary`. */
  keepEarlier(summary: Summary): void {
    if (this.aggregator != Aggregator.Twa) this.earlier.copyFrom(summary);
  }

  bucketOf(time: i64): i64 {
    return bucketStart(time, this.length, this.alignment);
  }

  /** Adds a sample of this bucket to a summary. */
  add(summary: Summary, bucket: i64, time: i64, value: f64): void {
    summary.add(value, isVariance(this.aggregator));
    if (this.aggregator != Aggregator.Twa || F64.isNaN(value)) return;
    this.extendLine(summary, bucket, time, value);
    summary.endLineAt(time, value);
  }

  extendLine(summary: Summary, bucket: i64, time: i64, value: f64): void {
    summary.addArea(time, value, max<i64>(bucket, 0), laterBy(bucket, this.length));
  }

  copy(): Rule {
    const copy = Rule.at(alloc(RULE_BYTES));
    memory.copy(copy.ptr, this.ptr, RULE_BYTES);
    copy.target = this.target.copy();
    copy.next = 0;
    return copy;
  }

  free(): void {
    free(this.target.ptr);
    free(this.ptr);
  }
}
