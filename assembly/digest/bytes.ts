/** Digests the values that consist of plain bytes: strings, JSON documents and Bloom filters. */
import { Encoding } from "../abi";
import { Entry, RAW_HEADER } from "../keyspace/entry";
import { writeInt64 } from "../protocol/number";
import { SaveCursor } from "../rdb/save-cursor";
import { FILTER_FACTS_BYTES, Filter, LAYER_FACTS_BYTES, Layer } from "../structures/bloom/filter";
import {
  DENSE_BYTES,
  denseGet,
  HEADER_BYTES,
  LAYOUT_AT,
  Layout,
  MAGIC,
  REGISTER_COUNT,
  SparseRun,
} from "../structures/hyperloglog";
import { combine, Digest, hashBytes } from "./hash";

const PIECE_BYTES: u32 = 64 << 10;
const integerText: usize = memory.data(32, 16);

export function hashInteger(value: i64): u64 {
  return hashBytes(integerText, writeInt64(integerText, value));
}

/** Continues at `cursor.index`, and returns whether the end is reached. */
export function digestBytes(cursor: SaveCursor, ptr: usize, length: u32): bool {
  while (cursor.index < length) {
    const piece = min(length - cursor.index, PIECE_BYTES);
    Digest.append(hashBytes(ptr + cursor.index, piece));
    cursor.index += piece;
    if (cursor.index < length && Digest.endsStep()) return false;
  }
  return true;
}

export function digestString(cursor: SaveCursor, e: usize): bool {
  if (cursor.encoding == <u32>Encoding.Int) {
    Digest.append(hashInteger(Entry.integer(e)));
    return true;
  }
  const isRaw = cursor.encoding == <u32>Encoding.Raw;
  const ptr = isRaw ? cursor.ptr + RAW_HEADER : Entry.inlinePtr(e);
  const length = isRaw ? load<u32>(cursor.ptr) : Entry.inlineLength(e);
  return (cursor.index == 0 && digestHyperLogLog(ptr, length)) || digestBytes(cursor, ptr, length);
}

/**
 * Only the registers of a HyperLogLog count, because its layout depends on a directive, and its header caches the
 * result of a read. Returns false if the string is no valid HyperLogLog.
 */
function digestHyperLogLog(ptr: usize, length: u32): bool {
  if (length < HEADER_BYTES || load<u32>(ptr) != MAGIC) return false;
  // This includes the three unused bytes, which must be zeros.
  const layout = load<i32>(ptr, LAYOUT_AT);
  const end = ptr + length;
  let sum: u64 = 0;
  let index: i32 = 0;
  if (layout == Layout.Dense && length == DENSE_BYTES) {
    for (; index < REGISTER_COUNT; index++) {
      const value = denseGet(ptr + HEADER_BYTES, index);
      if (value != 0) sum += combine(index, value);
    }
  } else if (layout == Layout.Sparse) {
    // PFADD may be about to change the run that it has just read.
    const registers = SparseRun.registers;
    const value = SparseRun.value;
    const bytes = SparseRun.bytes;
    for (let at = ptr + HEADER_BYTES; at < end && index <= REGISTER_COUNT; at += SparseRun.bytes) {
      SparseRun.read(at, end);
      for (let each = 0; SparseRun.value != 0 && each < SparseRun.registers; each++)
        sum += combine(index + each, SparseRun.value);
      index += SparseRun.registers;
    }
    SparseRun.registers = registers;
    SparseRun.value = value;
    SparseRun.bytes = bytes;
  }
  if (index != REGISTER_COUNT) return false;
  Digest.hashedBytes += length;
  Digest.append(sum);
  return true;
}

export function digestFilter(cursor: SaveCursor): bool {
  if (cursor.step++ == 0) {
    Digest.append(hashBytes(cursor.ptr, FILTER_FACTS_BYTES));
    cursor.node = changetype<usize>(Filter.at(cursor.ptr).first);
  }
  while (cursor.node != 0) {
    const layer = changetype<Layer>(cursor.node);
    if (!digestBytes(cursor, layer.bitsPtr, <u32>layer.length)) return false;
    Digest.append(hashBytes(cursor.node, LAYER_FACTS_BYTES));
    cursor.node = changetype<usize>(layer.next);
    cursor.index = 0;
  }
  return true;
}
