/**
 * Defragments memory by moving small slot tables out of mostly empty slabs. The 16 384 tables of a database grow or
 * shrink at about the same time, so they leave a size class together. The few that remain would pin nearly all slabs of
 * that class, wasting 3 MB at a million keys. A table is easy to move, because between engine calls only its
 * `SlotTable` points to it.
 */
import { compact } from "../base/memory";
import { countDatabases, databaseAt, databaseExists, SLOT_COUNT } from "./database";
import { freedBuckets } from "./slot-table";

/** A pass over all tables begins when resizes have freed this many buckets: 256 KiB. */
const FREED_PER_PASS: u32 = 4096;
/** Number of steps that take about as long as rehashing one bucket. A step examines a table or copies a bucket. */
const STEPS_PER_BUCKET: u32 = 16;

let freedBefore: u32 = 0;
let isPassing: bool = false;
/** Where the pass continues. */
let nextDatabase: u32 = 0;
let nextSlot: u32 = 0;

/** Works about as long as it takes to rehash `budget` buckets. Returns true while a pass is unfinished. */
export function packTables(budget: u32): bool {
  if (!isPassing) {
    if (freedBuckets - freedBefore < FREED_PER_PASS) return false;
    freedBefore = freedBuckets;
    isPassing = true;
    nextDatabase = 0;
    nextSlot = 0;
  }
  for (let steps: u32 = 0; steps / STEPS_PER_BUCKET < budget; steps++) {
    while (!databaseExists(nextDatabase)) {
      nextSlot = 0;
      if (++nextDatabase < countDatabases()) continue;
      isPassing = false;
      return false;
    }
    const database = databaseAt(nextDatabase);
    const table = database.table(nextSlot);
    if (table.hasOneRow) {
      const buckets = compact(table.buckets);
      if (buckets != table.buckets) steps += table.bucketCount;
      table.buckets = buckets;
    }
    nextSlot = database.nextAllocated(nextSlot + 1) % SLOT_COUNT;
    if (nextSlot == 0) nextDatabase++;
  }
  return true;
}
