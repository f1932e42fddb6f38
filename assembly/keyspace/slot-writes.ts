/**
 * For each slot, the offset of the replication stream after its last write. A durable primary keeps them, so that a
 * reply waits only for the writes to its own slots (`execution/reply-slots.ts`).
 *
 * They are taken from the journal, because it has every write that can be unconfirmed, whatever has caused it: a
 * command, a script, expiry or eviction. A write whose keys are not known counts for all slots. The table has a fixed
 * size of 128 KB, and its pages are not touched without the durable mode.
 */
import { Streams } from "../base/frame";
import { Command, CommandFlag } from "../command-ids";
import { CommandRow, findCommand, findSubcommand } from "../command-table";
import { keySlot } from "../protocol/crc16";
import { completeLength, markedLength, setMarkedLength } from "./journal";
import { JournalReader } from "./journal-reader";

const TABLE_BYTES: i32 = 16384 * 8;
const offsets: usize = memory.data(TABLE_BYTES, 16);
let hasOffsets: bool = false;

export class SlotWrites {
  /** The offset after the last write that counts for all slots. */
  static ofAll: f64 = 0;

  @inline static of(slot: u32): f64 {
    return load<f64>(offsets + (slot << 3));
  }
}

/**
 * Records the writes that the journal has got since the last call. `journalOffset` is the offset at which its first
 * byte will be. Returns false if an open transaction or script has written more, which cannot be recorded yet.
 *
 * All these writes get the offset after the last of them. It is never inside a transaction, and they share a sync.
 */
export function markWrites(journalOffset: f64): bool {
  const journal = Streams.journal;
  const length = completeLength();
  if (markedLength < length) {
    const offset = journalOffset + <f64>length;
    JournalReader.at = journal.base + markedLength;
    while (JournalReader.at < journal.base + length) markCommand(offset);
    setMarkedLength(length);
    hasOffsets = true;
  }
  return length == journal.length;
}

/** Forgets all offsets, because they cannot be compared with those of another stream. */
export function forgetWrites(): void {
  if (hasOffsets) memory.fill(offsets, 0, TABLE_BYTES);
  hasOffsets = false;
  SlotWrites.ofAll = 0;
}

function markCommand(offset: f64): void {
  const count = <i32>JournalReader.beginCommand();
  // DEBUG REPLICATE can journal a command without a name.
  if (count == 0) return;
  let found = findCommand(JournalReader.argument, JournalReader.argumentLength);
  let index: i32 = 1;
  if (found != 0 && changetype<CommandRow>(found).firstChild != 0 && count > 1) {
    JournalReader.readArgument();
    index++;
    const parent = changetype<CommandRow>(found);
    found = findSubcommand(parent, JournalReader.argument, JournalReader.argumentLength);
  }
  const row = changetype<CommandRow>(found);
  if (found == 0 || row.firstKey <= 0 || (row.flags & CommandFlag.MovableKeys) != 0) {
    if (found == 0 || !changesNothing(row)) SlotWrites.ofAll = offset;
    JournalReader.skip(count - index);
    return;
  }
  const lastKey = row.lastKey < 0 ? count + row.lastKey : row.lastKey;
  for (let nextKey = row.firstKey; index < count; index++) {
    JournalReader.readArgument();
    if (index != nextKey || index > lastKey) continue;
    const slot = keySlot(JournalReader.argument, <i32>JournalReader.argumentLength);
    store<f64>(offsets + (slot << 3), offset);
    nextKey += row.step;
  }
}

function changesNothing(row: CommandRow): bool {
  switch (row.id) {
    case Command.Select:
    case Command.Multi:
    case Command.Exec:
    case Command.Publish:
    case Command.ReplConf:
      return true;
    default:
      return false;
  }
}
