/**
 * Finds out, in the durable mode, which writes the replies to the current client could reveal. The host holds the
 * replies until those writes are confirmed (`src/node/durable/held-replies.ts`).
 *
 * A reply is *covered* if it depends only on the keys that its command names, and their slots are recorded here. All
 * other replies wait for all writes. That is the default: a reply that comes from anywhere else, such as most checks,
 * the host, a script or a transaction, leaves a gap in the covered part of the reply region.
 */
import { ClientFlag } from "../abi";
import {
  Arg,
  client,
  clientFlags,
  coveredReplyLength,
  replyAt,
  replyBase,
  replyLost,
  replyMark,
  setCoveredReplyLength,
  slot,
} from "../base/frame";
import { Command, CommandFlag, CommandGroup } from "../command-ids";
import { CommandRow } from "../command-table";
import { hasUnitWritten } from "../keyspace/journal";
import { markWrites, SlotWrites } from "../keyspace/slot-writes";
import { keySlot } from "../protocol/crc16";
import { Keys } from "./command-keys";
import { NO_REPLY_FLAGS } from "./completion";

/** Replies to more keys than this, in one batch, wait for all writes. */
const KEYS_MAX: u32 = 1024;
const slots: usize = memory.data(KEYS_MAX * 2, 16);
let slotCount: u32 = 0;
/** The client whose replies are covered. */
let owner: usize = 0;

/** Called when a command outside of a transaction or script has written its reply. */
export function coverReply(row: CommandRow): void {
  if (!mayCover() || !dependsOnlyOnKeys(row)) return;
  Keys.of(row);
  if (Keys.first <= 0 || Keys.last < Keys.first || Keys.extra != 0) return;
  if (coveredReplyLength == 0) slotCount = 0;
  for (let index = Keys.first; index <= Keys.last; index += Keys.step) {
    if (slotCount == KEYS_MAX) return;
    const isKnown = index == row.firstKey;
    const found = isKnown ? slot : keySlot(Arg.ptr(index), <i32>Arg.length(index));
    store<u16>(slots + (slotCount << 1), <u16>found);
    slotCount++;
  }
  owner = client;
  setCoveredReplyLength(replyAt - replyBase);
}

/** Called when a write has been refused for the state of the node, such as a full disk. That reveals no data. */
export function coverRefusal(): void {
  if (!mayCover()) return;
  if (coveredReplyLength == 0) slotCount = 0;
  owner = client;
  setCoveredReplyLength(replyAt - replyBase);
}

/** Called before a client's first command that uses data. The replies before it, as to AUTH, reveal none. */
export function coverGreeting(): void {
  slotCount = 0;
  owner = client;
  setCoveredReplyLength(replyAt - replyBase);
}

function mayCover(): bool {
  if (replyMark - replyBase != coveredReplyLength || replyLost) return false;
  return (clientFlags & (NO_REPLY_FLAGS | ClientFlag.SkippedReplies)) == 0;
}

function dependsOnlyOnKeys(row: CommandRow): bool {
  if ((row.flags & CommandFlag.UsesData) == 0) return false;
  // A command that has written waits for its own write, which follows all others.
  if ((row.flags & CommandFlag.Write) != 0 && hasUnitWritten()) return false;
  // A compaction rule changes its destination without naming it in the journal.
  if (row.group == CommandGroup.TimeSeries) return false;
  switch (row.id) {
    // These can show such a change of a series, too.
    case Command.Dump:
    case Command.Memory:
    case Command.Object:
    // These look at keys that they do not name.
    case Command.Sort:
    case Command.Sort_Ro:
    case Command.ClusterScan:
    case Command.Restore:
    case Command.RestoreAsking:
      return false;
    default:
      return true;
  }
}

/**
 * Returns the offset of the replication stream after the last write that the reply region could reveal, or -1 if that
 * is not known. `journalOffset` is the offset at which the journal's first byte will be.
 */
export function revealedOffset(ptr: usize, journalOffset: f64): f64 {
  const length = replyAt - replyBase;
  if (length == 0 || length != coveredReplyLength || ptr != owner) return -1;
  if (!markWrites(journalOffset)) return -1;
  let offset = SlotWrites.ofAll;
  for (let index: u32 = 0; index < slotCount; index++) {
    offset = max(offset, SlotWrites.of(load<u16>(slots + (index << 1))));
  }
  return offset;
}
