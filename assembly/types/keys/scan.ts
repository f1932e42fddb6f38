/** KEYS and SCAN. */

import { Stat } from "../../abi";
import { writeText } from "../../base/bytes";
import { Arg, closeReplyGap, openReplyGap, Streams } from "../../base/frame";
import { Stats } from "../../base/stats";
import { sameIgnoringCase } from "../../command-table";
import { SLOT_COUNT } from "../../keyspace/database";
import { Entry } from "../../keyspace/entry";
import { HiddenSlots } from "../../keyspace/hidden-slots";
import { isImportSource } from "../../keyspace/import-mode";
import { currentDatabase, isExpired, lookupNoStats, slotOf } from "../../keyspace/keyspace";
import { KeyHash } from "../../keyspace/slot-table";
import { SCAN_MAX, SlotWalk, scanBucket, scanNext } from "../../keyspace/walk";
import { globMatch } from "../../protocol/glob";
import { replyBulk, replyOutOfMemory } from "../../protocol/reply";
import { typeName } from "./generic";
import { ScanCursor } from "./scan-cursor";
import {
  matchesAll,
  parseScanCursor,
  parseScanOptions,
  replyScanCursor,
  ScanOptions,
} from "./scan-options";

const nameText: usize = memory.data(16, 16);

export function keys(): void {
  const database = currentDatabase();
  const pattern = Arg.ptr(1);
  const length = Arg.length(1);
  const all = matchesAll(pattern, length);
  const gap = openReplyGap();
  let count: u32 = 0;
  for (
    let at = HiddenSlots.next(database, 0);
    at < SLOT_COUNT;
    at = HiddenSlots.next(database, at + 1)
  ) {
    SlotWalk.start(database.table(at));
    for (let e = SlotWalk.next(); e != 0; e = SlotWalk.next()) {
      const key = Entry.keyPtr(e);
      const keyLength = Entry.keyLength(e);
      if (!all && !globMatch(pattern, length, key, keyLength, false)) continue;
      if (isExpired(e) && !isImportSource()) continue;
      replyBulk(key, keyLength);
      count++;
    }
  }
  closeReplyGap(gap, count);
}

// SCAN walks through the slots, and through each slot in order of hash. `scan-cursor.ts` describes the cursor.

const cellsPointer: usize = memory.data(SCAN_MAX * 4, 16);
/** Redis examines up to ten times COUNT buckets per call. */
const SCAN_EFFORT: u64 = 10;

export function scan(): void {
  if (!parseScanCursor(1) || !parseScanOptions(2, true)) return;
  ScanCursor.decode(ScanOptions.cursor);
  KeyScan.begin(ScanCursor.slot, ScanCursor.hash);
  KeyScan.collect(SLOT_COUNT);
  if (!stopAtCursor()) {
    Streams.output.clear();
    return replyOutOfMemory();
  }
  replyScanCursor(ScanCursor.encode(KeyScan.slot, KeyScan.hash));
  KeyScan.reply();
}

/**
 * A short cursor cannot name every hash, so the call continues to one that it can name. In a crowded slot, that can add
 * some hundred keys. Returns false if memory is too short for any progress.
 */
function stopAtCursor(): bool {
  const slot = KeyScan.slot;
  if (slot == SLOT_COUNT) return true;
  const reached = KeyScan.hash;
  while (ScanCursor.roundDown(slot, KeyScan.hash) < reached && KeyScan.collectBucket()) {
    if (KeyScan.slot > slot) return true;
  }
  KeyScan.rewind(ScanCursor.roundDown(slot, KeyScan.hash));
  return slot > ScanCursor.slot || KeyScan.hash > ScanCursor.hash;
}

/** One call of SCAN or CLUSTERSCAN, with `ScanOptions`. It collects entries in the output region. */
export class KeyScan {
  /** Where the walk continues. */
  static slot: u32 = 0;
  static hash: u32 = 0;
  private static buckets: u64 = 0;
  /** Where the entries of the current slot begin in the output region. */
  private static slotOffset: usize = 0;

  static begin(slot: u32, hash: u32): void {
    KeyScan.slot = slot;
    KeyScan.hash = hash;
    KeyScan.buckets = 0;
    KeyScan.slotOffset = 0;
    Streams.output.length = 0;
  }

  /** Walks up to the slot `end`. Returns false if the call has done enough before that. */
  static collect(end: u32): bool {
    const database = currentDatabase();
    const found = Streams.output;
    const wanted = ScanOptions.count;
    while (KeyScan.slot < end) {
      if (<u64>(found.length >> 2) >= wanted || KeyScan.buckets / SCAN_EFFORT >= wanted)
        return false;
      const occupied = min(HiddenSlots.next(database, KeyScan.slot), end);
      if (occupied != KeyScan.slot) {
        KeyScan.slot = occupied;
        KeyScan.hash = 0;
        continue;
      }
      // Without more memory, reply what was found so far.
      if (!KeyScan.collectBucket()) return false;
    }
    return true;
  }

  /** Collects the next bucket of the current slot. Returns false if memory is short. */
  static collectBucket(): bool {
    const found = Streams.output;
    const table = currentDatabase().table(KeyScan.slot);
    const bytes = (<usize>scanBucket(table, KeyScan.hash, cellsPointer)) << 2;
    if (!found.canHold(bytes)) return false;
    memory.copy(found.spaceFor(bytes), cellsPointer, bytes);
    found.length += bytes;
    KeyScan.buckets++;
    KeyScan.hash = scanNext;
    if (scanNext == 0) {
      KeyScan.slot++;
      KeyScan.slotOffset = found.length;
    }
    return true;
  }

  /** Goes back to a hash of the current slot, and leaves the entries from there on to the next call. */
  static rewind(hash: u32): void {
    if (hash == KeyScan.hash) return;
    const found = Streams.output;
    let kept = KeyScan.slotOffset;
    for (let at = kept; at < found.length; at += 4) {
      const entry = load<usize>(found.base + at);
      if (KeyHash.ofEntry(entry) >= hash) continue;
      store<usize>(found.base + kept, entry);
      kept += 4;
    }
    found.length = kept;
    KeyScan.hash = hash;
  }

  static reply(): void {
    replyCollected();
    Streams.output.clear();
  }
}

/** Replies those of the collected keys that pass the filters. */
function replyCollected(): void {
  const database = currentDatabase();
  const found = Streams.output;
  const gap = openReplyGap();
  let count: u32 = 0;
  for (let at: usize = 0; at < found.length; at += 4) {
    const e = load<usize>(found.base + at);
    const key = Entry.keyPtr(e);
    const length = Entry.keyLength(e);
    if (!ScanOptions.matches(key, length)) continue;
    const wanted = ScanOptions.type;
    if (wanted != 0) {
      // Redis looks up the key to find its type, and counts that.
      Stats.add(isExpired(e) ? Stat.KeyspaceMisses : Stat.KeyspaceHits, 1);
      const nameLength = writeText(nameText, typeName(Entry.type(e)));
      if (
        Arg.length(wanted) != nameLength ||
        !sameIgnoringCase(nameText, Arg.ptr(wanted), nameLength)
      )
        continue;
    }
    if (isExpired(e) && !isImportSource()) {
      // This deletes the key where the node may do so.
      lookupNoStats(database, slotOf(key, length), key, length);
      continue;
    }
    replyBulk(key, length);
    count++;
  }
  closeReplyGap(gap, count);
}
