/**
 * Reads hash values of RDB files. In the formats of Redis, an expiry time of 0 means none:
 *
 *   Hash                  count, { field, value }
 *   HashZipmap, HashZiplist, HashListpack
 *                         fields and values in one string
 *   HashMetadata          u64 soonest expiry, count, { expiry - soonest + 1 or 0, field, value }
 *   HashMetadataPreGa     count, { expiry, field, value }
 *   HashListpackEx        u64 soonest expiry, a listpack of fields, values and expiry times, sorted by expiry time
 *   HashListpackExPreGa   only that listpack
 *   HashTemplateListpack  a listpack: the number of a template (hash-template.ts), values
 *   HashTemplateArray     the number of a template, values
 *   ValkeyHash            count, { field, value, i64 expiry or -1 }
 */
import { Encoding } from "../abi";
import { Settings } from "../base/frame";
import { canAllocate, free } from "../base/memory";
import { Setting } from "../settings";
import { dictFind, dictInsertSearched, dictNew } from "../structures/dict/dict";
import { ExpiringTable } from "../structures/hash/expiring-fields";
import { CurrentHash, hashToTable } from "../structures/hash/fields";
import { newFieldRecord, RECORD_FIELD } from "../structures/hash/record";
import { elementsPerField, isPacked, Packed, withNames } from "../structures/hash/small-hash";
import { hashCount, hashFreeSome } from "../structures/hash/value";
import {
  lpAppend,
  lpBytes,
  lpCopy,
  lpCount,
  lpFind,
  lpFirst,
  lpNext,
  lpSafeToAdd,
  lpValid,
  newListpack,
} from "../structures/listpack";
import { LpElement, lpGet, lpRead } from "../structures/listpack-element";
import { lpRepeats } from "../structures/listpack-repeats";
import { RdbType } from "./format";
import { HashTemplates } from "./hash-template";
import { Loading } from "./read-value-state";
import { RdbReader, RdbString } from "./reader";
import { copyIfExpected, expectFieldsOf } from "./similar-hashes";
import { listpackOfZiplist } from "./ziplist";
import { listpackOfZipmap } from "./zipmap";

/** The latest expiry time that a hash may have: 48 bits, as in Redis 7.4. */
const LATEST: u64 = 0xffffffffffff;
/** The most bytes that a record and its place in the dict take in addition to the field and the value. */
const RECORD_SLACK: usize = 64;

/** Begins reading a value of the RDB type: see `Loading` in read-value-state.ts. */
export function beginHash(type: u32): bool {
  switch (type) {
    case RdbType.Hash:
    case RdbType.HashMetadataPreGa:
    case RdbType.ValkeyHash:
      return RdbReader.length() && beginFields(RdbReader.value, 0);
    case RdbType.HashMetadata: {
      if (!RdbReader.skip(8)) return false;
      const soonest = load<u64>(RdbReader.at - 8);
      return RdbReader.length() && beginFields(RdbReader.value, soonest);
    }
    case RdbType.HashTemplateArray: {
      if (!RdbReader.length()) return false;
      const template = HashTemplates.find(RdbReader.value);
      return template == 0 ? RdbReader.corrupt() : beginFields(load<u32>(template), template + 4);
    }
    case RdbType.HashListpackEx:
      return RdbReader.skip(8) && readBlob();
    default:
      return readBlob();
  }
}

/** Creates the value. `state` is for `continueHash`: the soonest expiry time, or the next name of the template. */
function beginFields(count: u64, state: u64): bool {
  if (!canAllocate(1024)) return RdbReader.outOfMemory();
  Loading.left = count;
  Loading.state = state;
  const type = Loading.rdbType;
  const mayExpire = type != <u32>RdbType.Hash && type != <u32>RdbType.HashTemplateArray;
  if (mayExpire) {
    Loading.encoding = Encoding.HashTableEx;
    Loading.ptr = changetype<usize>(ExpiringTable.of(dictNew(RECORD_FIELD)));
  } else if (<f64>count <= Settings.value(Setting.HashMaxListpackEntries)) {
    Loading.encoding = Encoding.Listpack;
    Loading.ptr = newListpack(64);
  } else {
    Loading.encoding = Encoding.HashTable;
    Loading.ptr = dictNew(RECORD_FIELD);
  }
  return true;
}

/** When the field that is being read expires; 0: never. */
let fieldExpiry: u64 = 0;

/** Reads one more field. */
export function continueHash(): bool {
  if (Loading.rdbType == <u32>RdbType.HashTemplateArray) return readTemplateValue();
  if (!readExpiryBefore() || !RdbReader.string(0)) return false;
  const field = RdbString.ptr;
  const length = RdbString.length;
  const owned = RdbString.owned;
  if (!RdbReader.string(1)) {
    free(owned);
    return false;
  }
  const valueOwned = RdbString.owned;
  const added =
    readExpiryAfter() && addField(field, length, RdbString.ptr, RdbString.length, <i64>fieldExpiry);
  free(owned);
  free(valueOwned);
  return added;
}

/** Reads the expiry time that Redis 7.4 stores before a field. */
function readExpiryBefore(): bool {
  fieldExpiry = 0;
  const type = Loading.rdbType;
  if (type != <u32>RdbType.HashMetadata && type != <u32>RdbType.HashMetadataPreGa) return true;
  if (!RdbReader.length()) return false;
  const stored = RdbReader.value;
  if (stored == 0) return true;
  if (stored > LATEST || Loading.state > LATEST) return RdbReader.corrupt();
  fieldExpiry = type == <u32>RdbType.HashMetadata ? Loading.state + stored - 1 : stored;
  return fieldExpiry == 0 || fieldExpiry > LATEST ? RdbReader.corrupt() : true;
}

/** Reads the expiry time that Valkey stores after a value. It may be any i64. */
function readExpiryAfter(): bool {
  if (Loading.rdbType != <u32>RdbType.ValkeyHash) return true;
  const at = RdbReader.at;
  if (!RdbReader.skip(8)) return false;
  const stored = load<i64>(at);
  if (stored != -1) fieldExpiry = min<u64>(<u64>max<i64>(stored, 1), LATEST);
  return true;
}

/** Reads one more value of a hash with a template. `Loading.state` is the address of its name. */
function readTemplateValue(): bool {
  const name = <usize>Loading.state;
  const length = load<u32>(name);
  if (!RdbReader.string(1)) return false;
  const added = addField(name + 4, length, RdbString.ptr, RdbString.length, 0);
  free(RdbString.owned);
  if (added) Loading.state += 4 + <u64>length;
  return added;
}

function addField(
  field: usize,
  fieldLength: u32,
  value: usize,
  valueLength: u32,
  expireAt: i64,
): bool {
  const bytes = <usize>fieldLength + valueLength + RECORD_SLACK;
  const packed = Loading.encoding == <u32>Encoding.Listpack;
  const have = packed ? lpBytes(Loading.ptr) : 0;
  if (!canAllocate(bytes + (have << 2))) return RdbReader.outOfMemory();
  if (packed) {
    const most = Settings.value(Setting.HashMaxListpackValue);
    const fits = <f64>fieldLength <= most && <f64>valueLength <= most;
    if (fits && lpSafeToAdd(Loading.ptr, bytes)) {
      return addPacked(field, fieldLength, value, valueLength);
    }
    CurrentHash.open(Loading.encoding, Loading.ptr);
    hashToTable();
    Loading.ptr = CurrentHash.ptr;
    Loading.encoding = CurrentHash.encoding;
  }
  const expiring = Loading.encoding == <u32>Encoding.HashTableEx;
  const dict = expiring ? ExpiringTable.at(Loading.ptr).dict : Loading.ptr;
  if (dictFind(dict, field, fieldLength) != 0) return RdbReader.corrupt();
  dictInsertSearched(dict, newFieldRecord(field, fieldLength, value, valueLength, expireAt));
  if (expireAt != 0) {
    const table = ExpiringTable.at(Loading.ptr);
    table.expiring++;
    table.noteFound(expireAt);
  }
  return true;
}

function addPacked(field: usize, fieldLength: u32, value: usize, valueLength: u32): bool {
  const lp = Loading.ptr;
  if (lpFind(lp, lpFirst(lp), field, fieldLength, 1) != 0) return RdbReader.corrupt();
  Loading.ptr = Packed.append(lp, field, fieldLength, value, valueLength, 2);
  return true;
}

/** Reads a value that is one string: a listpack, or an older format. */
function readBlob(): bool {
  if (!RdbReader.string(1)) return false;
  const length = RdbString.length;
  const owned = RdbString.owned;
  const whole = canAllocate(<usize>length * 4 + 1024)
    ? takeExpected(RdbString.ptr, length) || (takeBlob(RdbString.ptr, length) && fitBlob())
    : RdbReader.outOfMemory();
  free(owned);
  if (whole) return true;
  // A listpack has no names yet, and may end with an incomplete field.
  if (isPacked(Loading.encoding)) free(Loading.ptr);
  else if (Loading.ptr != 0) hashFreeSome(Loading.encoding, Loading.ptr, u32.MAX_VALUE);
  Loading.ptr = 0;
  return false;
}

function takeExpected(ptr: usize, length: u32): bool {
  const expires = Loading.rdbType == <u32>RdbType.HashListpackEx;
  if (!expires && Loading.rdbType != <u32>RdbType.HashListpack) return false;
  Loading.encoding = expires ? Encoding.ListpackEx : Encoding.Listpack;
  const fieldsMax = Settings.value(Setting.HashMaxListpackEntries);
  Loading.ptr = copyIfExpected(ptr, length, elementsPerField(Loading.encoding), fieldsMax);
  if (Loading.ptr != 0 && expires && !inOrder(Loading.ptr)) {
    hashFreeSome(Loading.encoding, Loading.ptr, u32.MAX_VALUE);
    Loading.ptr = 0;
  }
  return Loading.ptr != 0;
}

/** Converts the string to a listpack. Does not check its elements. */
function takeBlob(ptr: usize, length: u32): bool {
  Loading.encoding = Encoding.Listpack;
  switch (Loading.rdbType) {
    case RdbType.HashZipmap:
      Loading.ptr = listpackOfZipmap(ptr, length);
      break;
    case RdbType.HashZiplist:
      Loading.ptr = listpackOfZiplist(ptr, length);
      break;
    case RdbType.HashListpackEx:
    case RdbType.HashListpackExPreGa:
      Loading.encoding = Encoding.ListpackEx;
      if (lpValid(ptr, length, true)) Loading.ptr = lpCopy(ptr, length);
      break;
    case RdbType.HashTemplateListpack:
      return lpValid(ptr, length, true) ? nameValues(ptr) : RdbReader.corrupt();
    default:
      if (lpValid(ptr, length, true)) Loading.ptr = lpCopy(ptr, length);
  }
  return Loading.ptr != 0 ? true : RdbReader.corrupt();
}

/** Creates a listpack of fields and values from one with a template's number and the values. */
function nameValues(values: usize): bool {
  let p = lpFirst(values);
  if (p == 0) return RdbReader.corrupt();
  lpGet(p);
  const template = LpElement.isInteger ? HashTemplates.find(<u64>LpElement.value) : 0;
  if (template == 0 || lpCount(values) != load<u32>(template) + 1) return RdbReader.corrupt();
  if (!canAllocate(lpBytes(values) * 2 + (HashTemplates.bytes(template) << 1))) {
    return RdbReader.outOfMemory();
  }
  let lp = newListpack(lpBytes(values) + HashTemplates.bytes(template));
  let name = template + 4;
  for (p = lpNext(values, p); p != 0; p = lpNext(values, p)) {
    const length = load<u32>(name);
    lp = lpAppend(lp, name + 4, length);
    lpRead(p);
    lp = lpAppend(lp, LpElement.ptr, LpElement.length);
    name += 4 + length;
  }
  Loading.ptr = lp;
  return true;
}

/** Checks the fields, and converts the value to a table if it is too large for a listpack. */
function fitBlob(): bool {
  const width = elementsPerField(Loading.encoding);
  const lp = Loading.ptr;
  const elements = lpCount(lp);
  if (elements % width != 0) return RdbReader.corrupt();
  if (width == 3 && !inOrder(lp)) return RdbReader.corrupt();
  const tooMany = <f64>(elements / width) > Settings.value(Setting.HashMaxListpackEntries);
  const isZipmap = Loading.rdbType == <u32>RdbType.HashZipmap;
  const longest = isZipmap ? longestElement(lp) : 0;
  if (tooMany || <f64>longest > Settings.value(Setting.HashMaxListpackValue)) {
    return makeTable(elements / width);
  }
  if (lpRepeats(lp, width - 1)) return RdbReader.corrupt();
  Loading.ptr = withNames(lp, width);
  expectFieldsOf(Loading.ptr, width);
  return true;
}

/** Converts the listpack to a table, which must have `fields` fields: fewer mean that a field occurs twice. */
function makeTable(fields: u32): bool {
  if (!canAllocate(lpBytes(Loading.ptr) * 8 + ((<usize>fields) << 6)))
    return RdbReader.outOfMemory();
  CurrentHash.open(Loading.encoding, Loading.ptr);
  hashToTable();
  Loading.encoding = CurrentHash.encoding;
  Loading.ptr = CurrentHash.ptr;
  return hashCount(CurrentHash.encoding, CurrentHash.ptr) == fields ? true : RdbReader.corrupt();
}

/** Returns whether all expiry times are valid and in order, with the fields that do not expire at the end. */
function inOrder(lp: usize): bool {
  let last: u64 = 1;
  for (let p = lpFirst(lp); p != 0; p = lpNext(lp, p)) {
    p = lpNext(lp, lpNext(lp, p));
    lpGet(p);
    if (!LpElement.isInteger || <u64>LpElement.value > LATEST) return false;
    const at: u64 = LpElement.value == 0 ? LATEST + 1 : <u64>LpElement.value;
    if (at < last) return false;
    last = at;
  }
  return true;
}

function longestElement(lp: usize): u32 {
  let longest: u32 = 0;
  for (let p = lpFirst(lp); p != 0; p = lpNext(lp, p)) {
    lpRead(p);
    if (LpElement.length > longest) longest = LpElement.length;
  }
  return longest;
}
