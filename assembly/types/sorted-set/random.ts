/** ZRANDMEMBER and ZSCAN. Behaviour: Redis 7.0 t_zset.c and db.c. */
import { argc, closeReplyGap, openReplyGap, replyLost, Streams } from "../../base/frame";
import { randomBelow } from "../../base/random";
import { parseRandomCount } from "../../protocol/arguments";
import { writeDouble17 } from "../../protocol/double";
import { parsedInt64 } from "../../protocol/number";
import {
  replyArray,
  replyBulk,
  replyBulkInt,
  replyNull,
  replyOutOfMemory,
} from "../../protocol/reply";
import { isIntegerScore, writeStoredScore } from "../../structures/sorted-set/redis-listpack";
import { CurrentSortedSet, SortedSetWalk } from "../../structures/sorted-set/sorted-set";
import { MemberRecord } from "../../structures/sorted-set/tree-node";
import { BigSortedSet } from "../../structures/sorted-set/value";
import { collectedRecord, collectRecords, releaseCollected } from "../keys/scan-members";
import {
  parseScanCursor,
  parseScanOptions,
  replyScanCursor,
  ScanOptions,
} from "../keys/scan-options";
import { Opened, openKey } from "./common";
import { replyMember, replyMembers } from "./range";

export function zRandMember(): void {
  if (argc == 2) {
    const state = openKey(1, false);
    if (state == Opened.Wrong) return;
    if (state == Opened.Missing) {
      replyNull();
      return;
    }
    SortedSetWalk.start(randomBelow(CurrentSortedSet.count()), false);
    SortedSetWalk.step();
    replyBulk(SortedSetWalk.member, SortedSetWalk.length);
    return;
  }
  if (!parseRandomCount("withscores")) return;
  const wanted = parsedInt64();
  const scores = argc == 4;
  const state = openKey(1, false);
  if (state == Opened.Wrong) return;
  if (state == Opened.Missing || wanted == 0) replyArray(0);
  else if (wanted < 0) replyRepeated(-wanted, scores);
  else replyDistinct(wanted, scores);
}

/** With the shortest bulk strings, this many replies take three gigabytes. */
const REPLIES_MAX: u64 = 536870912;

/** Replies random members, which may repeat. */
function replyRepeated(wanted: i64, scores: bool): void {
  // Even empty members would not fit in memory in this number.
  if (<u64>wanted > REPLIES_MAX) {
    replyOutOfMemory();
    return;
  }
  replyMembers(wanted, scores);
  const count = CurrentSortedSet.count();
  for (let left = wanted; left > 0; left--) {
    SortedSetWalk.start(randomBelow(count), false);
    SortedSetWalk.step();
    replyMember(SortedSetWalk.member, SortedSetWalk.length, SortedSetWalk.score, scores);
    // Memory is short, so the reply fails in any case.
    if (replyLost) return;
  }
}

/**
 * Replies up to `wanted` different members. Draws random ranks of those to reply or, when they are the majority, of
 * those to leave out.
 */
function replyDistinct(wanted: i64, scores: bool): void {
  const count = CurrentSortedSet.count();
  if (wanted >= <i64>count) {
    replyMembers(count, scores);
    SortedSetWalk.start(0, false);
    while (SortedSetWalk.step())
      replyMember(SortedSetWalk.member, SortedSetWalk.length, SortedSetWalk.score, scores);
    return;
  }
  const chosen = <u32>wanted;
  const leavesOut = chosen > count >> 1;
  const marks = Streams.output;
  const bytes = (<usize>count >> 3) + 1;
  marks.length = 0;
  if (!marks.canHold(bytes)) {
    replyOutOfMemory();
    return;
  }
  const base = marks.spaceFor(bytes);
  memory.fill(base, 0, bytes);
  replyMembers(chosen, scores);
  for (let left = leavesOut ? count - chosen : chosen; left > 0;) {
    const rank = randomBelow(count);
    const at = base + (rank >> 3);
    const bit = (<u32>1) << (rank & 7);
    if ((<u32>load<u8>(at) & bit) != 0) continue;
    store<u8>(at, <u8>(<u32>load<u8>(at) | bit));
    left--;
    if (leavesOut) continue;
    SortedSetWalk.start(rank, false);
    SortedSetWalk.step();
    replyMember(SortedSetWalk.member, SortedSetWalk.length, SortedSetWalk.score, scores);
  }
  if (!leavesOut) return;
  SortedSetWalk.start(0, false);
  for (let rank: u32 = 0; SortedSetWalk.step(); rank++) {
    const marked = (<u32>load<u8>(base + (rank >> 3)) >> (rank & 7)) & 1;
    if (marked == 0)
      replyMember(SortedSetWalk.member, SortedSetWalk.length, SortedSetWalk.score, scores);
  }
}

// ZSCAN.

const scoreText: usize = memory.data(32, 16);

/**
 * Replies a member and its score if the member matches. Returns the number of replies. `asStored`: formats
 * scores as a listpack stores them.
 */
function replyScanned(member: usize, length: u32, score: f64, asStored: bool): u32 {
  if (!ScanOptions.matches(member, length)) return 0;
  replyBulk(member, length);
  if (ScanOptions.namesOnly) return 1;
  if (asStored && isIntegerScore(score)) {
    replyBulkInt(<i64>score);
    return 2;
  }
  // For a large set, later versions of Redis also reply 17 digits.
  const written = asStored ? writeStoredScore(scoreText, score) : writeDouble17(scoreText, score);
  replyBulk(scoreText, <u32>written);
  return 2;
}

export function zScan(): void {
  if (!parseScanCursor(2)) return;
  const state = openKey(1, false);
  if (state == Opened.Wrong) return;
  if (state == Opened.Missing) {
    replyScanCursor(0);
    replyArray(0);
    return;
  }
  if (!parseScanOptions(3, false)) return;
  if (!CurrentSortedSet.isBig()) {
    replyScanCursor(0);
    const gap = openReplyGap();
    let count: u32 = 0;
    SortedSetWalk.start(0, false);
    while (SortedSetWalk.step())
      count += replyScanned(SortedSetWalk.member, SortedSetWalk.length, SortedSetWalk.score, true);
    closeReplyGap(gap, count);
    return;
  }
  scanBig(BigSortedSet.of(CurrentSortedSet.ptr).dict);
}

function scanBig(dict: usize): void {
  const collected = collectRecords(dict);
  const gap = openReplyGap();
  let count: u32 = 0;
  for (let i: u32 = 0; i < collected; i++) {
    const record = collectedRecord(i);
    count += replyScanned(
      MemberRecord.member(record),
      MemberRecord.length(record),
      MemberRecord.score(record),
      false,
    );
  }
  closeReplyGap(gap, count);
  releaseCollected();
}
