/**
 * What MIGRATE needs from the engine: it marks a key as moving, gets its DUMP payload, and deletes it when the other
 * node has it. The payload of a large value is written in steps, and the value does not change meanwhile
 * (`moving-keys.ts`).
 */
import { Family, MoveStatus, Notify, Stat, ValueType } from "../abi";
import { isReplica, publishFrame, Streams, setNow } from "../base/frame";
import { canAllocate } from "../base/memory";
import { Stats } from "../base/stats";
import { Database, databaseAt, databaseExists, find } from "../keyspace/database";
import { Entry } from "../keyspace/entry";
import { isHeld } from "../keyspace/expiry-hold";
import { Journal } from "../keyspace/journal";
import { deleteExpired, deleteFound, isExpired, slotOf } from "../keyspace/keyspace";
import { MovingKey, MovingKeys } from "../keyspace/moving-keys";
import { notify } from "../keyspace/notify";
import { isBig } from "../keyspace/snapshot-progress";
import { Name } from "../structures/series/names";
import { Rule } from "../structures/series/rule";
import { Series } from "../structures/series/series";
import { crc64 } from "./crc64";
import { isLaterValue } from "./later-values";
import { beginPayloadPart, endPayload, writePayload } from "./payload";
import { SAVE_CURSOR_BYTES, SaveCursor, StepLimits } from "./save-cursor";
import { writeSome, writeType } from "./write-entry";
import { RdbWriter } from "./writer";

if (SAVE_CURSOR_BYTES > 64) ERROR("a MovingKey must hold a SaveCursor");

/** Returns the address of a record for the other functions, 0 if the key does not exist, or 1 if memory is short. */
export function moveBegin(index: u32, key: usize, length: u32, removes: i32, nowMs: f64): usize {
  setNow(<i64>nowMs);
  if (!databaseExists(index)) return 0;
  const slot = slotOf(key, length);
  const e = find(databaseAt(index), slot, key, length);
  if (e == 0) return 0;
  if (isExpired(e)) {
    // Active expiry leaves a held key alone, so a tool that empties the slot would be given its name again and again.
    if (removes == 0 || isReplica || !isHeld(Entry.expireAt(e))) return 0;
    if (!Journal.reserve(length)) return 1;
    deleteExpired(databaseAt(index), slot, e);
    publishFrame();
    return 0;
  }
  if (!canAllocate(MovingKeys.bytes(length))) return 1;
  return MovingKeys.add(index, slot, key, length);
}

function entryOf(moving: MovingKey): usize {
  const e = find(databaseAt(moving.database), moving.slot, moving.key, moving.keyLength);
  return e == 0 || isExpired(e) ? 0 : e;
}

/** Returns when the key expires, in milliseconds since 1970; -1: never. */
export function moveExpiry(ptr: usize): f64 {
  const e = entryOf(MovingKey.at(ptr));
  return e != 0 && Entry.expires(e) ? <f64>Entry.expireAt(e) : -1;
}

/**
 * Writes the source and the destination of each rule that a time series names to the output region. Returns 1 for a
 * series, 0 for any other value, and -1 if memory is short.
 */
export function moveRuleKeys(ptr: usize): i32 {
  const e = entryOf(MovingKey.at(ptr));
  if (e == 0 || Entry.type(e) != ValueType.Series) return 0;
  const series = Series.at(Entry.pointer(e));
  beginPayloadPart(Family.Redis);
  if (series.source != 0) writeRuleKeys(Name.at(series.source), series.key);
  for (let at = series.rules; at != 0; at = Rule.at(at).next)
    writeRuleKeys(series.key, Rule.at(at).target);
  publishFrame();
  return RdbWriter.failed ? -1 : 1;
}

function writeRuleKeys(source: Name, destination: Name): void {
  RdbWriter.bytes(source.ptr, source.size);
  RdbWriter.bytes(destination.ptr, destination.size);
}

/** Returns whether Valkey has another format for the value than Redis. */
export function moveHasValkeyForm(ptr: usize): bool {
  const e = entryOf(MovingKey.at(ptr));
  return e != 0 && isLaterValue(e);
}

/** Writes the payload, or about the next `budget` bytes of a large one, to the output region. */
export function moveNext(ptr: usize, budget: u32, nowMs: f64, forValkey: i32): MoveStatus {
  setNow(<i64>nowMs);
  const moving = MovingKey.at(ptr);
  const e = entryOf(moving);
  if (e == 0) return MoveStatus.Gone;
  if (moving.changed != 0) {
    moving.changed = 0;
    moving.begun = 0;
    return MoveStatus.Changed;
  }
  let done = true;
  const family = forValkey != 0 ? Family.Valkey : Family.Redis;
  if (moving.begun == 0 && !isBig(e)) writePayload(e, family);
  else done = writePart(moving, e, budget, family);
  publishFrame();
  if (RdbWriter.failed) {
    Streams.output.clear();
    return MoveStatus.OutOfMemory;
  }
  return done ? MoveStatus.Done : MoveStatus.More;
}

function writePart(moving: MovingKey, e: usize, budget: u32, family: Family): bool {
  const cursor = SaveCursor.at(moving.cursor);
  beginPayloadPart(family);
  if (moving.begun == 0) {
    moving.begun = 1;
    moving.checksum = 0;
    writeType(e);
    cursor.begin(Entry.type(e), Entry.encoding(e), Entry.pointer(e));
  }
  StepLimits.set(max<u32>(budget >> 3, 1), budget);
  const done = writeSome(cursor);
  if (done) {
    endPayload(e, moving.checksum);
    // If it must be sent again, it begins again.
    moving.begun = 0;
  } else {
    const output = Streams.output;
    moving.checksum = crc64(moving.checksum, output.base, <i32>output.length);
  }
  return done;
}

/**
 * Ends the move. If `removes` is 1, the key is deleted, with a DEL in the journal. Returns 0 when the value has changed
 * since it was written, or memory is short: then nothing has ended, and the value must be sent again.
 */
export function moveEnd(ptr: usize, removes: i32, nowMs: f64): i32 {
  setNow(<i64>nowMs);
  const moving = MovingKey.at(ptr);
  const database = databaseAt(moving.database);
  if (removes != 0) {
    if (moving.changed != 0 || !Journal.reserve(moving.keyLength)) return 0;
    const e = find(database, moving.slot, moving.key, moving.keyLength);
    if (e != 0) deleteMoved(database, moving, e);
  }
  MovingKeys.remove(ptr);
  publishFrame();
  return 1;
}

function deleteMoved(database: Database, moving: MovingKey, e: usize): void {
  Journal.keyed(database.index, "DEL", moving.key, moving.keyLength);
  deleteFound(database, moving.slot, e);
  notify(Notify.Generic, "del", database.index, moving.key, moving.keyLength);
  Stats.add(Stat.Dirty, 1);
}
