/**
 * The cursors of SCAN. A cursor names a slot, and the hash at which the walk of that slot continues.
 *
 * Clients get the short form, because many programs keep the cursor in a signed 32-bit integer:
 *
 *   bits 0-13   the slot
 *   bit  14     always 0
 *   bits 15-30  0 at the start of the slot. Otherwise the highest 16 bits of the hash, plus a number of this process
 *
 * Hashes depend on the process, so after a failover or a restart a position within a slot means nothing. A call stops
 * only at hashes whose lower bits are 0, and each slot remembers how many bits it has needed. A cursor of another
 * process has had another number added, so it almost always has bits that this process has never used in that slot.
 *
 * `src/proxy/spread/scan-cursor.ts` gives the lowest 15 bits the same meaning, so a walk can continue there.
 *
 * The long form is `slot << 32 | hash`. Only nodes that scan all shards for a plain client build and read such cursors.
 */
import { ClientFlag } from "../../abi";
import { clientFlags, Settings } from "../../base/frame";
import { SLOT_COUNT } from "../../keyspace/database";
import { currentDatabase } from "../../keyspace/keyspace";
import { Setting } from "../../settings";
import { fingerprint } from "./cluster-cursor";

const SHORT_END: u64 = 1 << 31;
/** A cursor of this size lies beyond all slots, and ends the walk. */
const KNOWN_END: u64 = 1 << 53;
const UNUSED_BIT: u64 = 1 << 14;
/** The sum is taken modulo this number and then raised by 1, so that it is never 0. */
const POSITIONS: u32 = 0xffff;
const POSITION_BITS_MAX: u32 = 15;
/** A slot is divided into parts of at most about this many keys, which is less than a bucket. */
const PART_KEYS: u32 = 8;
/** A cluster node, which can fail over, prefers larger parts to using more than half of the bits. */
const CLUSTER_POSITION_BITS: u32 = 8;
const CLUSTER_PART_KEYS_MAX: u32 = 512;

/** For each slot, the most bits of a hash that a short cursor of this process has had. */
const usedBits: usize = memory.data(16384, 16);

/** The cursor of the current command. */
export class ScanCursor {
  static slot: u32 = 0;
  static hash: u32 = 0;

  /**
   * Sets `slot` and `hash`. A cursor that evidently comes from another process restarts the walk. That repeats keys
   * but skips none.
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
    const sum = cursor >> 15;
    if (sum != 0) {
      const hash = ((sum - 1 + POSITIONS - ownNumber()) % POSITIONS) << 16;
      if (hash == 0 || bitsOf(hash) > <u32>load<u8>(usedBits + slot)) return;
      ScanCursor.hash = hash;
    }
    ScanCursor.slot = slot;
  }

  /** Returns the highest hash up to `hash` that the next cursor can name in this slot. */
  static roundDown(slot: u32, hash: u32): u32 {
    if (isForwardedStep() || hash == 0) return hash;
    return hash & ~(u32.MAX_VALUE >> positionBits(currentDatabase().countsOf(slot).used));
  }

  /** Returns the next cursor. The hash must come from `roundDown`. */
  static encode(slot: u32, hash: u32): u64 {
    if (slot >= SLOT_COUNT) return 0;
    if (isForwardedStep()) return ((<u64>slot) << 32) | hash;
    if (hash == 0) return slot;
    store<u8>(usedBits + slot, max(bitsOf(hash), <u32>load<u8>(usedBits + slot)));
    const sum = 1 + (((hash >> 16) + ownNumber()) % POSITIONS);
    return <u64>((sum << 15) | slot);
  }
}

/** Returns whether a forwarding node reads the reply. The cursor of a script on the same link reaches the client. */
function isForwardedStep(): bool {
  return (clientFlags & (ClientFlag.Forwarded | ClientFlag.Executing)) == ClientFlag.Forwarded;
}

function ownNumber(): u32 {
  return fingerprint() % POSITIONS;
}

/** Returns the number of bits from the highest one down to the lowest that is set. */
function bitsOf(hash: u32): u32 {
  return 32 - ctz(hash);
}

/** Returns how many bits of the hash a cursor may have in a slot with this many keys. */
function positionBits(keyCount: u32): u32 {
  let bits = bitsToDivide(keyCount, PART_KEYS);
  if (bits > CLUSTER_POSITION_BITS && Settings.isOn(Setting.ClusterEnabled))
    bits = max(CLUSTER_POSITION_BITS, bitsToDivide(keyCount, CLUSTER_PART_KEYS_MAX));
  return min(bits, POSITION_BITS_MAX);
}

function bitsToDivide(keyCount: u32, partKeys: u32): u32 {
  return 32 - clz(keyCount / partKeys);
}
