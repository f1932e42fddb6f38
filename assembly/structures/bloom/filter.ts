/**
 * A scalable Bloom filter (Almeida and others, "Scalable Bloom Filters", 2007): a list of layers, of which only the
 * last accepts new items. Layer sizes and bit positions are computed exactly as in Redis and must never change, because
 * the bit arrays are exchanged with Redis through files.
 *
 *   Filter ── first ──> Layer ── next ──> Layer <── last
 *                       bits              bits
 */
import { alloc, canAllocate, free, usableSize } from "../../base/memory";
import { murmur64 } from "../../base/murmur";

/** Bits of `Filter.options`, as in files. */
export enum FilterOption {
  /** Without it, Redis rounds the size of a new layer up to a power of two. */
  AnySize = 1,
  WideHashes = 4,
  Fixed = 8,
}

/** As much as a string, which a layer is in files. */
export const LAYER_BYTES_MAX: u32 = 512 << 20;
/** Each layer has half the error rate of the one before, and one more position. A double is 0 after 1075 halvings. */
export const LAYERS_MAX: u32 = 1075;
const POSITIONS_MAX: u32 = 1075;
/** Cut to 15 digits, with which the sizes equal those of Redis. */
const LN2_SQUARED: f64 = 0.480453013918201;
const SEED: u64 = 0xc6a4a7935bd1e995;

/** The bits follow. Bit 0 is the lowest of the first byte. */
@unmanaged
export class Layer {
  length: u64;
  bitCount: u64;
  items: u64;
  capacity: u64;
  errorRate: f64;
  bitsPerItem: f64;
  positions: u32;
  /** Not 0 in filters of early versions: positions are then taken modulo this power of two. */
  exponent: u32;
  next: Layer;

  /** A list ends with the address 0. */
  @inline get exists(): bool {
    return changetype<usize>(this) != 0;
  }

  @inline get bitsPtr(): usize {
    return changetype<usize>(this) + LAYER_HEAD_BYTES;
  }
}
export const LAYER_HEAD_BYTES: u32 = 64;
/** The part of a layer's head that is the same on every server. */
export const LAYER_FACTS_BYTES: u32 = 56;
if (offsetof<Layer>("next") != LAYER_FACTS_BYTES) ERROR("a Layer must have no padding");

@unmanaged
export class Filter {
  items: u64;
  layerCount: u32;
  options: u32;
  expansion: u32;
  first: Layer;
  last: Layer;

  @inline static at(ptr: usize): Filter {
    return changetype<Filter>(ptr);
  }

  @inline get isFixed(): bool {
    return (this.options & FilterOption.Fixed) != 0;
  }
}
export const FILTER_HEAD_BYTES: u32 = 32;
export const FILTER_FACTS_BYTES: u32 = 20;
if (offsetof<Filter>("first") != FILTER_FACTS_BYTES) ERROR("a Filter must have no padding");

/**
 * Describes the layer that `newLayer` makes. It has no bits, and is valid only within one step of a command or a load.
 */
export const draft: Layer = changetype<Layer>(memory.data(LAYER_HEAD_BYTES, 16));

/** Fills `draft`. Returns false if there can be no such layer. */
export function draftLayer(capacity: f64, errorRate: f64): bool {
  const bitsPerItem = -Math.log(errorRate) / LN2_SQUARED;
  const length = ceil(max(floor(capacity * bitsPerItem), 1) / 64) * 8;
  if (!(length <= <f64>LAYER_BYTES_MAX)) return false;
  draft.length = <u64>length;
  draft.bitCount = draft.length << 3;
  draft.items = 0;
  draft.capacity = <u64>capacity;
  draft.errorRate = errorRate;
  draft.bitsPerItem = bitsPerItem;
  draft.positions = <u32>ceil(Math.LN2 * bitsPerItem);
  draft.exponent = 0;
  return isValidLayer(draft);
}

/** Returns whether all positions lie within the layer's bytes, and an item takes a bounded time. */
export function isValidLayer(layer: Layer): bool {
  if (layer.length > <u64>LAYER_BYTES_MAX || layer.exponent > 32) return false;
  if (layer.bitCount == 0 || max(layer.bitCount, modulus(layer)) > layer.length << 3) return false;
  if (layer.positions == 0 || layer.positions > POSITIONS_MAX || layer.capacity == 0) return false;
  return layer.errorRate > 0 && layer.errorRate < 1 && layer.bitsPerItem > 0;
}

/**
 * A filter with hashes of 32 bits is refused: with the hashes of this file it would seem to have forgotten its items.
 */
export function isValidFilter(layerCount: u64, options: u64, expansion: u64): bool {
  if (layerCount == 0 || layerCount > <u64>LAYERS_MAX || expansion > <u64>u32.MAX_VALUE)
    return false;
  const optional = <u64>(FilterOption.AnySize | FilterOption.Fixed);
  if ((options & ~optional) != <u64>FilterOption.WideHashes) return false;
  return expansion != 0 || (options & <u64>FilterOption.Fixed) != 0;
}

/** Returns a filter without layers, or null when memory is short. */
export function newFilter(items: u64, options: u32, expansion: u32): Filter | null {
  if (!canAllocate(FILTER_HEAD_BYTES)) return null;
  const ptr = alloc(FILTER_HEAD_BYTES);
  memory.fill(ptr, 0, FILTER_HEAD_BYTES);
  const filter = Filter.at(ptr);
  filter.items = items;
  filter.options = options;
  filter.expansion = expansion;
  return filter;
}

/** Appends a layer like `model`, with the bits at `bitsPtr` (0: none are set). Returns false when memory is short. */
export function addLayer(filter: Filter, model: Layer, bitsPtr: usize): bool {
  const length = <usize>model.length;
  if (!canAllocate(length + LAYER_HEAD_BYTES)) return false;
  const layer = changetype<Layer>(alloc(length + LAYER_HEAD_BYTES));
  memory.copy(changetype<usize>(layer), changetype<usize>(model), LAYER_FACTS_BYTES);
  layer.next = changetype<Layer>(0);
  if (bitsPtr == 0) memory.fill(layer.bitsPtr, 0, length);
  else memory.copy(layer.bitsPtr, bitsPtr, length);
  if (filter.last.exists) filter.last.next = layer;
  else filter.first = layer;
  filter.last = layer;
  filter.layerCount++;
  return true;
}

/**
 * Stands in the last eight bytes of a filter from its header until its last chunk overwrites them. As a part of the
 * bits, the mark reaches files, replicas and copies in any format. A whole filter has it by a chance of 1 in 2^64.
 */
const UNFINISHED_MARK: u64 = 0x9d3f6b1ae4c7d259;

export function markUnfinished(filter: Filter): void {
  const layer = filter.last;
  if (layer.length >= 8) store<u64>(layer.bitsPtr + <usize>layer.length - 8, UNFINISHED_MARK);
}

export function isUnfinished(filter: Filter): bool {
  const layer = filter.last;
  return layer.length >= 8 && load<u64>(layer.bitsPtr + <usize>layer.length - 8) == UNFINISHED_MARK;
}

/** The item that `filterHas` was last asked about: its first position, and the distance to each next one. */
let firstHash: u64 = 0;
let secondHash: u64 = 0;

function modulus(layer: Layer): u64 {
  return layer.exponent == 0 ? layer.bitCount : (<u64>1) << layer.exponent;
}

export function filterHas(filter: Filter, item: usize, length: u32): bool {
  firstHash = murmur64(item, length, SEED);
  secondHash = murmur64(item, length, firstHash);
  for (let layer = filter.first; layer.exists; layer = layer.next) if (layerHas(layer)) return true;
  return false;
}

function layerHas(layer: Layer): bool {
  const bitCount = modulus(layer);
  let hash = firstHash;
  for (let left = layer.positions; left > 0; left--) {
    const bit = <u32>(hash % bitCount);
    if ((<u32>load<u8>(layer.bitsPtr + (bit >> 3)) & (1 << (bit & 7))) == 0) return false;
    hash += secondHash;
  }
  return true;
}

/** Adds the item that `filterHas` has just missed. */
export function addMissed(filter: Filter): void {
  const layer = filter.last;
  const bitCount = modulus(layer);
  let hash = firstHash;
  for (let left = layer.positions; left > 0; left--) {
    const bit = <u32>(hash % bitCount);
    const at = layer.bitsPtr + (bit >> 3);
    store<u8>(at, <u32>load<u8>(at) | (1 << (bit & 7)));
    hash += secondHash;
  }
  layer.items++;
  filter.items++;
}

export function bloomBytes(ptr: usize): usize {
  let bytes = usableSize(ptr);
  for (let layer = Filter.at(ptr).first; layer.exists; layer = layer.next)
    bytes += usableSize(changetype<usize>(layer));
  return bytes;
}

export function bloomFree(ptr: usize): void {
  let layer = Filter.at(ptr).first;
  while (layer.exists) {
    const next = layer.next;
    free(changetype<usize>(layer));
    layer = next;
  }
  free(ptr);
}

/** Returns 0 when memory is short. */
export function bloomCopy(ptr: usize): usize {
  const source = Filter.at(ptr);
  const copy = newFilter(source.items, source.options, source.expansion);
  if (!copy) return 0;
  for (let layer = source.first; layer.exists; layer = layer.next) {
    if (addLayer(copy, layer, layer.bitsPtr)) continue;
    bloomFree(changetype<usize>(copy));
    return 0;
  }
  return changetype<usize>(copy);
}

/** What is stored must pass the checks of a load. */
export function checkBloom(ptr: usize): bool {
  const filter = Filter.at(ptr);
  let count: u32 = 0;
  for (let layer = filter.first; layer.exists; layer = layer.next) {
    if (!isValidLayer(layer) || (!layer.next.exists && layer != filter.last)) return false;
    count++;
  }
  return count == filter.layerCount && isValidFilter(count, filter.options, filter.expansion);
}
