/**
 * Saves and loads JSON documents in RDB files. They are values of the module type ReJSON-RL (see `skip.ts`), whose
 * first item is a string.
 *
 *   version 2   the text, and items about an index that are ignored      early RedisJSON 2
 *   version 3   the text                                                 Redis up to 8.6, valkey-json, and Atoll
 *   version 4   CBOR                                                     Redis 8.8
 */
import { Encoding } from "../abi";
import { alloc, canAllocate, free } from "../base/memory";
import { Build } from "../structures/json/build";
import { parseCbor } from "../structures/json/cbor";
import { jsonCopy } from "../structures/json/document";
import { parseJson } from "../structures/json/parse";
import { Fault, resetScratch } from "../structures/json/scratch";
import { Text } from "../structures/json/text";
import { PART_BYTES, writeTextPart } from "../structures/json/text-parts";
import { Json } from "../structures/json/value";
import { Loading } from "./read-value-state";
import { RdbReader, RdbString } from "./reader";
import { SaveCursor, StepLimits } from "./save-cursor";
import { ModuleItem } from "./skip";
import { RdbWriter } from "./writer";

export const JSON_MODULE: u64 = 0x45e25238df912c00;
const OLDEST_VERSION: u32 = 2;
const TEXT_VERSION: u32 = 3;
const CBOR_VERSION: u32 = 4;
/** A larger document is written in parts, and so without compression. */
const COMPRESSED_BYTES_MAX: u32 = 256 << 10;
const PARTS_PER_STEP: u32 = 8;

export function saveJson(cursor: SaveCursor): bool {
  const isSmall =
    cursor.step == 0 && cursor.index == 0 && Json.size(cursor.ptr) <= COMPRESSED_BYTES_MAX;
  if (!(isSmall && saveCompressed(cursor.ptr)) && !saveTextParts(cursor, beginLongText))
    return false;
  RdbWriter.length(ModuleItem.End);
  return true;
}

function beginText(): void {
  RdbWriter.length64(JSON_MODULE + TEXT_VERSION);
  RdbWriter.length(ModuleItem.String);
}

function beginLongText(length: u32): void {
  beginText();
  RdbWriter.length(length);
}

/** Returns false, and writes nothing, when memory is short. */
function saveCompressed(document: usize): bool {
  const length = Text.measureValue(document);
  if (Text.ptr == 0 && !canAllocate(length * 4)) return false;
  const copy: usize = Text.ptr == 0 ? alloc(length) : 0;
  if (copy != 0) Text.copyTo(copy);
  beginText();
  RdbWriter.string(copy != 0 ? copy : Text.ptr, length);
  free(copy);
  return true;
}

/**
 * Goes through the document twice: for the length of its text, which `begin` writes, and for the text. Returns true at
 * the end.
 */
export function saveTextParts(cursor: SaveCursor, begin: (length: u32) => void): bool {
  for (let i: u32 = 0; i < PARTS_PER_STEP; i++) {
    writeTextPart(cursor.ptr, cursor.index, changetype<usize>(cursor));
    if (cursor.step == 0) cursor.at += Text.length;
    else RdbWriter.bytes(Text.ptr, <u32>Text.length);
    cursor.index += PART_BYTES;
    if (cursor.index < Json.size(cursor.ptr)) continue;
    if (cursor.step++ > 0) return true;
    cursor.index = 0;
    begin(<u32>cursor.at);
  }
  // The first pass writes nothing, so no other limit ends its slice.
  StepLimits.elementsLeft = 1;
  return false;
}

/**
 * Returns true also if the version is unknown, or the first item is no valid document. `continueSkipped` reads the
 * rest.
 */
export function beginDocument(version: u32): bool {
  if (version < OLDEST_VERSION || version > CBOR_VERSION) return true;
  if (!RdbReader.hasBytes(1)) return false;
  if (<i32>load<u8>(RdbReader.at) != ModuleItem.String) return true;
  if (!RdbReader.skip(1) || !RdbReader.string(1)) return false;
  const parse = version == CBOR_VERSION ? parseCbor : parseJson;
  const isValid = parse(RdbString.ptr, RdbString.length);
  free(RdbString.owned);
  Loading.encoding = Encoding.Json;
  if (isValid) Loading.ptr = jsonCopy(Build.at(0));
  const lacksMemory = isValid ? Loading.ptr == 0 : Fault.isOfMemory;
  resetScratch();
  return !lacksMemory || RdbReader.outOfMemory();
}
