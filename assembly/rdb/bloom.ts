/**
 * Saves and loads Bloom filters in RDB files. They are values of the module type MBbloom--, version 4, with these
 * items:
 *
 *   filter       items, layers, options, expansion
 *   each layer   capacity, error rate (double), positions, bits per item (double), bits, exponent, the bits (string),
 *   items
 */
import { Encoding, ValueType } from "../abi";
import { free } from "../base/memory";
import {
  addLayer,
  draft,
  Filter,
  isValidFilter,
  isValidLayer,
  Layer,
  newFilter,
} from "../structures/bloom/filter";
import { ReadItem, WriteItem } from "./module-items";
import { Loading } from "./read-value-state";
import { RdbReader, RdbString } from "./reader";
import { SaveCursor, StepLimits } from "./save-cursor";
import { ModuleItem } from "./skip";
import { RdbWriter } from "./writer";

export const BLOOM_MODULE: u64 = 0x3016e5a289bef800;
const VERSION: u32 = 4;
/** A larger layer is written in pieces of this size, and so without compression. */
const PIECE_BYTES: u32 = 256 << 10;

/** The cursor's `node` is the layer, and `index` the offset in it. */
export function saveBloom(cursor: SaveCursor): bool {
  if (cursor.step == 0) {
    const filter = Filter.at(cursor.ptr);
    cursor.step = 1;
    cursor.node = changetype<usize>(filter.first);
    RdbWriter.length64(BLOOM_MODULE + VERSION);
    WriteItem.unsigned(filter.items);
    WriteItem.unsigned(filter.layerCount);
    WriteItem.unsigned(filter.options);
    WriteItem.unsigned(filter.expansion);
  }
  while (cursor.node != 0) {
    savePiece(cursor, changetype<Layer>(cursor.node));
    if (cursor.node != 0 && StepLimits.countElement()) return false;
  }
  WriteItem.end();
  return true;
}

function savePiece(cursor: SaveCursor, layer: Layer): void {
  const length = <u32>layer.length;
  if (cursor.index == 0) {
    WriteItem.unsigned(layer.capacity);
    WriteItem.double(layer.errorRate);
    WriteItem.unsigned(layer.positions);
    WriteItem.double(layer.bitsPerItem);
    WriteItem.unsigned(layer.bitCount);
    WriteItem.unsigned(layer.exponent);
    RdbWriter.length(ModuleItem.String);
    if (length > PIECE_BYTES) RdbWriter.length(length);
  }
  const piece = min(length - cursor.index, PIECE_BYTES);
  if (length > PIECE_BYTES) RdbWriter.bytes(layer.bitsPtr + cursor.index, piece);
  else RdbWriter.string(layer.bitsPtr, length);
  cursor.index += piece;
  if (cursor.index < length) return;
  WriteItem.unsigned(layer.items);
  cursor.node = changetype<usize>(layer.next);
  cursor.index = 0;
}

/** Reads what precedes the layers. `Loading.ptr` stays 0 for a filter in a form that Atoll does not have. */
export function beginBloom(version: u32): bool {
  if (version != VERSION) return true;
  ReadItem.begin();
  const items = ReadItem.unsigned();
  const layerCount = ReadItem.unsigned();
  const options = ReadItem.unsigned();
  const expansion = ReadItem.unsigned();
  if (!ReadItem.isOk || !isValidFilter(layerCount, options, expansion)) return ReadItem.isOk;
  const filter = newFilter(items, <u32>options, <u32>expansion);
  if (!filter) return RdbReader.outOfMemory();
  Loading.type = ValueType.Bloom;
  Loading.encoding = Encoding.Bloom;
  Loading.ptr = changetype<usize>(filter);
  Loading.left = layerCount + 1;
  return true;
}

/** Reads a layer, or the end. A layer gets its memory only when its bytes have arrived. */
export function continueBloom(): bool {
  ReadItem.begin();
  if (Loading.left == 1) return ReadItem.end();
  draft.capacity = ReadItem.unsigned();
  draft.errorRate = ReadItem.double();
  draft.positions = <u32>ReadItem.atMost(u32.MAX_VALUE);
  draft.bitsPerItem = ReadItem.double();
  draft.bitCount = ReadItem.unsigned();
  draft.exponent = <u32>ReadItem.atMost(u32.MAX_VALUE);
  if (!ReadItem.string()) return false;
  draft.length = RdbString.length;
  draft.items = ReadItem.unsigned();
  const isAdded =
    ReadItem.require(isValidLayer(draft)) &&
    (addLayer(Filter.at(Loading.ptr), draft, RdbString.ptr) || RdbReader.outOfMemory());
  free(RdbString.owned);
  return isAdded;
}
