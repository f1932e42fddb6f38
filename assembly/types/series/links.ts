/**
 * Resolves the links between a source series and the destinations of its compaction rules. Each side stores the other's
 * key, and a link is valid only while both refer to each other. Deleting a key therefore disables its rules without
 * touching any other key, and the two sides can be saved, restored and migrated in any order.
 */

import { KeyEvent, SlotState } from "../../abi";
import { clusterEnabled } from "../../base/frame";
import { free } from "../../base/memory";
import { countDatabases, Database, databaseAt, find, nextExisting } from "../../keyspace/database";
import { HiddenSlots } from "../../keyspace/hidden-slots";
import { isImportSource, isReplayed } from "../../keyspace/import-mode";
import { Journal } from "../../keyspace/journal";
import { currentDatabase, isExpired, lookupWrite, slotOf } from "../../keyspace/keyspace";
import { MovingKeys } from "../../keyspace/moving-keys";
import { writeEvent } from "../../keyspace/notify";
import { slotState } from "../../keyspace/slot-states";
import { replyError, replyOutOfMemory } from "../../protocol/reply";
import { NAME_HEADER, Name } from "../../structures/series/names";
import { Rule } from "../../structures/series/rule";
import { Series } from "../../structures/series/series";
import { changeSeries, ensureRoom, isSeries, seriesOf } from "./common";

/**
 * Returns the entry of a series, or 0. Only a write deletes one that has expired; it has reserved the journal for that.
 */
export function seriesNamed(database: Database, key: Name, isWrite: bool): usize {
  const slot = slotOf(key.bytes, key.length);
  const e = isWrite
    ? lookupWrite(database, slot, key.bytes, key.length)
    : find(database, slot, key.bytes, key.length);
  return isSeries(e) && (isWrite || !isExpired(e)) ? e : 0;
}

/** The database in which `locate` has found its series. */
export class Located {
  static database: Database = changetype<Database>(0);
}

/** Returns the entry of a series in any database; 0 if clients cannot reach it, as after its key was deleted. */
export function locate(series: Series): usize {
  if (HiddenSlots.has(slotOf(series.key.bytes, series.key.length))) return 0;
  for (let index = nextExisting(0); index < countDatabases(); index = nextExisting(index + 1)) {
    const e = seriesNamed(databaseAt(index), series.key, false);
    if (e == 0 || seriesOf(e).ptr != series.ptr) continue;
    Located.database = databaseAt(index);
    return e;
  }
  return 0;
}

/** Returns the entry of a rule's destination; 0 if the link has ended. */
export function targetOf(database: Database, series: Series, rule: Rule, isWrite: bool): usize {
  const e = seriesNamed(database, rule.target, isWrite);
  return e != 0 && seriesOf(e).source != 0 && Name.at(seriesOf(e).source).equals(series.key)
    ? e
    : 0;
}

/** Returns the entry of the series whose rule writes to this one, or 0. */
export function sourceOf(database: Database, series: Series, isWrite: bool): usize {
  const e: usize = series.source == 0 ? 0 : seriesNamed(database, Name.at(series.source), isWrite);
  return e != 0 && seriesOf(e).ruleFor(series.key) != 0 ? e : 0;
}

/**
 * Returns whether a key of a link may be on its way between two nodes, so that the link must not be used or judged now.
 */
function isAway(key: Name, isHere: bool): bool {
  const slot = slotOf(key.bytes, key.length);
  if (isHere)
    return MovingKeys.any && MovingKeys.find(currentDatabase(), slot, key.bytes, key.length) != 0;
  return isSlotMoving(slot);
}

export function isSlotMoving(slot: u32): bool {
  return clusterEnabled && (slotState(slot) & (SlotState.Migrating | SlotState.Importing)) != 0;
}

/** So many rules are named in the log, since the start. */
let reportsLeft: u32 = 20;

/** Nobody has ended such a rule: a restore or a reshard has put its keys into different shards. */
function reportIfSplit(rule: Rule): void {
  if (!clusterEnabled || rule.isReported || reportsLeft == 0 || isReplayed()) return;
  const key = rule.target;
  if ((slotState(slotOf(key.bytes, key.length)) & (SlotState.Owned | SlotState.Importing)) != 0)
    return;
  rule.isReported = true;
  reportsLeft--;
  writeEvent(KeyEvent.SplitRule, 0, key.bytes, min<u32>(key.length, 128));
}

/**
 * Sets `Rule.entry` for all rules of a series that a command will change, and checks the memory for changing all of
 * them. With `withSource`, also for its source. Returns false after an error reply.
 */
export function prepareLinks(series: Series, journalBytes: usize, withSource: bool = false): bool {
  const database = currentDatabase();
  let bytes = series.changeBytes;
  if ((series.rules != 0 || withSource) && !Journal.reserve(journalBytes + series.ownBytes)) {
    replyOutOfMemory();
    return false;
  }
  let waits = false;
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    const rule = Rule.at(at);
    rule.entry = targetOf(database, series, rule, true);
    if (rule.entry != 0) bytes += seriesOf(rule.entry).changeBytes;
    else reportIfSplit(rule);
    waits = waits || isAway(rule.target, rule.entry != 0);
  }
  if (withSource && series.source != 0) {
    const source = sourceOf(database, series, true);
    if (source != 0) bytes += seriesOf(source).changeBytes;
    waits = waits || isAway(Name.at(series.source), source != 0);
  }
  if (!waits || isReplayed() || isImportSource()) return ensureRoom(bytes, series.chunkCount << 3);
  replyError(
    "TRYAGAIN A time series that is linked to this key by a compaction rule is being migrated",
  );
  return false;
}

/** Before RENAME changes anything. Returns false after an error reply. */
export function prepareRename(e: usize, length: u32): bool {
  const series = seriesOf(e);
  const names = <u64>(series.ruleCount + 2) * (length + NAME_HEADER);
  return (
    prepareLinks(series, length * 4, true) &&
    ensureRoom(series.changeBytes + <usize>min<u64>(names, 1 << 31), length)
  );
}

/** Gives a series, which is still under its old key, the new one. Its links follow. */
export function renameSeries(e: usize, key: usize, length: u32): void {
  const database = currentDatabase();
  const series = changeSeries(e);
  const source = sourceOf(database, series, true);
  if (source != 0) {
    const owner = changeSeries(source);
    const stale = owner.ruleNamed(key, length);
    if (stale != 0) owner.removeRule(Rule.at(stale));
    const rule = Rule.at(owner.ruleFor(series.key));
    free(rule.target.ptr);
    rule.target = Name.make(key, length);
  } else series.setSource(0);
  dropEndedRules(series);
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    changeSeries(targetOf(database, series, Rule.at(at), true)).setSource(
      Name.make(key, length).ptr,
    );
  }
  free(series.key.ptr);
  series.key = Name.make(key, length);
}

export function dropEndedRules(series: Series): void {
  for (let at = series.rules; at != 0;) {
    const rule = Rule.at(at);
    at = rule.next;
    if (targetOf(currentDatabase(), series, rule, true) == 0) series.removeRule(rule);
  }
}

/** A payload can name any key, and so revive a rule that leads to or from another user's series. */
export function mayUseLinks(series: Series, mayUse: (key: usize, length: u32) => bool): bool {
  for (let at = series.rules; at != 0; at = Rule.at(at).next) {
    if (!mayUse(Rule.at(at).target.bytes, Rule.at(at).target.length)) return false;
  }
  return series.source == 0 || mayUse(Name.at(series.source).bytes, Name.at(series.source).length);
}
