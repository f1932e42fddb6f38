/** STORE and STOREDIST: stores the result of a search as a sorted set. */
import { Arg, Settings } from "../../base/frame";
import { canAllocate } from "../../base/memory";
import { Journal } from "../../keyspace/journal";
import { currentDatabase } from "../../keyspace/keyspace";
import { writeDouble } from "../../protocol/double";
import { replyInt, replyOutOfMemory } from "../../protocol/reply";
import { Setting } from "../../settings";
import { lpSafeToAdd } from "../../structures/listpack";
import { CurrentSortedSet, SortedSetWalk } from "../../structures/sorted-set/sorted-set";
import { canAddMember } from "../../structures/sorted-set/value";
import { DirtyCount } from "../dirty";
import { deleteTarget, storeSet } from "../sorted-set/common";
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
  if (SearchOptions.storeDistance && !reserveJournal(order, count)) {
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
  if (SearchOptions.storeDistance) journalDistances(replaced);
  else Journal.verbatim(currentDatabase().index);
  replyInt(count);
}

/** Returns the distance in the requested unit. NaN means opposite points; it cannot be a score (Redis crashes here). */
function storedDistance(found: Match): f64 {
  const distance = found.exactDistance;
  return (F64.isNaN(distance) ? DISTANCE_MAX : distance) / Shape.unit;
}

/** Maximum number of members per ZADD in the journal. */
const JOURNAL_STEP: u32 = 1000;
const scoreText: usize = memory.data(64, 16);

/** Reserves space for `journalDistances`. Returns false when memory is short. */
function reserveJournal(order: usize, count: u32): bool {
  let bytes = (<u64>count / JOURNAL_STEP + 2) * (<u64>Arg.length(SearchOptions.store) + 128);
  for (let i: u32 = 0; i < count; i++) bytes += <u64>matchAt(order, i).length + 80;
  return bytes < 0x7fffffff && Journal.reserve(<usize>bytes);
}

/**
 * Journals the open set as DEL and ZADD. The command itself would give slightly different scores on replicas whose C
 * library calculates other last bits.
 */
function journalDistances(replaced: bool): void {
  const database = currentDatabase().index;
  if (replaced) journalDeletion(database);
  let left = CurrentSortedSet.count();
  SortedSetWalk.start(0, false);
  while (left > 0) {
    const members = min(left, JOURNAL_STEP);
    left -= members;
    if (!Journal.begin(database, 2 + members * 2)) return;
    Journal.word("ZADD");
    Journal.bytes(Arg.ptr(SearchOptions.store), Arg.length(SearchOptions.store));
    for (let i: u32 = 0; i < members && SortedSetWalk.step(); i++) {
      Journal.bytes(scoreText, <u32>writeDouble(scoreText, SortedSetWalk.score));
      Journal.bytes(SortedSetWalk.member, SortedSetWalk.length);
    }
  }
}

function journalDeletion(database: i32): void {
  Journal.keyed(database, "DEL", Arg.ptr(SearchOptions.store), Arg.length(SearchOptions.store));
}

export function storeNothing(): void {
  if (deleteTarget(SearchOptions.store)) {
    DirtyCount.increment();
    if (SearchOptions.storeDistance) journalDeletion(currentDatabase().index);
    else Journal.verbatim(currentDatabase().index);
  }
  replyInt(0);
}
