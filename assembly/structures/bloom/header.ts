/**
 * The first chunk of BF.SCANDUMP, which describes a filter without its bits. Numbers are little endian, without
 * padding.
 *
 *   filter       items 8 | layers 4 | options 4 | expansion 4
 *   each layer   bytes 8 | bits 8 | items 8 | error rate 8 | bits per item 8 | positions 4 | capacity 8 | exponent 1
 */
import {
  addLayer,
  bloomFree,
  draft,
  FILTER_FACTS_BYTES,
  Filter,
  isValidFilter,
  isValidLayer,
  newFilter,
} from "./filter";

const RECORD_BYTES: u32 = 53;

export function headerLength(filter: Filter): u32 {
  return FILTER_FACTS_BYTES + filter.layerCount * RECORD_BYTES;
}

export function writeFilterHeader(filter: Filter, target: usize): void {
  memory.copy(target, changetype<usize>(filter), FILTER_FACTS_BYTES);
  let at = target + FILTER_FACTS_BYTES;
  for (let layer = filter.first; layer.exists; layer = layer.next) {
    store<u64>(at, layer.length);
    store<u64>(at, layer.bitCount, 8);
    store<u64>(at, layer.items, 16);
    store<f64>(at, layer.errorRate, 24);
    store<f64>(at, layer.bitsPerItem, 32);
    store<u32>(at, layer.positions, 40);
    store<u64>(at, layer.capacity, 44);
    store<u8>(at, layer.exponent, 52);
    at += RECORD_BYTES;
  }
}

function readDraft(header: usize, index: u32): void {
  const at = header + FILTER_FACTS_BYTES + index * RECORD_BYTES;
  draft.length = load<u64>(at);
  draft.bitCount = load<u64>(at, 8);
  draft.items = load<u64>(at, 16);
  draft.errorRate = load<f64>(at, 24);
  draft.bitsPerItem = load<f64>(at, 32);
  draft.positions = load<u32>(at, 40);
  draft.capacity = load<u64>(at, 44);
  draft.exponent = load<u8>(at, 52);
}

/** Returns how many bytes the layers of a header take; 0: it is invalid. */
export function measureHeader(header: usize, length: u32): u64 {
  if (length < FILTER_FACTS_BYTES) return 0;
  const facts = Filter.at(header);
  if (!isValidFilter(facts.layerCount, facts.options, facts.expansion)) return 0;
  if (length != headerLength(facts)) return 0;
  let bytes: u64 = 0;
  for (let i: u32 = 0; i < facts.layerCount; i++) {
    readDraft(header, i);
    if (!isValidLayer(draft)) return 0;
    bytes += draft.length;
  }
  return bytes;
}

/** Returns the filter of a valid header, with no bit set; null when memory is short. */
export function filterOfHeader(header: usize): Filter | null {
  const facts = Filter.at(header);
  const filter = newFilter(facts.items, facts.options, facts.expansion);
  if (!filter) return null;
  for (let i: u32 = 0; i < facts.layerCount; i++) {
    readDraft(header, i);
    if (addLayer(filter, draft, 0)) continue;
    bloomFree(changetype<usize>(filter));
    return null;
  }
  return filter;
}
