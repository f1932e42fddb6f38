/**
 * A chunk holds about a thousand samples in order of time, in one allocation:
 *
 *   │ Chunk │ Column of times │ Column of values │ bits: for each sample its time, then its value │ room to append │
 *
 * The columns' codes are chosen for the samples that the chunk has when it is written. Later samples are appended in
 * these codes, as long as they fit. Copies of a series share their chunks, and a shared chunk never changes.
 */

import { alloc, free, roundedSize, smallerSize, usableSize } from "../../base/memory";
import { timesPowerOfTen } from "../../protocol/double";
import { BITS_SLACK, Bits, lowBits, PEEKED_BITS } from "./bits";
import { CODE_BITS_MAX, Code, Column, LARGE_ZEROS, writeException } from "./column";
import { choosePlaces, Decimal, RAW } from "./decimals";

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
  places: i8;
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

  /** Prepares `writeValue`, for a code that begins at bit `at`. */
  @inline private measureValue(value: f64, at: u32, bytes: usize): Appended {
    const values = this.values;
    isInteger = Decimal.fits(value, this.places);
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
   * Writes all samples to `target`. Returns their end. Queries spend their time in the inner loop, which reads usual codes.
   * It has no calls, so that the compiler keeps its values in registers.
   */
  decode(target: usize): usize {
    const times = this.times;
    const values = this.values;
    const base = this.ptr + HEADER;
    const end = target + <u32>this.count * SAMPLE;
    const scale = this.places == RAW ? 0 : timesPowerOfTen(1, this.places);
    // A column without bits reads as if each code began with a one, and had no length.
    const timeOne = <u64>(times.unit == 0);
    const valueOne = <u64>(values.unit == 0);
    const timeBitsMin: u64 = times.unit == 0 ? 0 : <u64>times.width + 1;
    const valueBitsMin: u64 = values.unit == 0 ? 0 : <u64>values.width + 1;
    const timeMask = lowBits(times.width);
    const valueMask = lowBits(values.width);
    let time = times.origin;
    let integer = values.origin;
    let position: u32 = 0;
    for (let at = target; at < end; at += SAMPLE) {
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
      if (at == end) break;
      Bits.begin(base, position);
      time = times.read(time);
      integer = values.read(integer);
      position = Bits.at;
      Sample.at(at).set(time, integer, scale);
      if (Code.isException) store<u64>(at, Code.miss, 8);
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

function bytesFor(bitCount: u32): u32 {
  return HEADER + (bitCount >> 3) + BITS_SLACK;
}

/** Returns a new chunk with 1 to `SAMPLES_MAX` samples. With `mayLeaveOut`, it has only as many as fill an allocation well. */
export function encodeChunk(samples: usize, count: u32, mayLeaveOut: bool = false): Chunk {
  const chunk = Chunk.at(draft);
  chunk.users = 1;
  for (let i: u32 = 0; i < count; i++) {
    store<i64>(integers + (i << 3), Sample.at(samples + i * SAMPLE).time);
  }
  chunk.times.plan(integers, count, false);
  const places = choosePlaces(samples + offsetof<Sample>("value"), count, SAMPLE);
  const bits = planValues(chunk, samples, count, places);
  if (bits > GOOD_BITS * <f64>count && planValues(chunk, samples, count, RAW) > bits) {
    planValues(chunk, samples, count, places);
  }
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
  chunk.bitCount = 0;
  chunk.count = 0;
  chunk.times.last = chunk.times.origin;
  chunk.values.last = chunk.values.origin;
  for (let i: u32 = 0; i < count; i++) {
    const sample = Sample.at(samples + i * SAMPLE);
    if (chunk.append(sample.time, sample.value, bytes) != Appended.Done) return false;
  }
  return true;
}

/** Returns about how many bits the values take with this number of places. */
function planValues(chunk: Chunk, samples: usize, count: u32, places: i32): f64 {
  chunk.places = <i8>places;
  let fitting: u32 = 0;
  for (let i: u32 = 0; i < count; i++) {
    if (!Decimal.fits(Sample.at(samples + i * SAMPLE).value, places)) continue;
    store<i64>(integers + (fitting++ << 3), Decimal.integer);
  }
  const exceptions = count - fitting;
  return chunk.values.plan(integers, fitting, exceptions > 0) + <f64>(exceptions * CODE_BITS_MAX);
}
