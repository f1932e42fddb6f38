/**
 * Dictionary encoding for sample values. An analog-to-digital converter produces only a few distinct values ("levels"),
 * which scaling turns into long fractions. A chunk of such readings begins with a sorted table of its levels, and
 * stores only an index for each sample.
 */
const LEVELS_MAX: u32 = 255;
/** The search for levels gives up if fewer than `REPEATS_MIN` of this many first values are repeats. */
const PROBES: u32 = 32;
const REPEATS_MIN: u32 = 4;

/* The values follow. */
@unmanaged
export class Levels {
  count: u8;
  /** Whether the values are stored as 32-bit floats. */
  areFloats: bool;

  @inline private get base(): usize {
    return changetype<usize>(this) + offsetof<Levels>();
  }
  @inline get bitCount(): u32 {
    return <u32>offsetof<Levels>() * 8 + <u32>this.count * (this.areFloats ? 32 : 64);
  }
  @inline valueAt(index: u32): f64 {
    return this.areFloats
      ? <f64>load<f32>(this.base + (index << 2))
      : load<f64>(this.base + (index << 3));
  }

  /** Returns the index of the level with exactly these bits, or -1. */
  indexOf(value: f64): i32 {
    const index = this.firstFrom(value);
    if (index == <u32>this.count) return -1;
    return reinterpret<u64>(this.valueAt(index)) == reinterpret<u64>(value) ? <i32>index : -1;
  }

  /**
   * Fills the table from `count` doubles, `stride` bytes apart, without NaN. Returns false if too many of them differ.
   */
  collect(ptr: usize, count: u32, stride: u32): bool {
    this.count = 0;
    this.areFloats = false;
    let areFloats = true;
    for (let i: u32 = 0; i < count; i++) {
      const known = <u32>this.count;
      if (i == PROBES && known > PROBES - REPEATS_MIN) return false;
      const value = load<f64>(ptr + i * stride);
      const index = this.firstFrom(value);
      if (F64.isNaN(value) || (index < known && this.valueAt(index) == value)) continue;
      if (known == LEVELS_MAX) return false;
      const cell = this.base + (index << 3);
      memory.copy(cell + 8, cell, (known - index) << 3);
      store<f64>(cell, value);
      this.count++;
      areFloats = areFloats && <f64>(<f32>value) == value;
    }
    for (let index: u32 = 0; areFloats && index < <u32>this.count; index++) {
      store<f32>(this.base + (index << 2), <f32>this.valueAt(index));
    }
    this.areFloats = areFloats;
    return true;
  }

  /** Returns the index of the first level that is not below `value`, or `count`. */
  private firstFrom(value: f64): u32 {
    let low: u32 = 0;
    let high = <u32>this.count;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.valueAt(middle) < value) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
