/** Shared by several list commands. */

import { Encoding, Notify, ValueType } from "../../abi";
import { canAllocate } from "../../base/memory";
import { signalReady } from "../../keyspace/blocking";
import { Database, find } from "../../keyspace/database";
import { setPointer } from "../../keyspace/entry";
import { addEntry, deleteFound, willChange } from "../../keyspace/keyspace";
import { notify } from "../../keyspace/notify";
import { replyArray, replyOutOfMemory } from "../../protocol/reply";
import { QuickNode } from "../../structures/list/node";
import {
  changeBytes,
  deleteRange,
  ListCursor,
  replyHere,
  seek,
  step,
} from "../../structures/list/place";
import { newQuicklist, Quicklist } from "../../structures/list/quicklist";
import { replyElements } from "../../structures/listpack-element";
import { DirtyCount } from "../dirty";
import { isReplyRefused } from "../refused-reply";
import { forgetList, openList } from "./opened";

/** Adds an empty list under a key that was just looked up and not found. Returns the quicklist. */
export function addList(database: Database, keySlot: u32, key: usize, length: u32): usize {
  const e = addEntry(database, keySlot, key, length, ValueType.List, Encoding.Quicklist, -1, 0);
  setPointer(e, Encoding.Quicklist, newQuicklist());
  signalReady(database.index, ValueType.List, key, length);
  return openList(e);
}

/** Sends the notification that elements were popped from the list. Deletes the key if the list is empty. */
export function notifyPopped(
  database: Database,
  keySlot: u32,
  key: usize,
  length: u32,
  tail: bool,
  empty: bool,
): void {
  if (tail) notify(Notify.List, "rpop", database.index, key, length);
  else notify(Notify.List, "lpop", database.index, key, length);
  if (empty) deleteEmptyList(database, keySlot, key, length);
}

/** Deletes a key whose list is empty, or whose elements are all to be removed. */
export function deleteEmptyList(database: Database, keySlot: u32, key: usize, length: u32): void {
  notify(Notify.Generic, "del", database.index, key, length);
  const e = find(database, keySlot, key, length);
  forgetList(e);
  deleteFound(database, keySlot, e);
}

/** Pops up to `wanted` elements and replies them as an array. Returns their number, or 0 if the reply is refused. */
export function popSome(
  database: Database,
  keySlot: u32,
  key: usize,
  keyLength: u32,
  e: usize,
  tail: bool,
  wanted: i64,
): u32 {
  const list = openList(e);
  const count = Quicklist.at(list).count;
  const taken: u32 = wanted > <i64>count ? count : <u32>wanted;
  willChange(database, keySlot, e);
  replyRange(list, tail ? count - taken : 0, taken, tail);
  if (isReplyRefused()) return 0;
  // A list that is removed completely is freed in slices.
  if (taken < count) deleteRange(list, tail ? count - taken : 0, taken);
  notifyPopped(database, keySlot, key, keyLength, tail, taken == count);
  DirtyCount.add(taken);
  return taken;
}

/** Replies `count` elements from index `start` on as an array. With `backwards`, in reverse order. */
export function replyRange(list: usize, start: u32, count: u32, backwards: bool): void {
  replyArray(count);
  if (count == 0) return;
  seek(list, backwards ? start + count - 1 : start);
  if (backwards) {
    while (true) {
      replyHere();
      if (--count == 0) return;
      step(true);
    }
  }
  while (true) {
    const node = QuickNode.at(ListCursor.node);
    const last = min(node.count, ListCursor.offset + count);
    if (node.plain) replyHere();
    else replyElements(ListCursor.p, last - ListCursor.offset, node.end);
    count -= last - ListCursor.offset;
    if (count == 0) return;
    ListCursor.offset = node.count - 1;
    step(false);
  }
}

/**
 * Returns whether there is enough memory to store an element at the position `ListCursor`. Otherwise replies an error.
 */
export function ensureElementMemory(length: u32): bool {
  const bytes = changeBytes() + ((<u64>length) << 1);
  if (bytes < 0xf0000000 && canAllocate(<usize>bytes)) return true;
  replyOutOfMemory();
  return false;
}
