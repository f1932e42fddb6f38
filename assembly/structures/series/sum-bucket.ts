/** Computes the aggregate of one time bucket of a compaction rule from the samples of the source series. */
import { VERIFY } from "../../config";
import { Sample } from "./chunk";
import { Rule } from "./rule";
import { Series } from "./series";
import { Aggregator, laterBy, Summary } from "./summary";
import { firstNumber, numberAfter, Walk } from "./walk";

const closed: usize = memory.data(offsetof<Summary>(), 16);
let sums: u32 = 0;

/** Returns how many buckets have been summed up. Only the verifying test build counts them. */
export function countBucketSums(): u32 {
  return sums;
}

/** The bucket of the newest sample becomes the open one. The line of `twa` begins at `lineFrom` or later. */
export function sumBucket(series: Series, rule: Rule, bucket: i64, lineFrom: i64): Summary {
  if (VERIFY) sums++;
  const isOpen = series.count > 0 && bucket == rule.bucketOf(series.newest);
  const summary = isOpen ? rule.summary : Summary.at(closed);
  const end = laterBy(bucket, rule.length - 1);
  const hasLine = rule.aggregator == Aggregator.Twa;
  summary.reset();
  const before = hasLine ? firstNumber(series, lineFrom, bucket - 1, true) : 0;
  if (before != 0) summary.endLineAt(Sample.at(before).time, Sample.at(before).value);
  Walk.begin(series, bucket, end);
  for (let at = Walk.next(); at != 0; at = Walk.next()) {
    if (Sample.at(at).time == series.newest) rule.keepEarlier(summary);
    rule.add(summary, bucket, Sample.at(at).time, Sample.at(at).value);
  }
  const after = hasLine ? numberAfter(series, end) : 0;
  if (after != 0) rule.extendLine(summary, bucket, Sample.at(after).time, Sample.at(after).value);
  if (isOpen) {
    rule.open = bucket;
    rule.isWhole = true;
  }
  return summary;
}
