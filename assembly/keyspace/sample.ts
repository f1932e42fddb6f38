/** Selects random keys for eviction. Speed matters more here than an even distribution. */

import { Bucket } from "../base/bucket";
import { nextRandom, randomBelow } from "../base/random";
import { Database, SLOT_COUNT } from "./database";
import { HiddenSlots } from "./hidden-slots";
import { randomSlot } from "./walk";

/** Maximum number of keys per call. */
export const SAMPLE_MAX: u32 = 64;
/** Number of buckets that are searched for keys with an expiry time before the next slot is tried. */
const BUCKETS_MAX: u32 = 512;
const SLOTS_MAX: u32 = 64;

const cells: usize = memory.data(64 * 4, 16);
const slots: usize = memory.data(64 * 4, 16);

/** The keys that the last `sampleKeys` has collected. */
export class Sample {
  @inline static entry(index: u32): usize {
    return load<usize>(cells + ((<usize>index) << 2));
  }
  @inline static slot(index: u32): u32 {
    return load<u32>(slots + ((<usize>index) << 2));
  }
}

/**
 * Collects up to `wanted` (at most `SAMPLE_MAX`) different keys, beginning at a random position. With `volatile`, only
 * keys with an expiry time. Returns their number.
 */
export function sampleKeys(database: Database, wanted: u32, volatile: bool): u32 {
  if ((volatile ? database.expires : database.keys) == 0) return 0;
  let found: u32 = 0;
  const start = randomSlot(database);
  let slot = start;
  let wrapped = false;
  // Slots hold few keys each, so the search continues in the slots that follow.
  for (let tries: u32 = 0; found < wanted && (tries < SLOTS_MAX || found == 0); tries++) {
    slot = volatile ? nextExpiring(database, slot) : HiddenSlots.next(database, slot);
    if (slot == SLOT_COUNT) {
      if (wrapped) break;
      wrapped = true;
      slot = 0;
      continue;
    }
    if (wrapped && slot >= start) break;
    found = collect(database, slot, wanted, found, volatile);
    slot++;
  }
  return found;
}

function nextExpiring(database: Database, from: u32): u32 {
  let slot = database.nextExpiring(from);
  while (slot < SLOT_COUNT && HiddenSlots.has(slot)) slot = database.nextExpiring(slot + 1);
  return slot;
}

/** Adds keys of the slot, beginning at a random position in a random bucket. */
function collect(database: Database, slot: u32, wanted: u32, known: u32, volatile: bool): u32 {
  const table = database.table(slot);
  const count = table.walkCount;
  let found = known;
  let index = randomBelow(count);
  const most = min<u32>(count, BUCKETS_MAX);
  for (let examined: u32 = 0; examined < most && found < wanted; examined++) {
    const bucket = table.bucketAt(index);
    let bits = Bucket.taken(bucket);
    if (volatile) bits &= <u32>load<u16>(bucket, 12);
    const turn = nextRandom() & 7;
    // The positions before the random one come last, so that the first keys of a bucket are not preferred.
    let late = bits & ((1 << turn) - 1);
    let early = bits ^ late;
    while (found < wanted && (early | late) != 0) {
      if (early == 0) {
        early = late;
        late = 0;
      }
      const at = <usize>ctz(early);
      early &= early - 1;
      store<usize>(cells + ((<usize>found) << 2), load<usize>(bucket + 16 + (at << 2)));
      store<u32>(slots + ((<usize>found) << 2), slot);
      found++;
    }
    if (++index == count) index = 0;
  }
  return found;
}
