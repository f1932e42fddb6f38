/**
 * Begins the holds of a series (`structures/series/holds.ts`), and ends them when the mistake is undone.
 *
 * Only a primary begins a hold. It journals `TS.ALTER key HIDDEN text` ahead of the command that hides the samples.
 * Redis and release 0.3.0 ignore these words. Their own journals never have them, so those replay as they always did.
 */
import { HoldCause } from "../../abi";
import { Arg, argc, now } from "../../base/frame";
import { CLOCK_TOLERANCE_MS, RunningTime } from "../../base/running-time";
import { Database } from "../../keyspace/database";
import { isImportSource, isReplayed } from "../../keyspace/import-mode";
import { Journal } from "../../keyspace/journal";
import { currentDatabase } from "../../keyspace/keyspace";
import { replyOk, replyOutOfMemory } from "../../protocol/reply";
import { HOLDS_TEXT_MAX, parseHolds, writeHolds } from "../../rdb/series-holds";
import { dropOutdated, isShorter, keptFrom, keptRetention } from "../../structures/series/change";
import { Sample } from "../../structures/series/chunk";
import { HOLD_MS, HOLDS_MAX, Hold, Holds } from "../../structures/series/holds";
import { Rule } from "../../structures/series/rule";
import { Series } from "../../structures/series/series";
import { countSamples, decoded, firstSample } from "../../structures/series/walk";
import { DirtyCount } from "../dirty";
import { changeQuietly, findSeries, refuse, seriesOf } from "./common";
import { prepareLinks } from "./links";

/** The journal's bytes for the holds of one series, without its key. */
export const HOLD_JOURNAL_BYTES: u32 = HOLDS_TEXT_MAX + 128;
/** An ordinary sample pushes about one old sample out of retention. */
const SUDDEN_SAMPLES: i64 = 8;

export function journalHolds(database: Database, series: Series): void {
  DirtyCount.increment();
  if (!Journal.begin(database.index, 4)) return;
  Journal.word("TS.ALTER");
  Journal.bytes(series.key.bytes, series.key.length);
  Journal.word("HIDDEN");
  Journal.bytes(decoded, writeHolds(series));
}

/** Journals a retention that only Redis and release 0.3.0 apply. */
export function journalForeignRetention(series: Series, retention: i64): void {
  if (!Journal.begin(currentDatabase().index, 6)) return;
  Journal.word("TS.ALTER");
  Journal.bytes(series.key.bytes, series.key.length);
  Journal.word("HIDDEN");
  Journal.word("SKIP");
  Journal.word("RETENTION");
  Journal.int(retention);
}

/** Reserves the journal for the holds of a series and of its destinations. Returns false after an error reply. */
export function reserveForHolds(series: Series, otherBytes: usize): bool {
  const bytes = series.ownBytes + (series.ruleCount + 1) * HOLD_JOURNAL_BYTES;
  if (Journal.reserve(otherBytes + bytes)) return true;
  replyOutOfMemory();
  return false;
}

export function addHold(series: Series, cause: HoldCause): Hold {
  if (series.holdCount == HOLDS_MAX) series.removeHold(leastUsefulHold(series));
  if (series.holds == 0) series.holds = Holds.make(series.ptr).ptr;
  return Holds.at(series.holds).add(cause);
}

/** Prefers a second change of the retention, because the first keeps its samples too. Otherwise it takes the smallest jump. */
function leastUsefulHold(series: Series): u32 {
  let least: u32 = 0;
  let leastCount = i64.MAX_VALUE;
  let retentions = 0;
  for (let index: u32 = 0; index < series.holdCount; index++) {
    const hold = series.holdAt(index);
    if (hold.cause == HoldCause.Retention && ++retentions == 2) return index;
    if (hold.cause != HoldCause.Jump) continue;
    const count = countSamples(series, hold.from, hold.after - 1);
    if (count > leastCount) continue;
    least = index;
    leastCount = count;
  }
  return least;
}

/** Returns whether a sample with this time may come from a clock that has jumped. `prepareLinks` must have run. */
export function isSuddenJump(series: Series, time: i64): bool {
  const step = time - series.newest;
  if (step <= CLOCK_TOLERANCE_MS || series.count == 0) return false;
  if (isReplayed() || isImportSource()) return false;
  // The sensor has paused, and this server has seen the time pass.
  if (RunningTime.isSteadySince(series.newest) && time - now <= CLOCK_TOLERANCE_MS) return false;
  const chunk = series.chunkAt(series.chunkCount - 1);
  const usualStep = (chunk.lastTime - chunk.firstTime) / max<i64>(<i64>chunk.count - 1, 1);
  if (abs(step - usualStep) <= usualStep >> 3) return false;
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    if (Rule.at(at).entry != 0 && hidesMany(seriesOf(Rule.at(at).entry), step)) return true;
  }
  return hidesMany(series, step);
}

function hidesMany(series: Series, step: i64): bool {
  const retention = keptRetention(series);
  if (retention == 0 || step <= min(retention >> 3, HOLD_MS)) return false;
  const from = series.newest - retention;
  if (step > retention) return countSamples(series, from, series.newest) > 1;
  return countSamples(series, from, from + step - 1) >= SUDDEN_SAMPLES;
}

/** Called before the sample is stored. The jump reaches the destinations only later, but their holds begin now. */
export function holdJump(source: Series, time: i64): void {
  holdSpan(source, source.newest, time);
  for (let at = source.rules; at != 0; at = Rule.at(at).next) {
    const target = Rule.at(at).entry;
    if (target != 0) holdSpan(changeQuietly(target), source.newest, time);
  }
}

function holdSpan(series: Series, before: i64, after: i64): void {
  const from = keptFrom(series);
  const hold = addHold(series, HoldCause.Jump);
  hold.from = from;
  hold.before = before;
  hold.after = after;
  journalHolds(currentDatabase(), series);
}

/** Called when TS.ALTER has applied its options, and before it is journaled. */
export function noteRetention(series: Series, previous: i64): void {
  if (series.retention == previous) return;
  for (let index = <i32>series.holdCount - 1; index >= 0; index--) {
    const hold = series.holdAt(index);
    if (hold.cause == HoldCause.Retention && !isShorter(series.retention, hold.retention))
      series.removeHold(index);
  }
  if (!isShorter(series.retention, previous) || isReplayed() || isImportSource()) return;
  addHold(series, HoldCause.Retention).retention = previous;
  journalHolds(currentDatabase(), series);
}

/** Returns whether deleting all samples from this time on undoes a jump, so that the rule can sum up its bucket again. */
export function undoesJump(series: Series, rule: Rule, from: i64): bool {
  for (let index: u32 = 0; index < series.holdCount; index++) {
    const hold = series.holdAt(index);
    if (hold.cause != HoldCause.Jump || from > hold.after) continue;
    if (from > hold.before || max<i64>(rule.bucketOf(from), 0) >= hold.from) return true;
  }
  return false;
}

/** Called when TS.DEL has changed a series and its destinations. Replicas come to the same result by themselves. */
export function noteDeletion(source: Series, wasNewest: i64): void {
  endUndoneJumps(source, source, wasNewest);
  for (let at = source.rules; at != 0; at = Rule.at(at).next) {
    const target = Rule.at(at).entry;
    if (target != 0 && seriesOf(target).holds != 0)
      endUndoneJumps(changeQuietly(target), source, wasNewest);
  }
}

function endUndoneJumps(series: Series, source: Series, wasNewest: i64): void {
  for (let index = <i32>series.holdCount - 1; index >= 0; index--) {
    const hold = series.holdAt(index);
    if (hold.cause != HoldCause.Jump || source.newest >= hold.after) continue;
    // A sample in the later half of the jump counts as wrong too. While one is left, the repair is incomplete.
    const middle = hold.before + ((hold.after - hold.before) >> 1);
    if (source.newest > middle)
      hold.after = Sample.at(firstSample(source, middle + 1, source.newest)).time;
    else if (wasNewest > middle) series.removeHold(index);
  }
}

/** TS.ALTER key HIDDEN FREE, and the two forms that the journal has. */
export function alterHidden(): bool {
  const e = findSeries(1, true);
  if (e == 0 || !prepareLinks(seriesOf(e), 0) || !reserveForHolds(seriesOf(e), 0)) return false;
  if (argc == 4 && Arg.is(3, "free")) {
    freeHidden(e, false);
    for (let at = seriesOf(e).rules; at != 0; at = Rule.at(at).next) {
      if (Rule.at(at).entry != 0) freeHidden(Rule.at(at).entry, true);
    }
  } else if (argc != 6 || !Arg.is(3, "skip")) {
    const series = changeQuietly(e);
    dropOutdated(series);
    if (argc != 4 || !parseHolds(series, Arg.ptr(3), Arg.length(3)))
      return refuse("HIDDEN must be followed by FREE, and by no other option");
    dropOutdated(series);
    journalHolds(currentDatabase(), series);
  }
  replyOk();
  return true;
}

function freeHidden(e: usize, isJumpsOnly: bool): void {
  if (seriesOf(e).holds == 0) return;
  const series = changeQuietly(e);
  for (let index = <i32>series.holdCount - 1; index >= 0; index--) {
    const hold = series.holdAt(index);
    if (isJumpsOnly && hold.cause != HoldCause.Jump) continue;
    // The next review deletes the series. If the hold were removed, the sweep would begin another.
    if (hold.cause == HoldCause.Clock) hold.ageMs = HOLD_MS;
    else series.removeHold(index);
  }
  dropOutdated(series);
  journalHolds(currentDatabase(), series);
}
