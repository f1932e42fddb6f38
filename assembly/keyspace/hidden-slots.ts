/**
 * Hides slots whose keys are only copies of another node's keys, usually because that node is still sending them
 * (`CLUSTER MIGRATESLOTS`). KEYS, SCAN, RANDOMKEY, DBSIZE and keyspace notifications omit these keys. They do not
 * expire here, because the source node may have extended their TTL. Nor are they evicted, because the source's next
 * write would recreate the key with only part of its value.
 */
import { keySlot } from "../protocol/crc16";
import { Database, SLOT_COUNT } from "./database";
import { nextOccupied } from "./walk";

const bits: usize = memory.data(2048, 16);
let any: bool = false;

export class HiddenSlots {
  @inline static has(slot: u32): bool {
    return any && (load<u8>(bits + (slot >> 3)) & (1 << (slot & 7))) != 0;
  }

  static hasKey(key: usize, length: u32): bool {
    return any && HiddenSlots.has(keySlot(key, <i32>length));
  }

  /** Returns the first slot from `slot` on whose keys clients can see, or `SLOT_COUNT`. */
  static next(database: Database, slot: u32): u32 {
    let at = nextOccupied(database, slot);
    while (at < SLOT_COUNT && HiddenSlots.has(at)) at = nextOccupied(database, at + 1);
    return at;
  }

  /** Returns how many keys of the database clients can see; with `volatile`, only those with an expiry time. */
  static visibleKeys(database: Database, volatile: bool = false): u32 {
    let keys = volatile ? database.expires : database.keys;
    if (!any) return keys;
    for (
      let slot = database.nextAllocated(0);
      slot < SLOT_COUNT;
      slot = database.nextAllocated(slot + 1)
    ) {
      if (!HiddenSlots.has(slot)) continue;
      keys -= volatile ? database.factsOf(slot).expires : database.countsOf(slot).used;
    }
    return keys;
  }
}

/** Hides or reveals the slots that are set in the bitmap at address `slots`. */
export function hideSlots(slots: usize, hides: i32): void {
  let all: u32 = 0;
  for (let at: usize = 0; at < 2048; at++) {
    const own = load<u8>(slots + at);
    const before = load<u8>(bits + at);
    const after = hides != 0 ? before | own : before & ~own;
    store<u8>(bits + at, after);
    all |= after;
  }
  any = all != 0;
}
