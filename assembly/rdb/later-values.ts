/**
 * Identifies values for which Redis 7.0 has no RDB type: hashes with expiring fields, and streams with the state that
 * Redis 8.6 and 8.8 added. Only these values are written differently for Redis and for Valkey (`RdbWriter.family`).
 */
import { Family, Stat, ValueType } from "../abi";
import { Stats } from "../base/stats";
import {
  countDatabases,
  Database,
  databaseAt,
  databaseExists,
  SLOT_COUNT,
} from "../keyspace/database";
import { Entry } from "../keyspace/entry";
import { nextOccupied, SlotWalk } from "../keyspace/walk";
import { VALKEY_TYPES_FIRST } from "./format";
import { rdbType } from "./write-entry";
import { RdbWriter } from "./writer";

export function isLaterValue(e: usize): bool {
  if (Entry.type(e) != ValueType.Stream && !Entry.hasExpiringFields(e)) return false;
  const family = RdbWriter.family;
  RdbWriter.family = Family.Redis;
  const type = rdbType(e);
  RdbWriter.family = family;
  return type >= VALKEY_TYPES_FIRST;
}

/** Notes that a value of this type is written, if other servers need a module for it. */
export function noteModuleType(type: u32): void {
  if (type != <u32>ValueType.Json && type <= <u32>ValueType.Stream) return;
  Stats.set(Stat.ModuleTypesWritten, <u32>Stats.get(Stat.ModuleTypesWritten) | (1 << type));
}

/** How many of these values the last snapshot has written. The host tells their readers apart, and logs. */
export class LaterValues {
  static hashes: u32 = 0;
  static streams: u32 = 0;

  static forget(): void {
    LaterValues.hashes = 0;
    LaterValues.streams = 0;
  }

  static count(e: usize): void {
    noteModuleType(Entry.type(e));
    if (!isLaterValue(e)) return;
    if (Entry.type(e) == ValueType.Stream) LaterValues.streams++;
    else LaterValues.hashes++;
  }
}

export function snapshotLaterValues(type: ValueType): u32 {
  return type == ValueType.Stream ? LaterValues.streams : LaterValues.hashes;
}

/** Returns whether a field of any hash has an expiry time. */
export function holdsExpiringFields(): bool {
  for (let index: u32 = 0; index < countDatabases(); index++) {
    if (databaseExists(index) && hasExpiringFields(databaseAt(index))) return true;
  }
  return false;
}

/**
 * The noted expiry times remain after HPERSIST or DEL. They are removed here, so that no slot is searched in vain
 * twice.
 */
function hasExpiringFields(database: Database): bool {
  if (database.fieldExpiry == 0) return false;
  let slot = nextOccupied(database, 0);
  for (; slot < SLOT_COUNT; slot = nextOccupied(database, slot + 1)) {
    const facts = database.factsOf(slot);
    if (facts.fieldExpiry == 0) continue;
    SlotWalk.start(database.table(slot));
    for (let e = SlotWalk.next(); e != 0; e = SlotWalk.next()) {
      if (Entry.hasExpiringFields(e) && isLaterValue(e)) return true;
    }
    facts.fieldExpiry = 0;
  }
  database.fieldExpiry = 0;
  return false;
}
