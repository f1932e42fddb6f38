/**
 * Determines which samples must be deleted to undo a mistaken jump in the timestamps of a series. After such a
 * deletion, it releases the holds that were keeping the older samples.
 */
import { HoldCause } from "../../abi";
import { now } from "../../base/frame";
import { CLOCK_TOLERANCE_MS, isAheadOfClock } from "../../base/running-time";
import { currentDatabase } from "../../keyspace/keyspace";
import { Sample } from "../../structures/series/chunk";
import { Hold } from "../../structures/series/holds";
import { Rule } from "../../structures/series/rule";
import { Series } from "../../structures/series/series";
import { firstSample } from "../../structures/series/walk";
import { changeQuietly, seriesOf } from "./common";
import { journalHolds } from "./hiding";
import { endJump, overtakesClock } from "./jumps";

/** Returns whether the server's clock says that the samples since the jump are wrong. They could also be forecasts. */
export function looksWrong(series: Series, hold: Hold): bool {
  return overtakesClock(hold.before, min(hold.after, series.newest));
}

/** The newest sample must be ahead of the clock. */
export function firstTimeAhead(series: Series): i64 {
  return Sample.at(firstSample(series, now + CLOCK_TOLERANCE_MS + 1, series.newest)).time;
}

/** Returns the time from which a deletion undoes the jump; -1 if correct samples may be among the wrong ones. */
export function firstWrongTime(series: Series, hold: Hold): i64 {
  if (looksWrong(series, hold)) return min(firstTimeAhead(series), hold.after);
  const first = firstSample(series, hold.before + 1, series.newest);
  if (first == 0 || hold.reached > hold.before) return -1;
  const time = min(Sample.at(first).time, hold.after);
  return hold.after - time <= CLOCK_TOLERANCE_MS ? time : -1;
}

/** Returns whether a deletion undoes a jump, so that the rule can sum up its bucket again. */
export function undoesJump(series: Series, rule: Rule, from: i64, to: i64): bool {
  for (let index: u32 = 0; index < series.holdCount; index++) {
    const hold = series.holdAt(index);
    if (hold.cause != HoldCause.Jump || from > hold.after) continue;
    if (from > hold.before && to >= min(hold.after, series.newest)) return true;
    if (to == series.newest && max<i64>(rule.bucketOf(from), 0) >= hold.from) return true;
  }
  return false;
}

/** Called on a primary after it has journaled a deletion of the newest sample. */
export function endUndoneJumps(source: Series): void {
  for (let at = source.rules; at != 0; at = Rule.at(at).next) {
    const target = Rule.at(at).entry;
    if (target == 0 || seriesOf(target).holds == 0) continue;
    endJumpsOf(changeQuietly(target), source);
  }
  endJumpsOf(source, source);
}

function endJumpsOf(series: Series, source: Series): void {
  const count = series.holdCount;
  for (let index = <i32>count - 1; index >= 0; index--) {
    if (isUndone(series, series.holdAt(index))) series.removeHold(index);
  }
  for (let index: u32 = 0; index < source.holdCount; index++) {
    if (isUndone(source, source.holdAt(index))) endJump(series, source.holdAt(index).before);
  }
  if (series.holdCount != count) journalHolds(currentDatabase(), series);
}

/** While a sample that may be wrong is left, the repair is incomplete. */
function isUndone(series: Series, hold: Hold): bool {
  if (hold.cause != HoldCause.Jump || series.newest >= hold.after) return false;
  if (series.newest <= hold.before) return true;
  if (isAheadOfClock(series.newest)) return false;
  return series.newest <= hold.reached || isAheadOfClock(hold.after);
}
