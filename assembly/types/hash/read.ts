/** Hash commands that read. Behaviour: Redis 7.0 t_hash.c. */

import { ValueType } from "../../abi";
import { Arg, argc, closeReplyGap, openReplyGap, slot } from "../../base/frame";
import { Database } from "../../keyspace/database";
import { Entry } from "../../keyspace/entry";
import { ExpiryHold } from "../../keyspace/expiry-hold";
import { findField, isVisible, visibleCount } from "../../keyspace/field-expiry";
import { currentDatabase, lookupRead, lookupWrite, rejectType } from "../../keyspace/keyspace";
import { replyArray, replyInt, replyMap, replyNull } from "../../protocol/reply";
import { CurrentHash, HashText } from "../../structures/hash/fields";
import { collectedRecord, collectRecords, releaseCollected } from "../keys/scan-members";
import {
  parseScanCursor,
  parseScanOptions,
  replyScanCursor,
  ScanOptions,
} from "../keys/scan-options";

/** Parts of the hash that HGETALL, HKEYS and HVALS reply. */
export enum HashPart {
  Fields = 1,
  Values = 2,
  Both = 3,
}

/**
 * Opens the hash at the first argument for reading, and returns its entry. Returns 0 when there is none, or after an
 * error reply (`refused`).
 */
export function openHash(): usize {
  return openEntry(lookupRead(currentDatabase(), slot, Arg.ptr(1), Arg.length(1)));
}

/** As `openHash`, for a command that writes. */
export function openHashForWrite(database: Database): usize {
  return openEntry(lookupWrite(database, slot, Arg.ptr(1), Arg.length(1)));
}

function openEntry(e: usize): usize {
  refused = rejectType(e, ValueType.Hash);
  if (e == 0 || refused) return 0;
  CurrentHash.open(Entry.encoding(e), Entry.pointer(e));
  return e;
}

/** The last `openHash` or `openHashForWrite` has replied an error, because the key holds another type. */
export let refused: bool = false;

/** Finds the field at an argument in the open hash. */
function findArgument(e: usize, argument: u32): bool {
  const field = Arg.ptr(argument);
  return findField(currentDatabase(), slot, e, field, Arg.length(argument), false);
}

/** Replies the value of the field that was just searched. */
export function replyFound(exists: bool): void {
  if (exists) CurrentHash.replyValue(CurrentHash.found);
  else replyNull();
}

/** Replies the values of the fields at the arguments from `first` to before `end`. `e` is 0 if there is no hash. */
export function replyValues(e: usize, first: u32, end: u32): void {
  replyArray(end - first);
  for (let i = first; i < end; i++) replyFound(e != 0 && findArgument(e, i));
}

export function hGet(): void {
  const e = openHash();
  if (!refused) replyFound(e != 0 && findArgument(e, 2));
}

export function hMGet(): void {
  const e = openHash();
  if (!refused) replyValues(e, 2, argc);
}

export function hExists(): void {
  const e = openHash();
  if (refused) return;
  replyInt(e != 0 && findArgument(e, 2) ? 1 : 0);
}

export function hStrLen(): void {
  const e = openHash();
  if (refused) return;
  if (e == 0 || !findArgument(e, 2)) {
    replyInt(0);
    return;
  }
  CurrentHash.readValue(CurrentHash.found);
  replyInt(HashText.length);
}

/** Includes fields that have expired but are not deleted yet, as in Redis. */
export function hLen(): void {
  const e = openHash();
  if (refused) return;
  if (e == 0) replyInt(0);
  // Redis counts expired fields until it deletes them, which is soon. Held fields stay for a day.
  else replyInt(ExpiryHold.untilMs == 0 ? CurrentHash.count() : visibleCount());
}

/** HGETALL, HKEYS, HVALS. */
export function hGetAll(part: HashPart): void {
  const e = openHash();
  if (refused) return;
  const count = e == 0 ? 0 : visibleCount();
  if (part == HashPart.Both) replyMap(count);
  else replyArray(count);
  if (count == 0) return;
  const all = count == CurrentHash.count();
  for (let place = CurrentHash.first(); place != 0; place = CurrentHash.next(place)) {
    if (!all && !isVisible(place)) continue;
    if ((part & HashPart.Fields) != 0) CurrentHash.replyField(place);
    if ((part & HashPart.Values) != 0) CurrentHash.replyValue(place);
  }
}

// HSCAN.

export function hScan(): void {
  if (!parseScanCursor(2)) return;
  const e = openHash();
  if (refused) return;
  if (e == 0) {
    replyScanCursor(0);
    replyArray(0);
    return;
  }
  if (!parseScanOptions(3, false)) return;
  if (CurrentHash.isPacked()) scanPacked();
  else scanTable();
}

/** Returns whether a field is visible and matches. Its name is in `HashText` then. */
function isVisibleMatch(place: usize): bool {
  if (!isVisible(place)) return false;
  CurrentHash.readField(place);
  return ScanOptions.matches(HashText.ptr, HashText.length);
}

/** Returns the number of replies. */
function replyScanned(place: usize): u32 {
  CurrentHash.replyField(place);
  if (ScanOptions.namesOnly) return 1;
  CurrentHash.replyValue(place);
  return 2;
}

/** Replies a small hash completely in one call. */
function scanPacked(): void {
  let count: u32 = 0;
  for (let place = CurrentHash.first(); place != 0; place = CurrentHash.next(place)) {
    if (isVisibleMatch(place)) count++;
  }
  replyScanCursor(0);
  replyArray(ScanOptions.namesOnly ? count : count << 1);
  for (let place = CurrentHash.first(); place != 0; place = CurrentHash.next(place)) {
    if (!isVisibleMatch(place)) continue;
    replyScanned(place);
  }
}

function scanTable(): void {
  const collected = collectRecords(CurrentHash.dict());
  const gap = openReplyGap();
  let count: u32 = 0;
  for (let i: u32 = 0; i < collected; i++) {
    const record = collectedRecord(i);
    if (isVisibleMatch(record)) count += replyScanned(record);
  }
  closeReplyGap(gap, count);
  releaseCollected();
}
