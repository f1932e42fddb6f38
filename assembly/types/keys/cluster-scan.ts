/** CLUSTERSCAN of Valkey 9.1: SCAN through all slots of a cluster. `cluster-cursor.ts` describes the cursor. */
import { SlotState } from "../../abi";
import { Arg, argc, showsCluster } from "../../base/frame";
import { SLOT_COUNT } from "../../keyspace/database";
import { slotState } from "../../keyspace/slot-states";
import { parsedInt64, parseInt64 } from "../../protocol/number";
import { patternSlot } from "../../protocol/pattern-slot";
import {
  beginError,
  cTextLength,
  endError,
  errorBytes,
  errorText,
  replyArray,
  replyError,
} from "../../protocol/reply";
import { ClusterCursor } from "./cluster-cursor";
import { KeyScan } from "./scan";
import { parseScanOptions, ScanOptions } from "./scan-options";

/** States of slots are compared in groups of this size, because most calls end after a few slots. */
const SLOTS_AT_ONCE: u32 = 128;

/** The value of SLOT; -1: none. */
let givenSlot: i32 = -1;

export function clusterScan(): void {
  if (!showsCluster()) return replyError("ERR This instance has cluster support disabled");
  if (!parseOptions()) return;
  const isStart = ClusterCursor.isStart();
  if (!isStart) {
    if (!ClusterCursor.parse()) return replyError("ERR Invalid cursor");
    if (givenSlot >= 0 && <u32>givenSlot != ClusterCursor.slot) {
      return replyError("ERR Cursor slot mismatch with SLOT argument");
    }
  }
  // The slots in which keys can match.
  const pattern = ScanOptions.pattern;
  const matched = pattern == 0 ? -1 : patternSlot(Arg.ptr(pattern), Arg.length(pattern));
  const first = <u32>max(0, max(givenSlot, matched));
  const end = min<u32>(
    givenSlot < 0 ? SLOT_COUNT : givenSlot + 1,
    matched < 0 ? SLOT_COUNT : matched + 1,
  );
  if (!isStart && ClusterCursor.slot >= first && ClusterCursor.slot < end) return walk(end);
  replyStartOf(isStart || ClusterCursor.slot < first ? first : end, end);
  replyArray(0);
}

function replyStartOf(slot: u32, end: u32): void {
  if (slot < end) ClusterCursor.reply(slot, 0, false);
  else ClusterCursor.replyEnd();
}

/** Walks from the cursor through the slots before `end` that this node serves in the same way as the cursor's. */
function walk(end: u32): void {
  const first = ClusterCursor.slot;
  const state = slotState(first);
  const isStable = state == SlotState.Owned || state == SlotState.OfPrimary;
  const last = isStable ? end : first + 1;
  KeyScan.begin(first, ClusterCursor.hash);
  while (KeyScan.slot < last && slotState(KeyScan.slot) == state) {
    const groupEnd = min(last, KeyScan.slot + SLOTS_AT_ONCE);
    let runEnd = KeyScan.slot + 1;
    while (runEnd < groupEnd && slotState(runEnd) == state) runEnd++;
    if (!KeyScan.collect(runEnd)) break;
  }
  const isSource = state == (SlotState.Owned | SlotState.Migrating);
  if (isSource && KeyScan.slot > first) ClusterCursor.reply(first, 0, true);
  else if (KeyScan.hash == 0 && KeyScan.slot > first) replyStartOf(KeyScan.slot, end);
  else ClusterCursor.reply(KeyScan.slot, KeyScan.hash, !isStable && ClusterCursor.isForTarget());
  KeyScan.reply();
}

/** Returns false after an error reply. */
function parseOptions(): bool {
  if (!parseScanOptions(2, true)) return false;
  givenSlot = -1;
  for (let i: u32 = 2; i < argc; i += 2) {
    if (Arg.is(i, "slot") && !parseSlot(i + 1)) return false;
  }
  const type = ScanOptions.type;
  if (type == 0 || isTypeName(type)) return true;
  beginError();
  errorText("ERR unknown type name '");
  errorBytes(Arg.ptr(type), cTextLength(Arg.ptr(type), Arg.length(type)));
  errorText("'");
  endError();
  return false;
}

function parseSlot(argument: u32): bool {
  const isSlot =
    parseInt64(Arg.ptr(argument), <i32>Arg.length(argument)) &&
    <u64>parsedInt64() < <u64>SLOT_COUNT;
  if (givenSlot >= 0) replyError("ERR SLOT option can only be specified once");
  else if (!isSlot) replyError("ERR Invalid or out of range slot");
  else {
    givenSlot = <i32>parsedInt64();
    return true;
  }
  return false;
}

function isTypeName(argument: u32): bool {
  if (Arg.is(argument, "string") || Arg.is(argument, "list") || Arg.is(argument, "set"))
    return true;
  return Arg.is(argument, "zset") || Arg.is(argument, "hash") || Arg.is(argument, "stream");
}
