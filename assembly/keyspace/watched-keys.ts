/**
 * The records of WATCH, for `watch.ts`. There is one for each client and key. A slot with watched keys has a dict that
 * holds the first record of each key, so the cost of a write does not depend on how many other keys are watched.
 */
import { Interest, Stat } from "../abi";
import { Stats } from "../base/stats";
import {
  dictFind,
  dictFree,
  dictInsertSearched,
  dictNew,
  dictRemoveFound,
  dictReplaceFound,
} from "../structures/dict/dict";
import { dictCount } from "../structures/dict/layout";
import { Database, releaseSlotLater } from "./database";

export const WATCHED_HEADER: u32 = 32;

/** A record of a dict, followed by the key. Each record is in two lists: its key's and its client's. */
@unmanaged
export class WatchedKey {
  keyLength: u32;
  keyNext: usize;
  keyPrevious: usize;
  clientNext: usize;
  client: usize;
  database: u32;
  slot: u32;
  /** 1: the key had already expired when WATCH was called, so its removal is not a change. */
  expired: u32;

  @inline static at(ptr: usize): WatchedKey {
    return changetype<WatchedKey>(ptr);
  }
  @inline get key(): usize {
    return changetype<usize>(this) + WATCHED_HEADER;
  }
}
if (offsetof<WatchedKey>() != 32) ERROR("WatchedKey must be 32 bytes");

/** Returns the first record of the key, or 0. If the key gets a new record, `linkSearched` must follow directly. */
export function searchWatched(database: Database, slot: u32, key: usize, length: u32): usize {
  database.allocateSlot(slot);
  const facts = database.allocateFacts(slot);
  if (facts.watchers == 0) {
    facts.watchers = dictNew(WATCHED_HEADER);
    database.table(slot).interest |= Interest.Watch;
  }
  return dictFind(facts.watchers, key, length);
}

/** Puts a new record before `first`, the result of `searchWatched`. */
export function linkSearched(database: Database, ptr: usize, first: usize): void {
  const watched = WatchedKey.at(ptr);
  const watchers = database.factsOf(watched.slot).watchers;
  watched.keyPrevious = 0;
  watched.keyNext = first;
  if (first == 0) {
    dictInsertSearched(watchers, ptr);
    Stats.add(Stat.WatchedKeys, 1);
    return;
  }
  WatchedKey.at(first).keyPrevious = ptr;
  dictReplaceFound(watchers, ptr);
}

/** Takes a record out of its key's list. The caller must free it. */
export function unlinkWatched(database: Database, watched: WatchedKey): void {
  const next = watched.keyNext;
  if (next != 0) WatchedKey.at(next).keyPrevious = watched.keyPrevious;
  if (watched.keyPrevious != 0) {
    WatchedKey.at(watched.keyPrevious).keyNext = next;
    return;
  }
  const facts = database.factsOf(watched.slot);
  dictFind(facts.watchers, watched.key, watched.keyLength);
  if (next != 0) {
    dictReplaceFound(facts.watchers, next);
    return;
  }
  dictRemoveFound(facts.watchers);
  Stats.add(Stat.WatchedKeys, -1);
  if (dictCount(facts.watchers) != 0) return;
  dictFree(facts.watchers);
  facts.watchers = 0;
  database.releaseFacts(watched.slot);
  database.table(watched.slot).interest &= ~(<u32>Interest.Watch);
  releaseSlotLater(database, watched.slot);
}
