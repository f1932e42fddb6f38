/**
 * With `ts-retention-follows-clock`, active expiry deletes each time series whose samples are all out of retention. If
 * the cause may be a wrong clock, or the directive having just been enabled, the series is first kept for a while by a
 * hold. A series that is not deleted is only flagged with a notice: see `clock-doubt.ts`.
 */

import { HoldCause } from "../../abi";
import { now, Settings } from "../../base/frame";
import { RunningTime } from "../../base/running-time";
import { Database, find } from "../../keyspace/database";
import { Journal } from "../../keyspace/journal";
import { deleteExpired, slotOf } from "../../keyspace/keyspace";
import { Setting } from "../../settings";
import { visibleFrom } from "../../structures/series/change";
import { HOLD_MS, HOLDS_BYTES, HOLDS_MAX, Hold } from "../../structures/series/holds";
import { Name } from "../../structures/series/names";
import { Registry } from "../../structures/series/registry";
import { Rule } from "../../structures/series/rule";
import { hasRoom, Series } from "../../structures/series/series";
import { lastSuddenlyHidden, nextDoubtedSeries, watchClock } from "./clock-doubt";
import { changeQuietly, seriesOf, shownFrom } from "./common";
import { addHold, HOLD_JOURNAL_BYTES, holdsSamples, journalHolds } from "./hiding";
import { openSample } from "./inspect";
import { isSlotMoving, Located, locate, sourceOf, targetOf } from "./links";

/** Counts down, so that the cell that takes the place of a deleted series has been looked at. */
let next: u32 = 0;
/** The last running time at which the directive was off. */
let offAtMs: i64 = 0;

export function noteClockSetting(): void {
  if (!Settings.isOn(Setting.SeriesFollowClock)) offAtMs = RunningTime.ms;
  watchClock();
}

/** Looks at about `budget` series. Returns how many it has deleted or given a hold. */
export function sweepSeries(budget: u32): u32 {
  if (!Settings.isOn(Setting.SeriesFollowClock)) return 0;
  let deleted: u32 = 0;
  if (next == 0) next = Registry.count;
  for (let looked: u32 = 0; looked < budget; looked++) {
    next = min(next, Registry.count);
    if (next == 0) break;
    const series = Series.at(Registry.seriesAt(--next));
    if (isDead(series) && retire(series)) deleted++;
  }
  return deleted + giveNotices(budget);
}

function giveNotices(budget: u32): u32 {
  let given: u32 = 0;
  for (let looked: u32 = 0; looked < budget; looked++) {
    const series = nextDoubtedSeries();
    if (series == 0) break;
    if (giveNotice(Series.at(series))) given++;
  }
  return given;
}

function giveNotice(series: Series): bool {
  const last = lastSuddenlyHidden(series);
  const e: usize = last < 0 || series.holdCount == HOLDS_MAX ? 0 : locate(series);
  if (e == 0) return false;
  const database = Located.database;
  // A family that is about to be deleted is reported by the hold of its source.
  const source = sourceOf(database, series, false);
  const head = source == 0 ? series : seriesOf(source);
  if (isDead(head) && !isFamilyAlive(database, head)) return false;
  return holdByClock(database, e, last + 1);
}

/** Returns whether the clock still hides the samples for which it caused this hold. */
export function isHiddenByClock(series: Series, hold: Hold): bool {
  if (!hold.isNotice) return isDead(series);
  return visibleFrom(series) < hold.from && hold.from <= shownFrom(series);
}

export function isDead(series: Series): bool {
  if (!Settings.isOn(Setting.SeriesFollowClock)) return false;
  return series.retention != 0 && series.count > 0 && series.newest < now - series.retention;
}

function isAlive(e: usize): bool {
  if (e == 0) return false;
  return holdsSamples(seriesOf(e)) || (seriesOf(e).count > 0 && !isDead(seriesOf(e)));
}

/**
 * Returns whether the source or a destination has samples to show, or a hold. Then all stay, so that the rules work
 * when a sensor returns.
 */
function isFamilyAlive(database: Database, member: Series): bool {
  const source = sourceOf(database, member, false);
  if (isAlive(source)) return true;
  const series = source == 0 ? member : seriesOf(source);
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    const target = targetOf(database, series, Rule.at(at), false);
    if (isAlive(target) || (target != 0 && openSample(database, seriesOf(target)) != 0))
      return true;
  }
  return false;
}

function expire(database: Database, key: Name): void {
  const slot = slotOf(key.bytes, key.length);
  if (Journal.reserve(key.length))
    deleteExpired(database, slot, find(database, slot, key.bytes, key.length));
}

function mayDelete(database: Database, series: Series): bool {
  if (holdsSamples(series) || isSlotMoving(slotOf(series.key.bytes, series.key.length)))
    return false;
  return !isFamilyAlive(database, series);
}

/** Returns when the last sample of a dead series and of its destinations fell out of retention. */
function agedOutAt(database: Database, series: Series): i64 {
  let time = series.newest + series.retention;
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    const target = targetOf(database, series, Rule.at(at), false);
    if (target != 0 && isDead(seriesOf(target)))
      time = max(time, seriesOf(target).newest + seriesOf(target).retention);
  }
  return time;
}

/**
 * Returns whether retention has followed a steady clock since the newest sample, for a whole day, or since a start at
 * which the series was still alive.
 */
function hasAgedNormally(database: Database, series: Series): bool {
  const isUndisturbed = !RunningTime.hasJumped && offAtMs == 0;
  if (isUndisturbed && RunningTime.isSteadySince(agedOutAt(database, series))) return true;
  const since = max(series.newest, now - HOLD_MS);
  return RunningTime.isSteadySince(since) && RunningTime.ms - offAtMs >= now - since;
}

function retire(series: Series): bool {
  const e = locate(series);
  const database = Located.database;
  if (e == 0 || !mayDelete(database, series)) return false;
  // A dead source decides for its destinations.
  const source = sourceOf(database, series, false);
  if (source != 0 && isDead(seriesOf(source))) return false;
  if (series.holds == 0 && hasAgedNormally(database, series)) return deleteFamily(database, series);
  return holdByClock(database, e, 0);
}

/** With a `from` other than 0, the hold is a notice. Returns false if memory is short. */
function holdByClock(database: Database, e: usize, from: i64): bool {
  const series = seriesOf(e);
  if (!Journal.reserve(series.key.length + HOLD_JOURNAL_BYTES)) return false;
  if (!hasRoom(HOLDS_BYTES, series.copyBytes)) return false;
  const held = changeQuietly(e, database);
  addHold(held, HoldCause.Clock).from = from;
  journalHolds(database, held);
  return true;
}

/** Deletes a dead series with its destinations. Returns false if they must stay. */
export function deleteFamily(database: Database, series: Series): bool {
  if (!mayDelete(database, series)) return false;
  // Without its source, an empty destination would never get a sample that could grow old.
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    const target = targetOf(database, series, Rule.at(at), false);
    if (target != 0 && seriesOf(target).retention != 0) expire(database, Rule.at(at).target);
  }
  expire(database, series.key);
  return true;
}
