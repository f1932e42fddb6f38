/** STORE and STOREDIST: stores the result of a search as a sorted set. */
import { Settings } from "../../base/frame";
import { canAllocate } from "../../base/memory";
import { Journal } from "../../keyspace/journal";
import { currentDatabase } from "../../keyspace/keyspace";
import { replyInt, replyOutOfMemory } from "../../protocol/reply";
import { Setting } from "../../settings";
import { lpSafeToAdd } from "../../structures/listpack";
import { CurrentSortedSet } from "../../structures/sorted-set/sorted-set";
import { canAddMember } from "../../structures/sorted-set/value";
import { DirtyCount } from "../dirty";
import { ResultJournal } from "../keys/result-journal";
import { deleteTarget, journalStoredSet, storeSet } from "../sorted-set/common";
import { DISTANCE_MAX } from "./distance";
import { Shape } from "./geohash";
import { Match, matchAt } from "./matches";
import { SearchOptions } from "./options";

/** Stores the first `count` places of the list. When there are none, deletes the existing key. */
export function storeMatches(order: usize, count: u32): void {
  if (count == 0) {
    storeNothing();
    return;
  }
  if (journalsResult() && !reserveJournal(order, count)) {
    replyOutOfMemory();
    return;
  }
  CurrentSortedSet.create(true);
  let bytes: usize = 0;
  let longest: u32 = 0;
  for (let i: u32 = 0; i < count; i++) {
    const found = matchAt(order, i);
    if (!canAddMember(found.length)) {
      CurrentSortedSet.drop();
      replyOutOfMemory();
      return;
    }
    const score = SearchOptions.storeDistance ? storedDistance(found) : found.score;
    CurrentSortedSet.find(found.member, found.length);
    CurrentSortedSet.add(found.member, found.length, score, 0, 0);
    bytes += found.length;
    longest = max(longest, found.length);
  }
  const small =
    <f64>count <= Settings.value(Setting.ZsetMaxListpackEntries) &&
    <f64>longest <= Settings.value(Setting.ZsetMaxListpackValue) &&
    lpSafeToAdd(0, bytes);
  if (small && canAllocate(bytes * 2 + ((<usize>count) << 5))) CurrentSortedSet.pack(bytes);
  const replaced = storeSet(
    SearchOptions.store,
    SearchOptions.store == 1 ? "geosearchstore" : "georadiusstore",
  );
  DirtyCount.add(count);
  if (journalsResult()) journalStoredSet(SearchOptions.store, replaced);
  else Journal.verbatim(currentDatabase().index);
  replyInt(count);
}

/** Returns the distance in the requested unit. NaN means opposite points; it cannot be a score (Redis crashes here). */
function storedDistance(found: Match): f64 {
  const distance = found.exactDistance;
  return (F64.isNaN(distance) ? DISTANCE_MAX : distance) / Shape.unit;
}

/**
 * Returns whether the result is journaled instead of the command. Distances would differ on replicas whose C library
 * calculates other last bits, and only Valkey knows BYPOLYGON.
 */
function journalsResult(): bool {
  return SearchOptions.storeDistance || SearchOptions.polygon != 0;
}

function reserveJournal(order: usize, count: u32): bool {
  let bytes: u64 = 0;
  for (let i: u32 = 0; i < count; i++) bytes += <u64>matchAt(order, i).length;
  return ResultJournal.reserve(SearchOptions.store, count, bytes);
}

export function storeNothing(): void {
  if (deleteTarget(SearchOptions.store)) {
    DirtyCount.increment();
    if (journalsResult()) ResultJournal.deletion(SearchOptions.store);
    else Journal.verbatim(currentDatabase().index);
  }
  replyInt(0);
}
