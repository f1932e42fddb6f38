/**
 * Digests lists, sets, sorted sets and hashes. Each function continues at the cursor, and returns whether it has
 * finished.
 */

import { Encoding } from "../abi";
import { SaveCursor } from "../rdb/save-cursor";
import { FieldRecord } from "../structures/hash/record";
import { dictOf } from "../structures/hash/value";
import { IntSet } from "../structures/intset";
import { completeListpack, QuickNode } from "../structures/list/node";
import { viewList } from "../structures/list/packed";
import { Quicklist } from "../structures/list/quicklist";
import { lpFirst, lpNext } from "../structures/listpack";
import { encodedSize, LpElement, lpGet } from "../structures/listpack-element";
import { PackedSet } from "../structures/packed-set";
import { MEMBER_HEADER } from "../structures/set-value";
import { Pack } from "../structures/sorted-set/small-sorted-set";
import { MemberRecord, OrderedSet } from "../structures/sorted-set/tree-node";
import { lastLeaf, leafBefore, leafCount, recordAt } from "../structures/sorted-set/tree-search";
import { hashInteger } from "./bytes";
import { combine, Digest, hashBytes, hashDouble, hashElement } from "./hash";

export function digestList(cursor: SaveCursor): bool {
  if (cursor.step++ == 0) cursor.node = Quicklist.at(viewList(cursor.encoding, cursor.ptr)).head;
  while (cursor.node != 0) {
    const node = QuickNode.at(cursor.node);
    cursor.node = node.next;
    if (node.plain) Digest.append(hashBytes(node.listpack, node.bytes));
    else {
      const lp = completeListpack(node);
      for (let p = lpFirst(lp); p != 0; p = lpNext(lp, p)) Digest.append(hashElement(p));
    }
    if (Digest.endsStep()) return false;
  }
  return true;
}

export function digestSet(cursor: SaveCursor): bool {
  const ptr = cursor.ptr;
  if (cursor.encoding == <u32>Encoding.IntSet) {
    for (let index: u32 = 0; index < IntSet.count(ptr); index++)
      Digest.include(hashInteger(IntSet.get(ptr, index)));
    return true;
  }
  if (cursor.encoding == <u32>Encoding.Listpack) {
    let text = PackedSet.texts(ptr);
    for (let index: u32 = 0; index < PackedSet.count(ptr); index++) {
      Digest.include(hashBytes(text, PackedSet.lengthAt(ptr, index)));
      text += PackedSet.lengthAt(ptr, index);
    }
    return true;
  }
  for (let record = cursor.next(ptr); record != 0; record = cursor.next(ptr)) {
    Digest.include(hashBytes(record + MEMBER_HEADER, load<u32>(record)));
    if (Digest.endsStep()) return false;
  }
  return true;
}

export function digestSortedSet(cursor: SaveCursor): bool {
  const ptr = cursor.ptr;
  if (cursor.encoding == <u32>Encoding.Listpack) {
    let member = Pack.members(ptr);
    for (let index: u32 = 0; index < Pack.count(ptr); index++) {
      Digest.include(combine(hashElement(member), hashDouble(Pack.score(ptr, index))));
      member += encodedSize(member);
    }
    return true;
  }
  if (cursor.step++ == 0) cursor.node = lastLeaf(OrderedSet.at(ptr));
  while (cursor.node != 0) {
    while (cursor.index < leafCount(cursor.node)) {
      const record = recordAt(cursor.node, cursor.index++);
      const member = hashBytes(MemberRecord.member(record), MemberRecord.length(record));
      Digest.include(combine(member, hashDouble(MemberRecord.score(record))));
      if (Digest.endsStep()) return false;
    }
    cursor.node = leafBefore(cursor.node);
    cursor.index = 0;
  }
  return true;
}

export function digestHash(cursor: SaveCursor): bool {
  const encoding = cursor.encoding;
  if (encoding == <u32>Encoding.Listpack || encoding == <u32>Encoding.ListpackEx) {
    digestSmallHash(cursor.ptr, encoding == <u32>Encoding.ListpackEx);
    return true;
  }
  const dict = dictOf(encoding, cursor.ptr);
  for (let record = cursor.next(dict); record != 0; record = cursor.next(dict)) {
    includeField(
      hashBytes(FieldRecord.fieldPtr(record), FieldRecord.fieldLength(record)),
      hashBytes(FieldRecord.valuePtr(record), FieldRecord.valueLength(record)),
      encoding == <u32>Encoding.HashTableEx ? FieldRecord.expireAt(record) : 0,
    );
    if (Digest.endsStep()) return false;
  }
  return true;
}

function digestSmallHash(lp: usize, hasExpiries: bool): void {
  for (let p = lpFirst(lp); p != 0; p = lpNext(lp, p)) {
    const field = hashElement(p);
    p = lpNext(lp, p);
    const value = hashElement(p);
    if (hasExpiries) {
      p = lpNext(lp, p);
      lpGet(p);
    }
    includeField(field, value, hasExpiries ? LpElement.value : 0);
  }
}

/** An expiry time of 0 means that the field has none. */
function includeField(field: u64, value: u64, expireAt: i64): void {
  if (expireAt == 0 || expireAt > Digest.expiredAt)
    Digest.include(combine(combine(field, value), expireAt));
}
