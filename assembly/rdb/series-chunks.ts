/**
 * Saves and loads the chunks of a time series in Redis's RDB formats. All items are unsigned integers, except the last,
 * which is a string.
 *
 *   uncompressed   first time, samples, size, { i64 time, f64 value }
 *   compressed     size, samples, bits used, first value, first time, last time, last step, last value,
 *                  leading and trailing zeros of the last window, the bits
 *
 * The bits follow "Gorilla: A Fast, Scalable, In-Memory Time Series Database" (2015), and begin with the second sample:
 *
 *   time    how the step changes. n ones and a zero announce `STEP_BITS[n]` bits; after six ones no zero follows
 *   value   its XOR with the one before. 0: equal. 1 0: the bits of the last window.
 *           1 1: a new window, as 5 bits for its leading zeros and 6 for its length less 1, then its bits
 */
import { free } from "../base/memory";
import { Bits, lowBits } from "../structures/series/bits";
import { beginMany, endMany } from "../structures/series/change";
import { CHUNK_BYTES_MAX, SAMPLE, SAMPLES_MAX, Sample } from "../structures/series/chunk";
import { hasRoom, Series } from "../structures/series/series";
import { decoded } from "../structures/series/walk";
import { ReadItem, WriteItem } from "./module-items";
import { RdbReader, RdbString } from "./reader";

const STEP_BITS: usize = memory.data<u8>([0, 5, 8, 11, 15, 32, 64]);
const ONES_MAX: u32 = 6;
const WINDOW_BITS: u32 = 11;
const NO_WINDOW: u32 = 32;
/** The sizes that Redis allows for a chunk. It lets one grow beyond that for late samples. */
const SIZE_MIN: u32 = 48;
const SIZE_MAX: u32 = 2 << 20;
/** A list of samples is read in steps of this many. */
export const LIST_STEP: u32 = 1024;

/** No sample takes more bits here than in our own chunks. */
const encoded: usize = memory.data(CHUNK_BYTES_MAX, 16);

let step: i64 = 0;
let leading: u32 = 0;
let trailing: u32 = 0;

function beginBits(base: usize): void {
  Bits.begin(base, 0);
  step = 0;
  leading = trailing = NO_WINDOW;
}

/** Writes the decoded samples up to `end` as one chunk. There may be none. */
export function saveChunk(end: usize, isUncompressed: bool): void {
  const count = <u32>(end - decoded) / SAMPLE;
  if (count == 0) memory.fill(decoded, 0, SAMPLE);
  const first = Sample.at(decoded);
  if (isUncompressed) {
    const size = max(count * SAMPLE, SIZE_MIN);
    memory.fill(end, 0, decoded + size - end);
    WriteItem.unsigned(first.time);
    WriteItem.unsigned(count);
    WriteItem.unsigned(size);
    WriteItem.string(decoded, size);
    return;
  }
  memory.fill(encoded, 0, SIZE_MIN);
  beginBits(encoded);
  let last = first;
  for (let at = decoded + SAMPLE; at < end; at += SAMPLE) {
    writeStep(Sample.at(at).time - last.time);
    writeDifference(reinterpret<u64>(Sample.at(at).value) ^ reinterpret<u64>(last.value));
    last = Sample.at(at);
  }
  const bitCount = Bits.at;
  // Redis reads whole words.
  const size = max(((bitCount >> 6) + 1) << 3, SIZE_MIN);
  Bits.write(0, 64);
  WriteItem.unsigned(size);
  WriteItem.unsigned(count);
  WriteItem.unsigned(bitCount);
  WriteItem.unsigned(reinterpret<u64>(first.value));
  WriteItem.unsigned(first.time);
  WriteItem.unsigned(last.time);
  WriteItem.unsigned(step);
  WriteItem.unsigned(reinterpret<u64>(last.value));
  WriteItem.unsigned(leading);
  WriteItem.unsigned(trailing);
  WriteItem.string(encoded, size);
}

function writeStep(next: i64): void {
  const change = next - step;
  step = next;
  const needed: u32 = change == 0 ? 0 : 65 - <u32>clz(change ^ (change >> 63));
  let ones: u32 = 0;
  while (<u32>load<u8>(STEP_BITS + ones) < needed) ones++;
  Bits.write(lowBits(ones), min(ones + 1, ONES_MAX));
  Bits.write(change, load<u8>(STEP_BITS + ones));
}

function writeDifference(bits: u64): void {
  if (bits == 0) return Bits.write(0, 1);
  const before = min<u32>(<u32>clz(bits), 31);
  const after = <u32>ctz(bits);
  if (
    before >= leading &&
    after >= trailing &&
    before + after <= leading + trailing + WINDOW_BITS
  ) {
    Bits.write(1, 2);
  } else {
    leading = before;
    trailing = after;
    Bits.write(3 | (leading << 2) | ((63 - leading - trailing) << 7), 2 + WINDOW_BITS);
  }
  Bits.write(bits >> trailing, 64 - leading - trailing);
}

/** Reads a chunk, and appends its samples. It has changed nothing if it needs more bytes. */
export function readChunk(series: Series): bool {
  ReadItem.begin();
  const sizeOrTime = ReadItem.unsigned();
  const count = ReadItem.unsigned();
  const bitsOrSize = ReadItem.unsigned();
  let value: u64 = 0;
  let time: i64 = 0;
  if (!series.isUncompressed) {
    value = ReadItem.unsigned();
    time = ReadItem.unsigned();
    // These follow from the bits.
    for (let i = 0; i < 5; i++) ReadItem.unsigned();
  }
  if (!ReadItem.string()) return false;
  const size = RdbString.length;
  let isRead = series.isUncompressed
    ? ReadItem.require(bitsOrSize == size && count <= size / SAMPLE)
    : ReadItem.require(sizeOrTime == size && size <= SIZE_MAX && bitsOrSize <= <u64>size * 8);
  previous = series.count == 0 ? -1 : series.newest;
  isRead = isRead && beginBatch(series);
  if (isRead) {
    isRead = series.isUncompressed
      ? addPlain(series, <u32>count)
      : addCompressed(series, count, <u32>bitsOrSize, time, value);
  }
  if (isRead) endMany(series, batchEnd);
  free(RdbString.owned);
  return isRead;
}

/**
 * Reads samples that are stored as a time and a double each, as in versions 0 and 1. The first pass makes sure that all
 * of them have arrived, so that nothing has changed if more bytes are needed.
 */
export function readSampleList(series: Series, count: u32): bool {
  const start = RdbReader.at;
  ReadItem.begin();
  for (let i: u32 = 0; i < count && ReadItem.isOk; i++) {
    ReadItem.unsigned();
    ReadItem.double();
  }
  previous = series.count == 0 ? -1 : series.newest;
  if (!ReadItem.isOk || !beginBatch(series)) return false;
  RdbReader.at = start;
  for (let i: u32 = 0; i < count; i++) {
    const time = <i64>ReadItem.unsigned();
    const value = ReadItem.double();
    // The module 1.2 accepted the time 0 more than once. The last value counts.
    if (time == 0 && previous == 0) Sample.at(decoded).value = value;
    else if (!add(series, time, value)) return false;
  }
  endMany(series, batchEnd);
  return true;
}

function addPlain(series: Series, count: u32): bool {
  for (let i: u32 = 0; i < count; i++) {
    const sample = Sample.at(RdbString.ptr + i * SAMPLE);
    if (!add(series, sample.time, sample.value)) return false;
  }
  return true;
}

function addCompressed(series: Series, count: u64, bitCount: u32, time: i64, value: u64): bool {
  beginBits(RdbString.ptr);
  for (let i: u64 = 0; i < count; i++) {
    if (i > 0) {
      time += readStep();
      value ^= readDifference();
    }
    if (!ReadItem.require(Bits.at <= bitCount && leading + trailing <= 64)) return false;
    if (!add(series, time, reinterpret<f64>(value))) return false;
  }
  return true;
}

/** The end of the samples that wait to be appended, and the last time that was read. */
let batchEnd: usize = 0;
let previous: i64 = 0;

function beginBatch(series: Series): bool {
  if (!hasRoom(series.changeBytes)) return RdbReader.outOfMemory();
  batchEnd = beginMany(series);
  return true;
}

function add(series: Series, time: i64, value: f64): bool {
  if (time <= previous) return RdbReader.corrupt();
  if (batchEnd == decoded + SAMPLES_MAX * SAMPLE) {
    const at = Bits.at;
    endMany(series, batchEnd);
    if (!beginBatch(series)) return false;
    Bits.begin(RdbString.ptr, at);
  }
  Sample.at(batchEnd).time = previous = time;
  Sample.at(batchEnd).value = value;
  batchEnd += SAMPLE;
  return true;
}

function readStep(): i64 {
  const ones = min(<u32>ctz(~Bits.peek()), ONES_MAX);
  Bits.at += min(ones + 1, ONES_MAX);
  const unused = 64 - <u32>load<u8>(STEP_BITS + ones);
  if (ones != 0) step += <i64>(Bits.read(64 - unused) << unused) >> unused;
  return step;
}

/** A window that is longer than its place leaves `leading + trailing` above 64. */
function readDifference(): u64 {
  if (Bits.read(1) == 0) return 0;
  if (Bits.read(1) != 0) {
    leading = <u32>Bits.read(5);
    const length = <u32>Bits.read(6) + 1;
    trailing = leading + length > 64 ? 65 : 64 - leading - length;
  }
  return trailing > 64 ? 0 : Bits.read(64 - leading - trailing) << trailing;
}
