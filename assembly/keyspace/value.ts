/**
 * Generic operations (count, size, free, copy) on values that are allocated separately from their key's entry. Each one
 * dispatches to the implementation for the value's type.
 */

import { Encoding, ValueType } from "../abi";
import { alloc, canAllocate, free, usableSize } from "../base/memory";
import { bloomBytes, bloomCopy, bloomFree } from "../structures/bloom/filter";
import { hashBytes, hashCopy, hashCount, hashFreeSome } from "../structures/hash/value";
import { jsonBytes, jsonCopy, jsonFree } from "../structures/json/document";
import { listBytes, listCopy, listCount, listFreeSome } from "../structures/list/value";
import { Series, seriesBytes, seriesCopy } from "../structures/series/series";
import { setBytes, setCopy, setCount, setFreeSome } from "../structures/set-value";
import {
  sortedSetBytes,
  sortedSetCopy,
  sortedSetCount,
  sortedSetFreeSome,
} from "../structures/sorted-set/value";
import { streamBytes, streamCopy, streamCount, streamFreeSome } from "../structures/stream/value";

/**
 * Returns the number of elements. A string, JSON document or Bloom filter counts as 1, and a time series as its number
 * of chunks plus 1.
 */
export function valueCount(type: u32, encoding: u32, ptr: usize): u32 {
  if (type == <u32>ValueType.String || type == <u32>ValueType.Json) return 1;
  switch (type) {
    case ValueType.List:
      return listCount(encoding, ptr);
    case ValueType.Set:
      return setCount(encoding, ptr);
    case ValueType.SortedSet:
      return sortedSetCount(encoding, ptr);
    case ValueType.Hash:
      return hashCount(encoding, ptr);
    case ValueType.Stream:
      return streamCount(encoding, ptr);
    case ValueType.Series:
      return Series.at(ptr).chunkCount + 1;
    case ValueType.Bloom:
      return 1;
    default:
      return unreachable();
  }
}

/** Returns the allocated bytes. For large values this is an estimate from `samples` elements (0: all elements). */
export function valueSize(type: u32, encoding: u32, ptr: usize, samples: u32): usize {
  if (type == <u32>ValueType.String) return encoding == <u32>Encoding.Raw ? usableSize(ptr) : 0;
  switch (type) {
    case ValueType.List:
      return listBytes(encoding, ptr, samples);
    case ValueType.Set:
      return setBytes(encoding, ptr, samples);
    case ValueType.SortedSet:
      return sortedSetBytes(encoding, ptr, samples);
    case ValueType.Hash:
      return hashBytes(encoding, ptr, samples);
    case ValueType.Stream:
      return streamBytes(encoding, ptr, samples);
    case ValueType.Series:
      return seriesBytes(ptr, samples);
    case ValueType.Json:
      return jsonBytes(ptr);
    case ValueType.Bloom:
      return bloomBytes(ptr);
    default:
      return unreachable();
  }
}

/** Frees up to `budget` elements and returns their number. When it is less than `budget`, the whole value is freed. */
export function freeSomeOf(type: u32, encoding: u32, ptr: usize, budget: u32): u32 {
  if (type == <u32>ValueType.String || type == <u32>ValueType.Json) {
    if (type == <u32>ValueType.Json) jsonFree(ptr);
    else free(ptr);
    return 1;
  }
  switch (type) {
    case ValueType.List:
      return listFreeSome(encoding, ptr, budget);
    case ValueType.Set:
      return setFreeSome(encoding, ptr, budget);
    case ValueType.SortedSet:
      return sortedSetFreeSome(encoding, ptr, budget);
    case ValueType.Hash:
      return hashFreeSome(encoding, ptr, budget);
    case ValueType.Stream:
      return streamFreeSome(encoding, ptr, budget);
    case ValueType.Series:
      return Series.at(ptr).release(budget);
    case ValueType.Bloom:
      bloomFree(ptr);
      return 1;
    default:
      return unreachable();
  }
}

/** Returns a deep copy of the value, or 0 when memory is short. */
export function copyOf(type: u32, encoding: u32, ptr: usize): usize {
  if (type == <u32>ValueType.Json) return jsonCopy(ptr);
  if (type == <u32>ValueType.String) {
    const size = usableSize(ptr);
    if (!canAllocate(size)) return 0;
    const copy = alloc(size);
    memory.copy(copy, ptr, size);
    return copy;
  }
  switch (type) {
    case ValueType.List:
      return listCopy(encoding, ptr);
    case ValueType.Set:
      return setCopy(encoding, ptr);
    case ValueType.SortedSet:
      return sortedSetCopy(encoding, ptr);
    case ValueType.Hash:
      return hashCopy(encoding, ptr);
    case ValueType.Stream:
      return streamCopy(encoding, ptr);
    case ValueType.Series:
      return seriesCopy(ptr);
    case ValueType.Bloom:
      return bloomCopy(ptr);
    default:
      return unreachable();
  }
}
