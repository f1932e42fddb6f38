/** With `ts-retention-follows-clock`, active expiry deletes the series whose samples are all out of retention. */

import { now, Settings } from "../../base/frame";
import {
  countDatabases,
  Database,
  databaseAt,
  databaseExists,
  find,
} from "../../keyspace/database";
import { Entry } from "../../keyspace/entry";
import { HiddenSlots } from "../../keyspace/hidden-slots";
import { Journal } from "../../keyspace/journal";
import { deleteExpired, slotOf } from "../../keyspace/keyspace";
import { Setting } from "../../settings";
import { Name } from "../../structures/series/names";
import { Registry } from "../../structures/series/registry";
import { Rule } from "../../structures/series/rule";
import { Series } from "../../structures/series/series";
import { seriesOf } from "./common";
import { openSample } from "./inspect";
import { isSlotMoving, seriesNamed, sourceOf, targetOf } from "./links";

/** Counts down, so that the cell that takes the place of a deleted series has been looked at. */
let next: u32 = 0;

/** Looks at about `budget` series. Returns how many it has deleted. */
export function sweepSeries(budget: u32): u32 {
  if (!Settings.isOn(Setting.SeriesFollowClock)) return 0;
  let deleted: u32 = 0;
  if (next == 0) next = Registry.count;
  for (let looked: u32 = 0; looked < budget; looked++) {
    next = min(next, Registry.count);
    if (next == 0) break;
    const series = Series.at(Registry.seriesAt(--next));
    if (isDead(series) && deleteDead(series)) deleted++;
  }
  return deleted;
}

function isDead(series: Series): bool {
  return series.retention != 0 && series.count > 0 && series.newest < now - series.retention;
}

function isAlive(e: usize): bool {
  return e != 0 && seriesOf(e).count > 0 && !isDead(seriesOf(e));
}

/** Returns whether the source or a destination has samples to show. Then all stay, so that the rules work when a sensor returns. */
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

function deleteDead(series: Series): bool {
  const key = series.key;
  const slot = slotOf(key.bytes, key.length);
  if (HiddenSlots.has(slot) || isSlotMoving(slot)) return false;
  for (let index: u32 = 0; index < countDatabases(); index++) {
    const e = databaseExists(index) ? seriesNamed(databaseAt(index), key, false) : 0;
    if (e == 0 || Entry.pointer(e) != series.ptr) continue;
    const database = databaseAt(index);
    if (isFamilyAlive(database, series)) return false;
    // Without its source, an empty destination would never get a sample that could grow old.
    for (let at = series.rules; at != 0; at = Rule.at(at).next) {
      const target = targetOf(database, series, Rule.at(at), false);
      if (target != 0 && seriesOf(target).retention != 0) expire(database, Rule.at(at).target);
    }
    expire(database, key);
    return true;
  }
  return false;
}
