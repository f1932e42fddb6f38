/**
 * Starts holds, which temporarily keep samples that a possible mistake has pushed out of retention
 * (`structures/series/holds.ts`), and releases them when the mistake is undone. For a jump in timestamps, `jumps.ts`
 * and `repair.ts` make these decisions.
 *
 * Only a primary starts a hold. It journals `TS.ALTER key HIDDEN text` before the command that hides the samples. Redis
 * ignores these arguments. A journal without them, such as that of Redis, starts no holds when it is replayed.
 */
import { HoldCause } from "../../abi";
import { Arg, argc } from "../../base/frame";
import { Database } from "../../keyspace/database";
import { isFromPrimary, isImportSource, isReplayed } from "../../keyspace/import-mode";
import { Journal } from "../../keyspace/journal";
import { currentDatabase } from "../../keyspace/keyspace";
import { replyOk, replyOutOfMemory } from "../../protocol/reply";
import { HOLDS_TEXT_MAX, parseHolds, writeHolds } from "../../rdb/series-holds";
import { dropOutdated, isShorter } from "../../structures/series/change";
import { HOLD_MS, HOLDS_MAX, Hold, Holds } from "../../structures/series/holds";
import { Rule } from "../../structures/series/rule";
import { Series } from "../../structures/series/series";
import { countSamples, decoded } from "../../structures/series/walk";
import { DirtyCount } from "../dirty";
import { changeQuietly, findSeries, refuse, seriesOf } from "./common";
import { prepareLinks } from "./links";

/** The journal's bytes for the holds of one series, without its key. */
export const HOLD_JOURNAL_BYTES: u32 = HOLDS_TEXT_MAX + 128;

/** Returns false for a write that another server, or this one before a restart, has already judged. */
export function isOwnWrite(): bool {
  return !isReplayed() && !isImportSource();
}

export function journalHolds(database: Database, series: Series): void {
  DirtyCount.increment();
  if (!Journal.begin(database.index, 4)) return;
  Journal.word("TS.ALTER");
  Journal.bytes(series.key.bytes, series.key.length);
  Journal.word("HIDDEN");
  Journal.bytes(decoded, writeHolds(series));
}

/** Journals a retention that only Redis applies. A replica receives that command from its primary. */
export function journalForeignRetention(series: Series, retention: i64): void {
  if (isFromPrimary() || !Journal.begin(currentDatabase().index, 6)) return;
  Journal.word("TS.ALTER");
  Journal.bytes(series.key.bytes, series.key.length);
  Journal.word("HIDDEN");
  Journal.word("SKIP");
  Journal.word("RETENTION");
  Journal.int(retention);
}

/** Reserves the journal for the holds of a series and of its destinations. Returns false after an error reply. */
export function reserveForHolds(series: Series, otherBytes: usize): bool {
  const bytes =
    series.ownBytes + (2 * series.ruleCount + 1) * (HOLD_JOURNAL_BYTES + series.key.length);
  if (Journal.reserve(otherBytes + bytes)) return true;
  replyOutOfMemory();
  return false;
}

export function addHold(series: Series, cause: HoldCause): Hold {
  if (cause == HoldCause.Clock || series.holdCount == HOLDS_MAX) removeNotice(series);
  if (series.holdCount == HOLDS_MAX) series.removeHold(leastUsefulHold(series));
  if (series.holds == 0) series.holds = Holds.make(series.ptr).ptr;
  return Holds.at(series.holds).add(cause);
}

function removeNotice(series: Series): void {
  for (let index = <i32>series.holdCount - 1; index >= 0; index--) {
    if (series.holdAt(index).isNotice) series.removeHold(index);
  }
}

/** Returns whether the series has a hold other than a notice, of which it has at most one. */
export function holdsSamples(series: Series): bool {
  return series.holdCount > 1 || (series.holdCount == 1 && !series.holdAt(0).isNotice);
}

/**
 * Prefers a second change of the retention, because the first keeps its samples too. Otherwise it takes the smallest
 * jump.
 */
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

/** Called when TS.ALTER has applied its options, and before it is journaled. */
export function noteRetention(series: Series, previous: i64): void {
  if (series.retention == previous) return;
  for (let index = <i32>series.holdCount - 1; index >= 0; index--) {
    const hold = series.holdAt(index);
    if (hold.cause == HoldCause.Retention && !isShorter(series.retention, hold.retention))
      series.removeHold(index);
  }
  if (!isShorter(series.retention, previous) || !isOwnWrite()) return;
  addHold(series, HoldCause.Retention).retention = previous;
  journalHolds(currentDatabase(), series);
}

/** Returns whether TS.ALTER changes only the holds: with HIDDEN FREE alone, or in one of the journal's two forms. */
export function altersOnlyHolds(): bool {
  if (argc < 4 || !Arg.is(2, "hidden")) return false;
  if (Arg.is(3, "free")) return argc == 4;
  return !isOwnWrite() && (argc == 4 || Arg.is(3, "skip"));
}

export function alterHolds(): bool {
  const e = findSeries(1, true);
  if (e == 0 || !prepareLinks(seriesOf(e), 0) || !reserveForHolds(seriesOf(e), 0)) return false;
  if (Arg.is(3, "free")) freeWithDestinations(e);
  else if (argc == 4) {
    const series = changeQuietly(e);
    dropOutdated(series);
    if (!parseHolds(series, Arg.ptr(3), Arg.length(3)))
      return refuse("HIDDEN must be followed by FREE or by valid holds");
    dropOutdated(series);
    journalHolds(currentDatabase(), series);
  }
  replyOk();
  return true;
}

/** `prepareLinks` and `reserveForHolds` must have run. */
export function freeWithDestinations(e: usize): void {
  freeHidden(e, false);
  for (let at = seriesOf(e).rules; at != 0; at = Rule.at(at).next) {
    if (Rule.at(at).entry != 0) freeHidden(Rule.at(at).entry, true);
  }
}

function freeHidden(e: usize, isJumpsOnly: bool): void {
  if (seriesOf(e).holds == 0) return;
  const series = changeQuietly(e);
  for (let index = <i32>series.holdCount - 1; index >= 0; index--) {
    const hold = series.holdAt(index);
    if (isJumpsOnly && hold.cause != HoldCause.Jump) continue;
    // The next review deletes the series. If the hold were removed, the sweep would begin another.
    if (hold.cause == HoldCause.Clock && !hold.isNotice) hold.ageMs = HOLD_MS;
    else series.removeHold(index);
  }
  dropOutdated(series);
  journalHolds(currentDatabase(), series);
}
