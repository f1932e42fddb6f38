/**
 * The cursors of SCAN. A cursor names a slot, and the hash at which the walk of that slot continues.
 *
 * Clients get the short form, because many programs keep the cursor in a signed 32-bit integer:
 *
 *   bits 0-13   the slot
 *   bit  14     always 0
 *   bits 15-22  the highest byte of the hash
 *   bits 23-30  the second byte of the hash, used only in a crowded slot
 *
 * `src/proxy/spread/scan-cursor.ts` gives the lowest 15 bits the same meaning, so a walk can continue there.
 *
 * The long form is `slot << 32 | hash`. Only nodes that scan all shards for a plain client build and read such cursors.
 */
import { ClientFlag } from "../../abi";
import { clientFlags } from "../../base/frame";
import { SLOT_COUNT } from "../../keyspace/database";
import { currentDatabase } from "../../keyspace/keyspace";

const SHORT_END: u64 = 1 << 31;
/** A cursor of this size lies beyond all slots, and ends the walk. */
const KNOWN_END: u64 = 1 << 53;
const UNUSED_BIT: u64 = 1 << 14;
/** Up to this number of keys, one byte of the hash divides a slot into parts of about one bucket. */
const UNCROWDED_KEYS_MAX: u32 = 2048;

/** One bit for each slot in which this process has replied a short cursor with two bytes of a hash. */
const twoByteSlots: usize = memory.data(2048, 16);

/** The cursor of the current command. */
export class ScanCursor {
  static slot: u32 = 0;
  static hash: u32 = 0;

  /**
   * Sets `slot` and `hash`. Hashes depend on the process, so a cursor that evidently comes from another one restarts
   * the walk. That repeats keys but skips none.
   */
  static decode(cursor: u64): void {
    ScanCursor.slot = 0;
    ScanCursor.hash = 0;
    if (isForwardedStep() || cursor >= KNOWN_END) ScanCursor.decodeLong(cursor);
    else if (cursor < SHORT_END && (cursor & UNUSED_BIT) == 0) ScanCursor.decodeShort(<u32>cursor);
  }

  private static decodeLong(cursor: u64): void {
    ScanCursor.slot = <u32>min<u64>(cursor >> 32, SLOT_COUNT);
    if (ScanCursor.slot < SLOT_COUNT) ScanCursor.hash = <u32>cursor;
  }

  private static decodeShort(cursor: u32): void {
    const slot = cursor % SLOT_COUNT;
    if (cursor >> 23 != 0 && !hasTwoBytes(slot)) return;
    ScanCursor.slot = slot;
    ScanCursor.hash = bswap<u32>(cursor >> 15);
  }

  /** Returns the highest hash up to `hash` that the next cursor can name in this slot. */
  static roundDown(slot: u32, hash: u32): u32 {
    if (isForwardedStep() || hash == 0) return hash;
    const isCrowded = currentDatabase().factsOf(slot).used > UNCROWDED_KEYS_MAX;
    return hash & (isCrowded ? 0xffff0000 : 0xff000000);
  }

  /** Returns the next cursor. The hash must come from `roundDown`. */
  static encode(slot: u32, hash: u32): u64 {
    if (slot >= SLOT_COUNT) return 0;
    if (isForwardedStep()) return ((<u64>slot) << 32) | hash;
    if (hash << 8 != 0) noteTwoBytes(slot);
    return <u64>((bswap<u32>(hash) << 15) | slot);
  }
}

/** Returns whether a forwarding node reads the reply. The cursor of a script on the same link reaches the client. */
function isForwardedStep(): bool {
  return (clientFlags & (ClientFlag.Forwarded | ClientFlag.Executing)) == ClientFlag.Forwarded;
}

function hasTwoBytes(slot: u32): bool {
  return (load<u32>(twoByteSlots + ((slot >> 5) << 2)) & (1 << (slot & 31))) != 0;
}

function noteTwoBytes(slot: u32): void {
  const word = twoByteSlots + ((slot >> 5) << 2);
  store<u32>(word, load<u32>(word) | (1 << (slot & 31)));
}
