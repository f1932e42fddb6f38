/**
 * Detects a sudden forward jump in the timestamps of a series. When the jump reaches a series, a hold is started there,
 * which temporarily keeps the samples that the jump pushes out of retention.
 */
import { HoldCause } from "../../abi";
import { CLOCK_TOLERANCE_MS, isAheadOfClock, RunningTime } from "../../base/running-time";
import { currentDatabase } from "../../keyspace/keyspace";
import { keptFrom, keptRetention } from "../../structures/series/change";
import { HOLD_MS, Hold, Holds } from "../../structures/series/holds";
import { NO_BUCKET, Rule } from "../../structures/series/rule";
import { Series } from "../../structures/series/series";
import { countSamples } from "../../structures/series/walk";
import { changeQuietly, seriesOf } from "./common";
import { addHold, isOwnWrite, journalHolds } from "./hiding";

/** An ordinary sample pushes about one old sample out of retention. */
export const SUDDEN_SAMPLES: i64 = 8;

/** Returns whether a sample begins a hold in the series or in a destination. `prepareLinks` must have run. */
export function beginsHold(source: Series, time: i64): bool {
  if (!isOwnWrite()) return false;
  for (let at = source.rules; at != 0; at = Rule.at(at).next) {
    if (jumpingBucket(source, Rule.at(at), time) >= 0) return true;
  }
  return isSuddenJump(source, time, source.rules);
}

/** Called before the sample is stored. */
export function holdJump(source: Series, time: i64): void {
  for (let at = source.rules; at != 0; at = Rule.at(at).next) {
    const bucket = jumpingBucket(source, Rule.at(at), time);
    if (bucket >= 0) holdDestination(source, Rule.at(at), bucket);
  }
  if (isSuddenJump(source, time, source.rules)) holdSpan(source, source.newest, time);
}

/** The samples that the step would hide in the destinations of `rules` count too. */
function isSuddenJump(series: Series, time: i64, rules: usize): bool {
  const step = time - series.newest;
  if (step <= CLOCK_TOLERANCE_MS || series.count == 0) return false;
  // The sensor has paused, and this server has seen the time pass.
  if (RunningTime.isSteadySince(series.newest) && !isAheadOfClock(time)) return false;
  const chunk = series.chunkAt(series.chunkCount - 1);
  const usualStep = (chunk.lastTime - chunk.firstTime) / max<i64>(<i64>chunk.count - 1, 1);
  if (abs(step - usualStep) <= usualStep >> 3) return false;
  const hasEvidence =
    overtakesClock(series.newest, time) || RunningTime.hasSteppedBetween(series.newest, time);
  for (let at = rules; at != 0; at = Rule.at(at).next) {
    const target = Rule.at(at).entry;
    if (target != 0 && hidesEnough(seriesOf(target), step, hasEvidence)) return true;
  }
  return hidesEnough(series, step, hasEvidence);
}

/** A series that was ahead already proves nothing: it may count in other units, or our clock may be behind. */
export function overtakesClock(before: i64, after: i64): bool {
  return !isAheadOfClock(before) && isAheadOfClock(after);
}

function hidesEnough(series: Series, step: i64, hasEvidence: bool): bool {
  const retention = keptRetention(series);
  if (retention == 0 || (!hasEvidence && step <= min(retention >> 3, HOLD_MS))) return false;
  const from = series.newest - retention;
  const count = countSamples(series, from, step > retention ? series.newest : from + step - 1);
  if (hasEvidence) return count > 0;
  return step > retention ? count > 1 : count >= SUDDEN_SAMPLES;
}

/** Returns the bucket that a sample makes the rule write, if that is a jump for the destination; otherwise -1. */
function jumpingBucket(source: Series, rule: Rule, time: i64): i64 {
  if (rule.entry == 0 || rule.open == NO_BUCKET || rule.bucketOf(time) == rule.open) return -1;
  const target = seriesOf(rule.entry);
  const bucket = min(rule.open, rule.bucketOf(time));
  if (bucket <= target.newest || bucket - target.newest <= rule.length) return -1;
  if (keptRetention(target) == 0) return -1;
  return arrivingJump(source, rule, bucket) != null || isSuddenJump(target, bucket, 0)
    ? bucket
    : -1;
}

/** Returns the source's hold for the jump that this bucket carries into the destination. */
function arrivingJump(source: Series, rule: Rule, bucket: i64): Hold | null {
  for (let index: u32 = 0; index < source.holdCount; index++) {
    const hold = source.holdAt(index);
    if (hold.cause != HoldCause.Jump || bucket <= hold.reached) continue;
    const first = rule.bucketOf(max(hold.after - CLOCK_TOLERANCE_MS, hold.before));
    if (seriesOf(rule.entry).newest < first && first <= bucket) return hold;
  }
  return null;
}

function holdDestination(source: Series, rule: Rule, bucket: i64): void {
  const target = changeQuietly(rule.entry);
  const jump = arrivingJump(source, rule, bucket);
  const before = jump ? jump.before : target.newest;
  // A bucket without a value is not written, so the same jump can arrive again.
  const isRepeated = endJump(target, before);
  holdSpan(target, before, bucket);
  if (!jump || isRepeated) return;
  // The jump is undone at the source, so its day begins anew there.
  Holds.at(source.holds).updateAges();
  jump.ageMs = 0;
  journalHolds(currentDatabase(), source);
}

function holdSpan(series: Series, before: i64, after: i64): void {
  const from = keptFrom(series);
  const hold = addHold(series, HoldCause.Jump);
  hold.from = from;
  hold.before = hold.reached = before;
  hold.after = after;
  journalHolds(currentDatabase(), series);
}

/** Removes the hold for the jump from this time. Returns whether there was one. */
export function endJump(series: Series, before: i64): bool {
  for (let index: u32 = 0; index < series.holdCount; index++) {
    const hold = series.holdAt(index);
    if (hold.cause != HoldCause.Jump || hold.before != before) continue;
    series.removeHold(index);
    return true;
  }
  return false;
}

/** Follows the samples that fill the gap of a jump in small steps. Replicas come to the same result by themselves. */
export function noteSample(series: Series, time: i64): void {
  for (let index: u32 = 0; index < series.holdCount; index++) {
    const hold = series.holdAt(index);
    const step = time - hold.reached;
    if (time >= hold.after || step <= 0 || step > (hold.after - hold.before) >> 2) continue;
    hold.reached = hold.after - time <= 2 * step ? hold.after : time;
  }
}

/** Returns whether both correct samples and the clock have reached the wrong time, so that nothing is left to undo. */
export function isCaughtUp(hold: Hold): bool {
  return hold.reached == hold.after && !isAheadOfClock(hold.after);
}
