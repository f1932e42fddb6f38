/**
 * One pass of defragmentation: a walk through all tables, keys and values, in steps, which moves their allocations out
 * of the slabs that `chooseSlabs` has chosen. `pace.ts` decides when the steps run, which is always between commands.
 */
import { Bucket } from "../base/bucket";
import { Relocation, relocate, relocateAt } from "../base/sparse-slabs";
import {
  countDatabases,
  Database,
  databaseAt,
  databaseExists,
  nextExisting,
  SLOT_COUNT,
} from "../keyspace/database";
import { Entry } from "../keyspace/entry";
import { MovingKeys } from "../keyspace/moving-keys";
import { SlotTable } from "../keyspace/slot-table";
import { prefetchEntries } from "../keyspace/walk";
import { SnapshotRecords } from "../snapshot/records";
import { LateBuckets } from "../types/series/late-buckets";
import { ValueCursor } from "./cursor";
import { defragValue } from "./values";

let databaseIndex: u32 = 0;
let slot: u32 = 0;
let bucketIndex: u32 = 0;
let placeIndex: u32 = 0;
/** The entry to which the `ValueCursor` belongs. It may have been freed, so it is only compared. */
let unfinished: usize = 0;

export function beginPass(): void {
  databaseIndex = 0;
  slot = 0;
  bucketIndex = 0;
  placeIndex = 0;
  unfinished = 0;
}

/** Does about `work` units of work. Returns true when the pass is complete. */
export function continuePass(work: u32): bool {
  // Postponed sums point to series.
  LateBuckets.settle();
  Relocation.workLeft = work;
  for (; databaseIndex < countDatabases(); databaseIndex = nextExisting(databaseIndex + 1)) {
    if (databaseExists(databaseIndex) && !defragDatabase(databaseAt(databaseIndex))) return false;
    slot = 0;
  }
  return true;
}

function defragDatabase(database: Database): bool {
  for (; slot < SLOT_COUNT; slot = database.nextAllocated(slot + 1)) {
    database.relocateSlot(slot);
    const table = database.table(slot);
    if (table.hasOneRow) table.buckets = relocate(table.buckets);
    while (bucketIndex < table.walkCount) {
      if (!defragBucket(database, table)) return false;
      bucketIndex++;
      placeIndex = 0;
      if (ValueCursor.mustPause) return false;
    }
    bucketIndex = 0;
  }
  return true;
}

function defragBucket(database: Database, table: SlotTable): bool {
  const bucket = table.bucketAt(bucketIndex);
  let taken = Bucket.taken(bucket) & (u32.MAX_VALUE << placeIndex);
  prefetchEntries(bucket, taken);
  for (; taken != 0; taken &= taken - 1) {
    placeIndex = ctz(taken);
    const place = table.isSingle
      ? changetype<usize>(table) + offsetof<SlotTable>("buckets")
      : bucket + 16 + ((<usize>placeIndex) << 2);
    if (isBeingWritten(database, load<usize>(place))) continue;
    if (load<usize>(place) != unfinished) ValueCursor.reset();
    unfinished = relocateAt(place);
    if (!defragValue(unfinished)) return false;
    unfinished = 0;
  }
  return true;
}

/** A snapshot and MIGRATE keep addresses inside the value that they write in steps. */
function isBeingWritten(database: Database, e: usize): bool {
  if (SnapshotRecords.pointsTo(e)) return true;
  return (
    MovingKeys.any && MovingKeys.find(database, slot, Entry.keyPtr(e), Entry.keyLength(e)) != 0
  );
}
