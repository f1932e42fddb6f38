/** HyperLogLog values under keys: checks that a string is one, and changes its registers. */
import { Encoding, ValueType } from "../../abi";
import { alloc, free } from "../../base/memory";
import { Database, find } from "../../keyspace/database";
import { Entry, RAW_HEADER } from "../../keyspace/entry";
import { addEntry, rejectType, willChange } from "../../keyspace/keyspace";
import {
  makeRawWithSpace,
  StringView,
  stringLength,
  viewString,
} from "../../keyspace/string-value";
import { replyError } from "../../protocol/reply";
import {
  DENSE_BYTES,
  denseGet,
  densePut,
  HEADER_BYTES,
  LAYOUT_AT,
  Layout,
  MAGIC,
  REGISTER_COUNT,
  SPARE_BYTES,
  STALE,
  STALE_AT,
} from "../../structures/hyperloglog";
import { writeDense } from "./dense";
import { Change, checkSparsePut, denseOf, sparsePut } from "./sparse";

/** An empty value has one run of 16 384 zeros. */
const EMPTY_BYTES: u32 = 16 + 2;
const ALL_ZEROS: u16 = 0xff7f;

/**
 * Returns whether the entry holds a HyperLogLog, as far as the header shows, and sets `StringView` to its bytes.
 * Returns false after an error reply.
 */
export function viewSketch(e: usize): bool {
  if (rejectType(e, ValueType.String)) return false;
  const length = stringLength(e);
  if (Entry.encoding(e) != Encoding.Int && length >= HEADER_BYTES) {
    viewString(e, 0);
    const layout = <u32>load<u8>(StringView.ptr, LAYOUT_AT);
    const known = layout == Layout.Sparse || (layout == Layout.Dense && length == DENSE_BYTES);
    if (load<u32>(StringView.ptr) == MAGIC && known) return true;
  }
  replyError("WRONGTYPE Key is not a valid HyperLogLog string value.");
  return false;
}

export function replyCorrupt(): void {
  replyError("INVALIDOBJ Corrupted HLL object detected");
}

/** The value that is currently changed. */
export class Sketch {
  private static database: Database = changetype<Database>(0);
  private static slot: u32 = 0;
  private static entry: usize = 0;
  /** Its allocation: u32 length, then the bytes. */
  private static raw: usize = 0;
  /** Whether `willChange` was called for this command. */
  private static notified: bool = false;

  /** Opens the entry that `lookupWrite` has just found. Returns false when memory is short. */
  static open(database: Database, slot: u32, key: usize, keyLength: u32, e: usize): bool {
    Sketch.raw = makeRawWithSpace(database, slot, e, SPARE_BYTES);
    if (Sketch.raw == 0) return false;
    Sketch.set(database, slot, find(database, slot, key, keyLength), false);
    return true;
  }

  /** Adds an empty value under a key that `lookupWrite` has just not found. */
  static create(database: Database, slot: u32, key: usize, keyLength: u32): void {
    const e = addEntry(database, slot, key, keyLength, ValueType.String, Encoding.Raw, -1, 0);
    const raw = alloc(RAW_HEADER + EMPTY_BYTES + SPARE_BYTES);
    store<u32>(raw, EMPTY_BYTES);
    const ptr = raw + RAW_HEADER;
    memory.fill(ptr, 0, HEADER_BYTES);
    store<u32>(ptr, MAGIC);
    store<u8>(ptr, <u8>Layout.Sparse, LAYOUT_AT);
    store<u16>(ptr, ALL_ZEROS, HEADER_BYTES);
    store<usize>(Entry.payload(e), raw);
    Sketch.raw = raw;
    Sketch.set(database, slot, e, true);
  }

  private static set(database: Database, slot: u32, e: usize, notified: bool): void {
    Sketch.database = database;
    Sketch.slot = slot;
    Sketch.entry = e;
    Sketch.notified = notified;
  }

  @inline static get ptr(): usize {
    return Sketch.raw + RAW_HEADER;
  }

  @inline static get length(): u32 {
    return load<u32>(Sketch.raw);
  }

  static get isDense(): bool {
    return <u32>load<u8>(Sketch.ptr, LAYOUT_AT) == Layout.Dense;
  }

  static willWrite(): void {
    if (!Sketch.notified) willChange(Sketch.database, Sketch.slot, Sketch.entry);
    Sketch.notified = true;
  }

  /** Marks the cardinality in the header as outdated. */
  static invalidate(): void {
    Sketch.willWrite();
    const at = Sketch.ptr + STALE_AT;
    store<u8>(at, <u8>(<u32>load<u8>(at) | STALE));
  }

  /** Raises a register to at least `value`. */
  static raise(index: i32, value: u32): Change {
    if (Sketch.isDense) return Sketch.raiseDense(index, value);
    const look = checkSparsePut(Sketch.ptr, Sketch.length, index, value);
    if (look == Change.None || look == Change.Corrupt) return look;
    if (look == Change.Done) {
      Sketch.willWrite();
      const length = sparsePut(Sketch.ptr, Sketch.length, index, value);
      if (length != 0) {
        store<u32>(Sketch.raw, length);
        Sketch.invalidate();
        return Sketch.ensureSpace() ? Change.Done : Change.NoMemory;
      }
    }
    return Sketch.makeDense() ? Sketch.raiseDense(index, value) : Change.Corrupt;
  }

  /** Raises each register to its byte in `bytes`, which must not be lower. */
  static raiseAll(bytes: usize): void {
    for (let i: i32 = 0; i < REGISTER_COUNT && !Sketch.isDense; i++) {
      const value = <u32>load<u8>(bytes + <usize>i);
      if (value != 0) Sketch.raise(i, value);
    }
    if (!Sketch.isDense) return;
    Sketch.willWrite();
    writeDense(Sketch.ptr + HEADER_BYTES, bytes);
  }

  private static raiseDense(index: i32, value: u32): Change {
    const registers = Sketch.ptr + HEADER_BYTES;
    if (denseGet(registers, index) >= value) return Change.None;
    Sketch.willWrite();
    densePut(registers, index, value);
    return Change.Done;
  }

  private static ensureSpace(): bool {
    const raw = makeRawWithSpace(Sketch.database, Sketch.slot, Sketch.entry, SPARE_BYTES);
    if (raw == 0) return false;
    Sketch.raw = raw;
    return true;
  }

  /** Converts the value to dense registers. Returns false and changes nothing when its runs are corrupt. */
  static makeDense(): bool {
    if (Sketch.isDense) return true;
    const dense = denseOf(Sketch.ptr, Sketch.length);
    if (dense == 0) return false;
    free(Sketch.raw);
    Sketch.raw = dense;
    store<usize>(Entry.payload(Sketch.entry), dense);
    return true;
  }
}
