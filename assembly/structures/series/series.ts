/**
 * A time series: its options, labels, compaction rules and marks, and an array of its chunks in time order.
 *
 * A series is reference-counted: its "users" are its key and any query that spans several time slices. A series with
 * more than one user is never modified. A write copies it instead, sharing the chunks, so a query sees the data of a
 * single moment.
 */
import { alloc, canAllocateAll, free, resize, usableSize } from "../../base/memory";
import { CHUNK_BYTES_MAX, Chunk } from "./chunk";
import { HOLDS_BYTES, Hold, Holds } from "./holds";
import { LATE_BYTES_MAX, Marks } from "./marks";
import { bitsOfLabels, NAME_HEADER, Name } from "./names";
import { Registry } from "./registry";
import { RULE_BYTES, Rule } from "./rule";

/** What happens to a sample whose time exists. The numbers are those in files. */
export enum Policy {
  None = 0,
  Block = 1,
  Last = 2,
  First = 3,
  Min = 4,
  Max = 5,
  Sum = 6,
}

/** One command writes at most eight chunks of a series. */
export const CHANGE_BYTES: u32 = 8 * CHUNK_BYTES_MAX;

@unmanaged
export class Series {
  count: i64;
  /** The newest sample; zeros if there is none. */
  newest: i64;
  newestValue: f64;
  /** 0: samples stay for ever. */
  retention: i64;
  ignoredTime: i64;
  ignoredValue: f64;
  users: u32;
  /** Its cell in the `Registry`. */
  listedAt: u32;
  key: Name;
  labels: Name;
  /** The `Name` of the series whose rule writes to this one; 0: none. */
  source: usize;
  rules: usize;
  /** Its `Marks`; 0: none. */
  marks: usize;
  /** Its `Holds`; 0: none. */
  holds: usize;
  chunks: usize;
  chunkCount: u32;
  /** This and the encoding are only reported, and written to files. */
  chunkSize: u32;
  isUncompressed: bool;
  policy: u8;

  @inline static at(ptr: usize): Series {
    return changetype<Series>(ptr);
  }

  /** The series owns both names. */
  static make(key: Name, labels: Name): Series {
    const series = Series.at(alloc(offsetof<Series>()));
    memory.fill(series.ptr, 0, offsetof<Series>());
    series.users = 1;
    series.listedAt = Registry.add(series.ptr);
    series.key = key;
    series.setLabels(labels);
    return series;
  }

  @inline get ptr(): usize {
    return changetype<usize>(this);
  }
  /** `newest` and `newestValue`, which have the layout of a `Sample`. */
  @inline get newestPtr(): usize {
    return this.ptr + offsetof<Series>("newest");
  }
  @inline chunkAt(index: u32): Chunk {
    return load<Chunk>(this.chunks + (index << 2));
  }
  @inline setChunk(index: u32, chunk: Chunk): void {
    store<usize>(this.chunks + (index << 2), chunk.ptr);
  }

  /** Returns the index of the first chunk that ends at `time` or later, or `chunkCount`. */
  chunkFrom(time: i64): u32 {
    let low: u32 = 0;
    let high = this.chunkCount;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.chunkAt(middle).lastTime < time) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  insertChunk(index: u32, chunk: Chunk): void {
    const bytes = this.chunkCount << 2;
    if (this.chunks == 0) this.chunks = alloc(4);
    else if (usableSize(this.chunks) == bytes)
      this.chunks = resize(this.chunks, bytes, bytes + (bytes >> 2) + 4);
    const cell = this.chunks + (index << 2);
    memory.copy(cell + 4, cell, bytes - (index << 2));
    this.setChunk(index, chunk);
    this.chunkCount++;
    this.count += chunk.count;
  }

  /** Removes the chunks from `first` to before `end`. */
  removeChunks(first: u32, end: u32): void {
    for (let index = first; index < end; index++) {
      this.count -= this.chunkAt(index).count;
      this.chunkAt(index).release();
    }
    memory.copy(this.chunks + (first << 2), this.chunks + (end << 2), (this.chunkCount - end) << 2);
    this.chunkCount -= end - first;
  }

  setLabels(labels: Name): void {
    free(this.labels.ptr);
    this.labels = labels;
    Registry.setBits(this.listedAt, bitsOfLabels(labels));
  }

  setSource(name: usize): void {
    free(this.source);
    this.source = name;
  }

  addRule(rule: Rule): void {
    let link = this.ptr + offsetof<Series>("rules");
    while (load<usize>(link) != 0) link = load<usize>(link) + offsetof<Rule>("next");
    store<usize>(link, rule.ptr);
  }

  removeRule(rule: Rule): void {
    let link = this.ptr + offsetof<Series>("rules");
    while (load<usize>(link) != rule.ptr) link = load<usize>(link) + offsetof<Rule>("next");
    store<usize>(link, rule.next);
    rule.free();
  }

  /** Returns the address of the rule for this destination, or 0. */
  ruleFor(target: Name): usize {
    return this.ruleNamed(target.bytes, target.length);
  }

  ruleNamed(key: usize, length: u32): usize {
    let at = this.rules;
    while (at != 0 && !Rule.at(at).target.is(key, length)) at = Rule.at(at).next;
    return at;
  }

  get ruleCount(): u32 {
    let count: u32 = 0;
    for (let at = this.rules; at != 0; at = Rule.at(at).next) count++;
    return count;
  }

  /** Returns the memory that is not in chunks. */
  get ownBytes(): usize {
    let bytes: usize =
      offsetof<Series>() + this.key.size + this.labels.size + (this.chunkCount << 2);
    if (this.marks != 0) bytes += Marks.at(this.marks).totalSize;
    if (this.holds != 0) bytes += HOLDS_BYTES;
    if (this.source != 0) bytes += Name.at(this.source).size;
    for (let at = this.rules; at != 0; at = Rule.at(at).next) {
      bytes += RULE_BYTES + Rule.at(at).target.size;
    }
    return bytes;
  }

  /** Returns how much a write allocates because a query uses the series. */
  get copyBytes(): usize {
    return this.users > 1 ? this.ownBytes + Registry.growthBytes(1) : 0;
  }

  /** Returns how much one command may allocate when it copies the series and changes its samples. */
  get changeBytes(): usize {
    const directory = this.chunkCount << 3;
    const marks: u32 = this.marks == 0 ? 0 : Marks.at(this.marks).size + LATE_BYTES_MAX;
    return this.copyBytes + CHANGE_BYTES + directory + marks + HOLDS_BYTES;
  }

  /**
   * Returns a copy that shares the chunks. The caller has checked for `ownBytes`, and for the growth of the registry.
   */
  copy(): Series {
    const copy = Series.make(this.key.copy(), this.labels.copy());
    memory.copy(copy.ptr, this.ptr, offsetof<Series>("users"));
    copy.chunkSize = this.chunkSize;
    copy.isUncompressed = this.isUncompressed;
    copy.policy = this.policy;
    if (this.marks != 0) copy.marks = Marks.at(this.marks).copy().ptr;
    if (this.holds != 0) copy.holds = Holds.at(this.holds).copyFor(copy.ptr).ptr;
    if (this.source != 0) copy.source = Name.at(this.source).copy().ptr;
    for (let at = this.rules; at != 0; at = Rule.at(at).next) copy.addRule(Rule.at(at).copy());
    copy.chunkCount = this.chunkCount;
    copy.chunks = alloc(max<u32>(this.chunkCount, 1) << 2);
    for (let index: u32 = 0; index < this.chunkCount; index++) {
      this.chunkAt(index).users++;
      copy.setChunk(index, this.chunkAt(index));
    }
    return copy;
  }

  dropLinks(): void {
    this.setSource(0);
    while (this.rules != 0) this.removeRule(Rule.at(this.rules));
  }

  dropMarks(): void {
    free(this.marks);
    this.marks = 0;
  }

  get holdCount(): u32 {
    return this.holds == 0 ? 0 : Holds.at(this.holds).count;
  }

  holdAt(index: u32): Hold {
    return Holds.at(this.holds).holdAt(index);
  }

  removeHold(index: u32): void {
    Holds.at(this.holds).remove(index);
    if (this.holdCount == 0) this.dropHolds();
  }

  dropHolds(): void {
    if (this.holds != 0) Holds.at(this.holds).free();
    this.holds = 0;
  }

  /** Ends a use, as `freeSomeOf` describes. The elements are the chunks. */
  release(budget: u32 = u32.MAX_VALUE): u32 {
    if (this.users > 1) {
      this.users--;
      return 0;
    }
    this.dropHolds();
    const some = min(this.chunkCount, budget);
    this.removeChunks(this.chunkCount - some, this.chunkCount);
    if (some == budget) return some;
    Series.at(Registry.remove(this.listedAt)).listedAt = this.listedAt;
    this.dropLinks();
    free(this.marks);
    free(this.key.ptr);
    free(this.labels.ptr);
    free(this.chunks);
    free(this.ptr);
    return some;
  }
}

/** Returns whether there is memory for `bytes` in small pieces, and for one of `longest`. */
export function hasRoom(bytes: usize, longest: usize = 0): bool {
  return canAllocateAll(bytes + longest, max<usize>(longest, CHUNK_BYTES_MAX));
}

/** Gives the series to a key. Under another key it has no rules and no source. Returns false when memory is short. */
export function nameSeries(ptr: usize, key: usize, length: u32): bool {
  const series = Series.at(ptr);
  if (series.key.is(key, length)) return true;
  if (!hasRoom(0, length + NAME_HEADER)) return false;
  series.dropLinks();
  free(series.key.ptr);
  series.key = Name.make(key, length);
  return true;
}

/** The copy has no rules, no source and no marks. Returns 0 when memory is short. */
export function seriesCopy(ptr: usize): usize {
  const series = Series.at(ptr);
  if (!hasRoom(0, series.ownBytes + Registry.growthBytes(1))) return 0;
  const copy = series.copy();
  copy.dropLinks();
  copy.dropMarks();
  return copy.ptr;
}

/** Estimates the chunks' bytes from `samples` of them (0: all). */
export function seriesBytes(ptr: usize, samples: u32): usize {
  const series = Series.at(ptr);
  const count = series.chunkCount;
  if (count == 0) return series.ownBytes;
  const taken = samples == 0 ? count : min(samples, count);
  let bytes: u64 = 0;
  for (let i: u32 = 0; i < taken; i++) {
    bytes += usableSize(series.chunkAt(<u32>((<u64>i * count) / taken)).ptr);
  }
  return series.ownBytes + <usize>((bytes * count) / taken);
}
