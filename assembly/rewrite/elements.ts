/**
 * Writes lists, sets, sorted sets and hashes as the commands that create them (rewriteListObject and so on in Redis's
 * aof.c). Each function continues at the cursor and returns whether the value is written completely.
 */

import { Encoding } from "../abi";
import { canBorrow, free } from "../base/memory";
import { SaveCursor, StepLimits } from "../rdb/save-cursor";
import { RdbWriter } from "../rdb/writer";
import { FieldRecord } from "../structures/hash/record";
import { plainBytesMax, plainListpack } from "../structures/hash/small-hash";
import { dictOf, hashNextExpiry } from "../structures/hash/value";
import { IntSet } from "../structures/intset";
import { completeListpack, QuickNode } from "../structures/list/node";
import { viewList } from "../structures/list/packed";
import { Quicklist } from "../structures/list/quicklist";
import { lpFirst, lpNext } from "../structures/listpack";
import { LpElement, lpRead } from "../structures/listpack-element";
import { PackedSet } from "../structures/packed-set";
import { MEMBER_HEADER } from "../structures/set-value";
import { listpackBytesMax, listpackOfPack } from "../structures/sorted-set/redis-listpack";
import { MemberRecord, OrderedSet } from "../structures/sorted-set/tree-node";
import { lastLeaf, leafBefore, leafCount, recordAt } from "../structures/sorted-set/tree-search";
import { CommandWriter } from "./command-writer";
import { addExpiry, endExpiries } from "./field-expiries";

export function rewriteList(cursor: SaveCursor): bool {
  if (cursor.step == 0) {
    cursor.step = 1;
    cursor.node = Quicklist.at(viewList(cursor.encoding, cursor.ptr)).head;
  }
  let ends = false;
  while (cursor.node != 0 && !ends) {
    const node = QuickNode.at(cursor.node);
    cursor.node = node.next;
    ends = writeListNode(node);
  }
  CommandWriter.end();
  return !ends;
}

/** Returns whether the step must end after this node. */
function writeListNode(node: QuickNode): bool {
  if (node.plain) {
    CommandWriter.element("RPUSH");
    CommandWriter.bytes(node.listpack, node.bytes);
    return CommandWriter.endElement();
  }
  const lp = completeListpack(node);
  let ends = false;
  for (let p = lpFirst(lp); p != 0; p = lpNext(lp, p)) {
    CommandWriter.element("RPUSH");
    CommandWriter.listpackElement(p);
    ends = CommandWriter.endElement() || ends;
  }
  return ends;
}

export function rewriteSet(cursor: SaveCursor): bool {
  const ptr = cursor.ptr;
  const isIntSet = cursor.encoding == <u32>Encoding.IntSet;
  while (true) {
    if (isIntSet) {
      if (cursor.index == IntSet.count(ptr)) break;
      CommandWriter.element("SADD");
      CommandWriter.int(IntSet.get(ptr, cursor.index));
      cursor.index++;
    } else if (cursor.encoding == <u32>Encoding.Listpack) {
      if (cursor.index == PackedSet.count(ptr)) break;
      CommandWriter.element("SADD");
      CommandWriter.bytes(
        PackedSet.textAt(ptr, cursor.index),
        PackedSet.lengthAt(ptr, cursor.index),
      );
      cursor.index++;
    } else {
      const record = cursor.next(ptr);
      if (record == 0) break;
      CommandWriter.element("SADD");
      CommandWriter.bytes(record + MEMBER_HEADER, load<u32>(record));
    }
    if (CommandWriter.endElement()) return false;
  }
  CommandWriter.end();
  return true;
}

/** A big set is written from its end, so that loading it always inserts at the front. */
export function rewriteSortedSet(cursor: SaveCursor): bool {
  if (cursor.encoding == <u32>Encoding.Listpack) {
    writePack(cursor.ptr);
    return true;
  }
  if (cursor.step == 0) {
    cursor.step = 1;
    cursor.node = lastLeaf(OrderedSet.at(cursor.ptr));
    cursor.index = cursor.node == 0 ? 0 : leafCount(cursor.node);
  }
  while (cursor.node != 0) {
    while (cursor.index > 0) {
      const record = recordAt(cursor.node, --cursor.index);
      CommandWriter.element("ZADD");
      CommandWriter.score(MemberRecord.score(record));
      CommandWriter.bytes(MemberRecord.member(record), MemberRecord.length(record));
      if (CommandWriter.endElement()) return false;
    }
    cursor.node = leafBefore(cursor.node);
    if (cursor.node != 0) cursor.index = leafCount(cursor.node);
  }
  CommandWriter.end();
  return true;
}

function writePack(pack: usize): void {
  if (!canBorrow(listpackBytesMax(pack))) {
    RdbWriter.failed = true;
    return;
  }
  const lp = listpackOfPack(pack);
  let p = lpFirst(lp);
  while (p != 0) {
    const score = lpNext(lp, p);
    CommandWriter.element("ZADD");
    CommandWriter.listpackElement(score);
    CommandWriter.listpackElement(p);
    CommandWriter.endElement();
    p = lpNext(lp, score);
  }
  CommandWriter.end();
  free(lp);
}

/** Steps of writing a table. */
enum HashStep {
  Fields = 0,
  Expiries = 1,
}

/** The expiry times of fields follow when all fields are written. */
export function rewriteHash(cursor: SaveCursor): bool {
  const encoding = cursor.encoding;
  if (encoding == <u32>Encoding.Listpack || encoding == <u32>Encoding.ListpackEx) {
    writeSmallHash(cursor.ptr, encoding == <u32>Encoding.ListpackEx ? 3 : 2);
    return true;
  }
  const dict = dictOf(encoding, cursor.ptr);
  if (cursor.step == HashStep.Fields) {
    if (!writeFields(cursor, dict)) return false;
    cursor.step = HashStep.Expiries;
    cursor.at = 0;
  }
  if (encoding == <u32>Encoding.HashTable) return true;
  return hashNextExpiry(encoding, cursor.ptr) == i64.MAX_VALUE || writeExpiries(cursor, dict);
}

function writeFields(cursor: SaveCursor, dict: usize): bool {
  for (let record = cursor.next(dict); record != 0; record = cursor.next(dict)) {
    CommandWriter.element("HMSET");
    CommandWriter.bytes(FieldRecord.fieldPtr(record), FieldRecord.fieldLength(record));
    CommandWriter.bytes(FieldRecord.valuePtr(record), FieldRecord.valueLength(record));
    if (CommandWriter.endElement()) return false;
  }
  CommandWriter.end();
  return true;
}

function writeExpiries(cursor: SaveCursor, dict: usize): bool {
  let ends = false;
  while (!ends) {
    const record = cursor.next(dict);
    if (record == 0) break;
    const at = FieldRecord.expireAt(record);
    if (at != 0) addExpiry(at, FieldRecord.fieldPtr(record), FieldRecord.fieldLength(record));
    ends = StepLimits.countElement();
  }
  endExpiries();
  return !ends;
}

function writeSmallHash(named: usize, width: u32): void {
  if (!canBorrow(plainBytesMax(named, width))) {
    RdbWriter.failed = true;
    return;
  }
  const lp = plainListpack(named, width);
  let p = lpFirst(lp);
  while (p != 0) {
    const value = lpNext(lp, p);
    CommandWriter.element("HMSET");
    CommandWriter.listpackElement(p);
    CommandWriter.listpackElement(value);
    CommandWriter.endElement();
    p = lpNext(lp, value);
    if (p != 0 && width == 3) p = lpNext(lp, p);
  }
  CommandWriter.end();
  if (width == 3) writeSmallExpiries(lp);
  free(lp);
}

/** In this listpack an expiry time follows each value; 0: none. */
function writeSmallExpiries(lp: usize): void {
  let p = lpFirst(lp);
  while (p != 0) {
    const expiry = lpNext(lp, lpNext(lp, p));
    lpRead(expiry);
    const expires = LpElement.isInteger && LpElement.value != 0;
    if (expires) {
      const at = LpElement.value;
      lpRead(p);
      addExpiry(at, LpElement.ptr, LpElement.length);
    }
    p = lpNext(lp, expiry);
  }
  endExpiries();
}
