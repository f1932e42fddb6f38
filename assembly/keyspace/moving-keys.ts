/**
 * Tracks the keys that MIGRATE is sending to another node. Commands that would change such a key are delayed
 * (`write-wait.ts`). Two kinds of change cannot be delayed: the expiry of hash fields, and writes by clients that were
 * blocked. These are recorded, and the value is then sent again.
 */
import { Interest } from "../abi";
import { bytesEqual, copyBytes } from "../base/bytes";
import { setOwnGate } from "../base/frame";
import { alloc, free } from "../base/memory";
import { Gate } from "../settings";
import { Database, databaseAt, releaseSlotLater } from "./database";

/** A key that is being migrated. The record takes 96 bytes, and is followed by the key's name. */
@unmanaged
export class MovingKey {
  next: usize;
  database: u32;
  slot: u32;
  keyLength: u32;
  /** 1 if the value has changed during the transfer, which must then start again. */
  changed: u32;
  /** 1 once the first part of the serialized value has been written. */
  begun: u32;
  /** The running checksum of the parts written so far. */
  checksum: u64;

  @inline static at(ptr: usize): MovingKey {
    return changetype<MovingKey>(ptr);
  }
  /** Space for a `SaveCursor`. */
  @inline get cursor(): usize {
    return changetype<usize>(this) + 32;
  }
  @inline get key(): usize {
    return changetype<usize>(this) + HEADER;
  }
}
const HEADER: usize = 96;
if (offsetof<MovingKey>() > 32) ERROR("the cursor begins at 32");

let first: usize = 0;

export class MovingKeys {
  @inline static get any(): bool {
    return first != 0;
  }

  static bytes(length: u32): usize {
    return HEADER + <usize>length;
  }

  /** Registers a key and returns its record. The key must exist, which guarantees that its slot is allocated. */
  static add(database: u32, slot: u32, key: usize, length: u32): usize {
    const ptr = alloc(MovingKeys.bytes(length));
    memory.fill(ptr, 0, HEADER);
    const moving = MovingKey.at(ptr);
    moving.next = first;
    moving.database = database;
    moving.slot = slot;
    moving.keyLength = length;
    copyBytes(moving.key, key, length);
    first = ptr;
    databaseAt(database).table(slot).interest |= Interest.Moving;
    setOwnGate(Gate.Moving, true);
    return ptr;
  }

  static remove(ptr: usize): void {
    const moving = MovingKey.at(ptr);
    let before: usize = 0;
    let shared = false;
    for (let at = first; at != 0; at = MovingKey.at(at).next) {
      const other = MovingKey.at(at);
      if (other.next == ptr) before = at;
      if (at != ptr && other.slot == moving.slot && other.database == moving.database) {
        shared = true;
      }
    }
    if (before == 0) first = moving.next;
    else MovingKey.at(before).next = moving.next;
    if (!shared) {
      const database = databaseAt(moving.database);
      database.table(moving.slot).interest &= ~(<u32>Interest.Moving);
      releaseSlotLater(database, moving.slot);
    }
    free(ptr);
    if (first == 0) setOwnGate(Gate.Moving, false);
  }

  /** Returns the record of the key, or 0. */
  static find(database: Database, slot: u32, key: usize, length: u32): usize {
    if ((database.table(slot).interest & Interest.Moving) == 0) return 0;
    for (let at = first; at != 0; at = MovingKey.at(at).next) {
      const moving = MovingKey.at(at);
      if (moving.slot != slot || moving.database != database.index) continue;
      if (moving.keyLength == length && bytesEqual(moving.key, key, length)) return at;
    }
    return 0;
  }

  /** Must be called before the key changes. MIGRATE may name a key twice, so there may be several records. */
  static noteChange(database: Database, slot: u32, key: usize, length: u32): void {
    for (let at = first; at != 0; at = MovingKey.at(at).next) {
      const moving = MovingKey.at(at);
      if (moving.slot != slot || moving.database != database.index) continue;
      if (moving.keyLength == length && bytesEqual(moving.key, key, length)) moving.changed = 1;
    }
  }

  /** Must be called before all keys of the database change. */
  static noteDatabase(index: u32): void {
    for (let at = first; at != 0; at = MovingKey.at(at).next) {
      if (MovingKey.at(at).database == index) MovingKey.at(at).changed = 1;
    }
  }
}
