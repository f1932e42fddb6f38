/**
 * A chunk holds about a thousand samples in order of time, in one allocation:
 *
 *   │ Chunk │ Column of times │ Column of values │ Levels, if any │ bits: each sample's time and value │ free room │
 *
 * The columns' codes are chosen for the samples that the chunk has when it is written. Later samples are appended in
 * these codes, as long as they fit. Copies of a series share their chunks, and a shared chunk never changes.
 */

import { alloc, free, roundedSize, smallerSize, usableSize } from "../../base/memory";
import { timesPowerOfTen } from "../../protocol/double";
import { BITS_SLACK, Bits, lowBits, PEEKED_BITS } from "./bits";
import { CODE_BITS_MAX, Code, Column, LARGE_ZEROS, writeException } from "./column";
import { chooseScheme, Decimal, Form, PLACES_MASK, RAW } from "./decimals";
import { Levels } from "./levels";

@unmanaged
export class Sample {
  time: i64;
  value: f64;

  @inline static at(ptr: usize): Sample {
    return changetype<Sample>(ptr);
  }

  /** With a scale of 0, the integer is the value's bits. */
  @inline set(time: i64, integer: i64, scale: f64): void {
    this.time = time;
    if (scale == 0) this.value = reinterpret<f64>(integer);
    else this.value = <f64>integer / scale;
  }
}

export const SAMPLE: u32 = 16;
export const SAMPLES_MAX: u32 = 1280;
/** Room for the samples of a chunk, and one more. */
export const SAMPLES_BYTES: u32 = (SAMPLES_MAX + 1) * SAMPLE;
const HEADER: u32 = offsetof<Chunk>() + 2 * offsetof<Column>();
export const CHUNK_BYTES_MAX: u32 = HEADER + (SAMPLES_MAX * CODE_BITS_MAX) / 4 + BITS_SLACK;
/** Decimals that take more bits than this may be smaller as raw doubles. */
const GOOD_BITS: f64 = 16;
/** The scheme in which the integer is an index into the chunk's `Levels`. */
const INDEXED: i32 = -2;
/**
 * A table of levels is tried from this many samples on, if each value would otherwise take more than this many bits.
 */
const INDEXED_SAMPLES_MIN: u32 = 512;
const INDEXED_BITS_MIN: f64 = 12;
/** Smaller allocations are rounded by so little that filling them is not worth the time. */
const FILLED_BYTES_MIN: usize = 2048;

const integers: usize = memory.data(SAMPLES_MAX * 8, 16);
const draft: usize = memory.data(CHUNK_BYTES_MAX, 16);

/** Whether the value that was measured last is no exception. */
let isInteger: bool = false;

export enum Appended {
  Done = 0,
  NoRoom = 1,
  NoCode = 2,
}

@unmanaged
export class Chunk {
  users: u32;
  bitCount: u32;
  count: u16;
  /** How the values become integers: `INDEXED`, or a scheme of `decimals.ts`. */
  scheme: i8;
  /** The length of the last value's code. */
  lastBits: u8;

  @inline static at(ptr: usize): Chunk {
    return changetype<Chunk>(ptr);
  }
  @inline get ptr(): usize {
    return changetype<usize>(this);
  }
  @inline get times(): Column {
    return changetype<Column>(this.ptr + offsetof<Chunk>());
  }
  @inline get values(): Column {
    return changetype<Column>(this.ptr + offsetof<Chunk>() + offsetof<Column>());
  }
  @inline get levels(): Levels {
    return changetype<Levels>(this.ptr + HEADER);
  }
  @inline get firstBit(): u32 {
    return this.scheme == INDEXED ? this.levels.bitCount : 0;
  }
  @inline get firstTime(): i64 {
    return this.times.origin + this.times.step;
  }
  @inline get lastTime(): i64 {
    return this.times.last;
  }
  @inline get usedBytes(): u32 {
    return bytesFor(this.bitCount);
  }

  /** Appends a sample if the chunk then takes at most `bytes`. */
  append(time: i64, value: f64, bytes: usize): Appended {
    const times = this.times;
    if (!times.fits(time)) return Appended.NoCode;
    const miss = Code.miss;
    const valueAt = this.bitCount + times.bitsFor(miss);
    const result = this.measureValue(value, valueAt, bytes);
    if (result != Appended.Done) return result;
    Bits.begin(this.ptr + HEADER, this.bitCount);
    times.write(time, miss);
    this.writeValue(value);
    this.count++;
    return result;
  }

  /** Gives the last sample another value. Returns false, and changes nothing, if that does not fit. */
  replaceLast(value: f64): bool {
    const values = this.values;
    const last = values.last;
    const valueAt = this.bitCount - this.lastBits;
    Bits.begin(this.ptr + HEADER, valueAt);
    values.last -= values.read(0);
    Code.isException = false;
    if (this.measureValue(value, valueAt, usableSize(this.ptr)) != Appended.Done) {
      values.last = last;
      return false;
    }
    Bits.at = valueAt;
    this.writeValue(value);
    return true;
  }

  /** Sets `Decimal.integer`. Returns false if the value must be stored as an exception. */
  @inline hasInteger(value: f64, scheme: i32): bool {
    if (scheme != INDEXED) return Decimal.fits(value, scheme);
    Decimal.integer = this.levels.indexOf(value);
    return Decimal.integer >= 0;
  }

  /** Prepares `writeValue`, for a code that begins at bit `at`. */
  @inline private measureValue(value: f64, at: u32, bytes: usize): Appended {
    const values = this.values;
    isInteger = this.hasInteger(value, this.scheme);
    if (isInteger ? !values.fits(Decimal.integer) : values.unit == 0) return Appended.NoCode;
    const bits = isInteger ? values.bitsFor(Code.miss) : CODE_BITS_MAX;
    return bytes < bytesFor(at + bits) ? Appended.NoRoom : Appended.Done;
  }

  @inline private writeValue(value: f64): void {
    const at = Bits.at;
    if (isInteger) this.values.write(Decimal.integer, Code.miss);
    else writeException(reinterpret<u64>(value));
    this.lastBits = <u8>(Bits.at - at);
    this.bitCount = Bits.at;
  }

  /**
   * Writes all samples to `target`. Returns their end. Queries spend their time in the inner loop, which reads usual
   * codes. It has no calls, so that the compiler keeps its values in registers.
   */
  decode(target: usize): usize {
    const times = this.times;
    const values = this.values;
    const base = this.ptr + HEADER;
    const end = target + <u32>this.count * SAMPLE;
    const scale = this.scheme < 0 ? 0 : timesPowerOfTen(1, this.scheme & PLACES_MASK);
    // A column without bits reads as if each code began with a one, and had no length.
    const timeOne = <u64>(times.unit == 0);
    const valueOne = <u64>(values.unit == 0);
    const timeBitsMin: u64 = times.unit == 0 ? 0 : <u64>times.width + 1;
    const valueBitsMin: u64 = values.unit == 0 ? 0 : <u64>values.width + 1;
    const timeMask = lowBits(times.width);
    const valueMask = lowBits(values.width);
    let time = times.origin;
    let integer = values.origin;
    let position = this.firstBit;
    for (let at = target; at < end; at += SAMPLE) {
      const runStart = at;
      for (; at < end; at += SAMPLE) {
        const timeBits = load<u64>(base + (position >> 3)) >> (position & 7);
        const timeZeros = ctz(timeBits | timeOne);
        const timeLength = timeZeros + timeBitsMin;
        const valueBits = timeBits >> timeLength;
        const valueZeros = ctz(valueBits | valueOne);
        const length = timeLength + valueZeros + valueBitsMin;
        if ((timeZeros | valueZeros) >= LARGE_ZEROS) break;
        if (length > PEEKED_BITS) break;
        position += <u32>length;
        time += times.difference(Column.usualMiss(timeBits, timeZeros, timeMask));
        integer += values.difference(Column.usualMiss(valueBits, valueZeros, valueMask));
        Sample.at(at).set(time, integer, scale);
      }
      finishValues(this, runStart, at, scale);
      if (at == end) break;
      Bits.begin(base, position);
      time = times.read(time);
      integer = values.read(integer);
      position = Bits.at;
      Sample.at(at).set(time, integer, scale);
      if (Code.isException) store<u64>(at, Code.miss, 8);
      else finishValues(this, at, at + SAMPLE, scale);
      Code.isException = false;
    }
    return end;
  }

  release(): void {
    if (--this.users == 0) free(this.ptr);
  }

  get isValid(): bool {
    const count = <u32>this.count;
    return (
      this.users > 0 && count > 0 && count <= SAMPLES_MAX && usableSize(this.ptr) >= this.usedBytes
    );
  }
}

/** Looks up levels, or rounds to floats. This is a pass of its own, so that other chunks do not pay for it. */
function finishValues(chunk: Chunk, start: usize, end: usize, scale: f64): void {
  const scheme = <i32>chunk.scheme;
  if (scheme == INDEXED) {
    for (let at = start; at < end; at += SAMPLE) {
      Sample.at(at).value = chunk.levels.valueAt(<u32>reinterpret<u64>(Sample.at(at).value));
    }
  } else if (scheme >= Form.Float) {
    for (let at = start; at < end; at += SAMPLE) {
      Sample.at(at).value = Decimal.toFloat(Sample.at(at).value, scheme, scale);
    }
  }
}

function bytesFor(bitCount: u32): u32 {
  return HEADER + (bitCount >> 3) + BITS_SLACK;
}

/**
 * Returns a new chunk with 1 to `SAMPLES_MAX` samples. With `mayLeaveOut`, it has only as many as fill an allocation
 * well.
 */
export function encodeChunk(samples: usize, count: u32, mayLeaveOut: bool = false): Chunk {
  const chunk = Chunk.at(draft);
  chunk.users = 1;
  for (let i: u32 = 0; i < count; i++) {
    store<i64>(integers + (i << 3), Sample.at(samples + i * SAMPLE).time);
  }
  chunk.times.plan(integers, count, false);
  planBestScheme(chunk, samples, count);
  if (!fill(chunk, samples, count, CHUNK_BYTES_MAX)) unreachable();
  const rounded = roundedSize(chunk.usedBytes);
  if (mayLeaveOut && rounded > FILLED_BYTES_MIN && rounded - chunk.usedBytes > rounded >> 6) {
    fill(chunk, samples, count, smallerSize(rounded));
  }
  const ptr = alloc(chunk.usedBytes);
  memory.copy(ptr, draft, chunk.usedBytes);
  return Chunk.at(ptr);
}

/** Empties a chunk whose codes are chosen, and appends samples. Returns whether all fit. */
function fill(chunk: Chunk, samples: usize, count: u32, bytes: usize): bool {
  chunk.bitCount = chunk.firstBit;
  chunk.count = 0;
  chunk.times.last = chunk.times.origin;
  chunk.values.last = chunk.values.origin;
  for (let i: u32 = 0; i < count; i++) {
    const sample = Sample.at(samples + i * SAMPLE);
    if (chunk.append(sample.time, sample.value, bytes) != Appended.Done) return false;
  }
  return true;
}

function planBestScheme(chunk: Chunk, samples: usize, count: u32): void {
  const values = samples + offsetof<Sample>("value");
  let best = chooseScheme(values, count, SAMPLE);
  let bits = planValues(chunk, samples, count, best);
  if (best >= Form.Float || bits > GOOD_BITS * <f64>count) {
    const rawBits = planValues(chunk, samples, count, RAW);
    if (rawBits <= bits) best = RAW;
    bits = min(bits, rawBits);
  }
  const isLarge = count >= INDEXED_SAMPLES_MIN && bits > INDEXED_BITS_MIN * <f64>count;
  if (isLarge && chunk.levels.collect(values, count, SAMPLE)) {
    if (planValues(chunk, samples, count, INDEXED) + <f64>chunk.levels.bitCount < bits)
      best = INDEXED;
  }
  if (<i32>chunk.scheme != best) planValues(chunk, samples, count, best);
}

/** Returns about how many bits the values take in this scheme. */
function planValues(chunk: Chunk, samples: usize, count: u32, scheme: i32): f64 {
  chunk.scheme = <i8>scheme;
  let fitting: u32 = 0;
  for (let i: u32 = 0; i < count; i++) {
    if (!chunk.hasInteger(Sample.at(samples + i * SAMPLE).value, scheme)) continue;
    store<i64>(integers + (fitting++ << 3), Decimal.integer);
  }
  const exceptions = count - fitting;
  return chunk.values.plan(integers, fitting, exceptions > 0) + <f64>(exceptions * CODE_BITS_MAX);
}
