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
 * The long form is `slot << 32 | hash`. Nodes that scan all shards for a plain client build and read such cursors,
 * whatever their release. Releases up to 0.3.0 also gave them to clients.
 */
import { ClientFlag } from "../../abi";
import { clientFlags, showsCluster } from "../../base/frame";
import { SLOT_COUNT } from "../../keyspace/database";
import { currentDatabase } from "../../keyspace/keyspace";

const SHORT_END: u64 = 1 << 31;
/** No release has replied a cursor of this size. It ends the walk. */
const KNOWN_END: u64 = 1 << 53;
const UNUSED_BIT: u64 = 1 << 14;
/** Up to this number of keys, one byte of the hash divides a slot into parts of about one bucket. */
const UNCROWDED_KEYS_MAX: u32 = 2048;

/** One bit for each slot in which this process has replied a short cursor with two bytes of a hash. */
const twoByteSlots: usize = memory.data(2048, 16);
/** One bit for each slot in which this process has replied a long cursor to a client that is not a forwarding link. */
const longSlots: usize = memory.data(2048, 16);

/** The cursor of the current command. */
export class ScanCursor {
  static slot: u32 = 0;
  static hash: u32 = 0;
  private static isLong: bool = false;

  /**
   * Sets `slot` and `hash`. Hashes depend on the process, so a cursor that evidently comes from another one restarts
   * its slot, or the whole walk if the slot is uncertain too. That repeats keys but skips none.
   */
  static decode(cursor: u64): void {
    ScanCursor.slot = 0;
    ScanCursor.hash = 0;
    // The forwarding links of 0.1.0 look like any other cluster client, except for their long cursors.
    ScanCursor.isLong = isForwardedStep() || cursor >= (showsCluster() ? SHORT_END : KNOWN_END);
    if (ScanCursor.isLong) ScanCursor.decodeLong(cursor);
    else if (cursor < SHORT_END && (cursor & UNUSED_BIT) == 0) ScanCursor.decodeShort(<u32>cursor);
  }

  private static decodeLong(cursor: u64): void {
    const slot = <u32>min<u64>(cursor >> 32, SLOT_COUNT);
    ScanCursor.slot = slot;
    if (slot < SLOT_COUNT && (isForwardedStep() || isMarked(longSlots, slot)))
      ScanCursor.hash = <u32>cursor;
  }

  private static decodeShort(cursor: u32): void {
    const slot = cursor % SLOT_COUNT;
    // This check also catches long cursors within slot 0, which are small enough to look like short ones.
    if (cursor >> 23 != 0 && !isMarked(twoByteSlots, slot)) return;
    ScanCursor.slot = slot;
    ScanCursor.hash = bswap<u32>(cursor >> 15);
  }

  /** Returns the highest hash up to `hash` that the next cursor can name in this slot. */
  static roundDown(slot: u32, hash: u32): u32 {
    if (ScanCursor.isLong || hash == 0) return hash;
    const isCrowded = currentDatabase().factsOf(slot).used > UNCROWDED_KEYS_MAX;
    return hash & (isCrowded ? 0xffff0000 : 0xff000000);
  }

  /** Returns the next cursor. The hash must come from `roundDown`. */
  static encode(slot: u32, hash: u32): u64 {
    if (slot >= SLOT_COUNT) return 0;
    if (ScanCursor.isLong) {
      if (!isForwardedStep()) mark(longSlots, slot);
      return ((<u64>slot) << 32) | hash;
    }
    if (hash << 8 != 0) mark(twoByteSlots, slot);
    return <u64>((bswap<u32>(hash) << 15) | slot);
  }
}

/** Returns whether a forwarding node reads the reply. The cursor of a script on the same link reaches the client. */
function isForwardedStep(): bool {
  return (clientFlags & (ClientFlag.Forwarded | ClientFlag.Executing)) == ClientFlag.Forwarded;
}

function isMarked(bits: usize, slot: u32): bool {
  return (load<u32>(bits + ((slot >> 5) << 2)) & (1 << (slot & 31))) != 0;
}

function mark(bits: usize, slot: u32): void {
  const word = bits + ((slot >> 5) << 2);
  store<u32>(word, load<u32>(word) | (1 << (slot & 31)));
}
