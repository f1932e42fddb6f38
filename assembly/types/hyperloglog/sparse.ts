/** Operations on sparse registers: changes one of them in place, merges all, converts them to dense registers. */

import { Settings } from "../../base/frame";
import { alloc, free } from "../../base/memory";
import { RAW_HEADER } from "../../keyspace/entry";
import { Setting } from "../../settings";
import {
  DENSE_BYTES,
  densePut,
  HEADER_BYTES,
  LAYOUT_AT,
  Layout,
  REGISTER_COUNT,
  SPARE_BYTES,
  SparseRun,
} from "../../structures/hyperloglog";

/** Maximum number of registers in a short run of zeros, and in a run of other values. */
const SHORT_ZEROS_MAX: i32 = 64;
const VALUES_MAX: i32 = 4;
/** Larger values are possible only in dense registers. */
const SPARSE_VALUE_MAX: u32 = 32;
/** Number of runs that are examined for joining, beginning with the one before the change. */
const RUNS_JOINED: u32 = 5;

export enum Change {
  /** The register already had this value or a larger one. */
  None = 0,
  Done = 1,
  /** Only dense registers can hold the value. */
  TooLarge = 2,
  Corrupt = 3,
  NoMemory = 4,
}

/** The run with the register that `findRun` was called for. */
class Found {
  static at: usize = 0;
  static previous: usize = 0;
  /** Index of its first register. */
  static first: i32 = 0;
}

const EACH_BYTE: u64 = 0x0101010101010101;

/** Returns the number of registers in eight runs of one byte each, or 0 if one of the bytes begins a longer run. */
function registersOfEight(runs: u64): i32 {
  const values = (runs >> 7) & EACH_BYTE;
  if (((runs >> 6) & EACH_BYTE & ~values) != 0) return 0;
  const lengths = runs & (EACH_BYTE * 63 - values * 60);
  const pairs = (lengths + (lengths >> 8)) & 0x00ff00ff00ff00ff;
  return <i32>((pairs * 0x0001000100010001) >> 48) + 8;
}

function findRun(start: usize, end: usize, index: i32): bool {
  let first: i32 = 0;
  let previous: usize = 0;
  let at = start;
  while (at < end) {
    const passed = end - at >= 8 ? registersOfEight(load<u64>(at)) : 0;
    if (passed != 0 && index >= first + passed) {
      first += passed;
      previous = at + 7;
      at += 8;
      continue;
    }
    for (const stop = min(at + 8, end); at < stop; at += SparseRun.bytes) {
      SparseRun.read(at, end);
      if (index < first + SparseRun.registers) {
        Found.at = at;
        Found.previous = previous;
        Found.first = first;
        return true;
      }
      previous = at;
      first += SparseRun.registers;
    }
  }
  return false;
}

/**
 * Returns whether `sparsePut` would change something, or why it cannot. Sets `Found` and `SparseRun` to the position.
 */
export function checkSparsePut(ptr: usize, length: u32, index: i32, value: u32): Change {
  if (value > SPARSE_VALUE_MAX) return Change.TooLarge;
  if (!findRun(ptr + HEADER_BYTES, ptr + length, index)) return Change.Corrupt;
  return SparseRun.value != 0 && SparseRun.value >= value ? Change.None : Change.Done;
}

/** The runs that replace the one that was found. */
const sequence: usize = memory.data(8, 8);
let sequenceLength: u32 = 0;

function addZeros(count: i32): void {
  if (count <= 0) return;
  const at = sequence + sequenceLength;
  if (count <= SHORT_ZEROS_MAX) {
    store<u8>(at, <u8>(count - 1));
    sequenceLength++;
    return;
  }
  store<u8>(at, <u8>(((count - 1) >> 8) | 64));
  store<u8>(at, <u8>(count - 1), 1);
  sequenceLength += 2;
}

function addValues(value: u32, count: i32): void {
  if (count <= 0) return;
  store<u8>(sequence + sequenceLength, valueRun(value, count));
  sequenceLength++;
}

function valueRun(value: u32, count: i32): u8 {
  return <u8>(((value - 1) << 2) | <u32>(count - 1) | 128);
}

/**
 * Raises a register, after `checkSparsePut` has returned `Change.Done`. At least eight bytes after the string must be
 * free. Returns its new length, or 0 when it would become too long; then nothing was changed.
 */
export function sparsePut(ptr: usize, length: u32, index: i32, value: u32): u32 {
  const at = Found.at;
  const end = ptr + length;
  const oldBytes = SparseRun.bytes;
  const before = index - Found.first;
  const after = Found.first + SparseRun.registers - 1 - index;
  sequenceLength = 0;
  if (SparseRun.value == 0) {
    addZeros(before);
    addValues(value, 1);
    addZeros(after);
  } else {
    addValues(SparseRun.value, before);
    addValues(value, 1);
    addValues(SparseRun.value, after);
  }
  const longer = <i32>sequenceLength - <i32>oldBytes;
  const total = length + longer;
  if (longer > 0 && <f64>total > Settings.value(Setting.HllSparseMaxBytes)) return 0;
  const next = at + oldBytes;
  if (longer != 0 && next < end) memory.copy(next + longer, next, end - next);
  memory.copy(at, sequence, sequenceLength);
  return join(ptr, total);
}

/** Joins adjacent runs of the same value around the change. Returns the new length. */
function join(ptr: usize, length: u32): u32 {
  let end = ptr + length;
  let at = Found.previous != 0 ? Found.previous : ptr + HEADER_BYTES;
  for (let left = RUNS_JOINED; left > 0 && at < end; left--) {
    SparseRun.read(at, end);
    const value = SparseRun.value;
    if (value == 0) {
      at += SparseRun.bytes;
      continue;
    }
    const count = SparseRun.registers;
    if (at + 1 < end) {
      SparseRun.read(at + 1, end);
      const both = count + SparseRun.registers;
      if (SparseRun.value == value && both <= VALUES_MAX) {
        // The joined run is examined again, because it may be joined with the next one too.
        store<u8>(at + 1, valueRun(value, both));
        memory.copy(at, at + 1, end - at - 1);
        end--;
        continue;
      }
    }
    at++;
  }
  return <u32>(end - ptr);
}

/**
 * Raises each of the 16 384 bytes at `registers` to at least the value's register. Returns false when the value does
 * not cover exactly all registers.
 */
export function mergeSparse(registers: usize, ptr: usize, length: u32): bool {
  const end = ptr + length;
  let index: i32 = 0;
  for (let at = ptr + HEADER_BYTES; at < end;) {
    // Most of a value is pairs of a short run of zeros and a single register.
    const pair = end - at >= 2 ? <u32>load<u16>(at) : 0;
    if ((pair & 0x83c0) == 0x8000) {
      index += <i32>(pair & 63) + 2;
      if (index > REGISTER_COUNT) return false;
      const place = registers + <usize>index - 1;
      store<u8>(place, <u8>max<u32>(load<u8>(place), (pair >> 10) - 31));
      at += 2;
      continue;
    }
    SparseRun.read(at, end);
    // Runs after the last register mean that the value is corrupt.
    if (index + SparseRun.registers > REGISTER_COUNT) return false;
    if (SparseRun.value != 0) {
      for (let i = index; i < index + SparseRun.registers; i++) {
        if (SparseRun.value > <u32>load<u8>(registers + i))
          store<u8>(registers + i, <u8>SparseRun.value);
      }
    }
    index += SparseRun.registers;
    at += SparseRun.bytes;
  }
  return index == REGISTER_COUNT;
}

/**
 * Returns the value with dense registers, as an allocation (u32 length, bytes), or 0 when it does not cover exactly all
 * registers.
 */
export function denseOf(ptr: usize, length: u32): usize {
  const raw = alloc(<usize>DENSE_BYTES + RAW_HEADER + SPARE_BYTES);
  const made = raw + RAW_HEADER;
  const registers = made + HEADER_BYTES;
  store<u32>(raw, DENSE_BYTES);
  memory.copy(made, ptr, HEADER_BYTES);
  store<u8>(made + LAYOUT_AT, <u8>Layout.Dense);
  memory.fill(registers, 0, DENSE_BYTES - HEADER_BYTES + SPARE_BYTES);
  const end = ptr + length;
  let index: i32 = 0;
  for (let at = ptr + HEADER_BYTES; at < end; at += SparseRun.bytes) {
    SparseRun.read(at, end);
    index += SparseRun.registers;
    if (index > REGISTER_COUNT) break;
    if (SparseRun.value == 0) continue;
    for (let i = index - SparseRun.registers; i < index; i++)
      densePut(registers, i, SparseRun.value);
  }
  if (index == REGISTER_COUNT) return raw;
  free(raw);
  return 0;
}
