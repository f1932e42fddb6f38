/** Checks the invariants of a hash value, for tests. */
import { Encoding } from "../../abi";
import { free, usableSize } from "../../base/memory";
import { checkDict } from "../dict/check";
import { Dict } from "../dict/layout";
import { dictNext } from "../dict/walk";
import { checkListpack, lpBytes, lpCount, lpFirst } from "../listpack";
import { nameAt } from "../listpack-element";
import { ExpiringTable, NEVER } from "./expiring-fields";
import { countNameUses } from "./field-names";
import { FieldRecord } from "./record";
import { elementsPerField, isPacked, Packed, plainListpack } from "./small-hash";
import { dictOf } from "./value";

export function checkHash(encoding: u32, ptr: usize): bool {
  if (isPacked(encoding)) return checkPacked(encoding, ptr);
  const dict = dictOf(encoding, ptr);
  if (!checkDict(dict)) return false;
  let expiring: u32 = 0;
  let soonest: i64 = NEVER;
  for (let record = dictNext(dict, 0); record != 0; record = dictNext(dict, Dict.at)) {
    if (!FieldRecord.expires(record)) continue;
    if (encoding == <u32>Encoding.HashTable || !isIndexed(ExpiringTable.at(ptr), record))
      return false;
    expiring++;
    soonest = min(soonest, FieldRecord.expireAt(record));
  }
  if (encoding == <u32>Encoding.HashTable) return true;
  const table = ExpiringTable.at(ptr);
  return table.expiring == expiring && table.next <= soonest;
}

function isIndexed(table: ExpiringTable, record: usize): bool {
  const region = table.regionOf(Dict.positionOf(table.dict, record));
  const bound = table.boundOf(region);
  return table.earliestBound <= bound && bound <= FieldRecord.expireAt(record);
}

/** Number of names in the listpacks that were checked so far. */
let namesSeen: i32 = 0;

export function beginHashes(): void {
  namesSeen = 0;
}

/**
 * Returns whether the names have at least as many uses as the checked hashes contain. They may have more: values that
 * wait to be freed still use names.
 */
export function checkNames(): bool {
  return countNameUses() >= namesSeen;
}

/** Returns whether the listpack is valid after its names are replaced by their texts. */
function checkNamed(lp: usize, width: u32): bool {
  if (lpBytes(lp) > usableSize(lp)) return false;
  for (let p = lpFirst(lp); p != 0; p = Packed.next(lp, p, width)) {
    if (nameAt(p) != 0) namesSeen++;
  }
  const plain = plainListpack(lp, width);
  const sound = checkListpack(plain);
  free(plain);
  return sound;
}

function checkPacked(encoding: u32, lp: usize): bool {
  const width = elementsPerField(encoding);
  if (!checkNamed(lp, width) || lpCount(lp) == 0 || lpCount(lp) % width != 0) return false;
  if (width == 2) return true;
  let last: i64 = 1;
  for (let p = lpFirst(lp); p != 0; p = Packed.next(lp, p, 3)) {
    const at = Packed.expiry(lp, p);
    if (last == 0 ? at != 0 : at != 0 && at < last) return false;
    last = at;
  }
  return true;
}
