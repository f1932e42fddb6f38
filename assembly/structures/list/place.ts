/**
 * A cursor into a quicklist: finds and reads elements, and inserts, replaces or deletes them in the middle of a list
 * (quicklist.c).
 */
import { TimeSlice } from "../../base/time-slices";
import { replyBulk } from "../../protocol/reply";
import { LP_EMPTY } from "../listpack";
import {
  entryBefore,
  LpElement,
  lpEntryBytes,
  lpEntrySize,
  lpEquals,
  lpGet,
  replyElement,
  writePlanned,
} from "../listpack-element";
import {
  END,
  entryAt,
  newPlainNode,
  newQuickNode,
  QuickNode,
  replaceBytes,
  shrinkNode,
} from "./node";
import {
  addNode,
  insertAt,
  linkNode,
  mayMerge,
  needsPlainNode,
  nodeAccepts,
  Quicklist,
  removeNode,
} from "./quicklist";

/** A place in a list. It is valid until the list changes. */
export class ListCursor {
  /** 0: no place. */
  static node: usize = 0;
  static p: usize = 0;
  /** The element's number in its node. */
  static offset: u32 = 0;
}

/** Sets `ListCursor` to the first or the last element. The list must not be empty. */
export function seekEnd(ptr: usize, tail: bool): void {
  const list = Quicklist.at(ptr);
  ListCursor.node = tail ? list.tail : list.head;
  const node = QuickNode.at(ListCursor.node);
  if (node.plain) {
    ListCursor.offset = 0;
    ListCursor.p = node.listpack;
    return;
  }
  ListCursor.offset = tail ? node.count - 1 : 0;
  ListCursor.p = tail ? entryBefore(node.end) : node.first;
}

/** Passing more elements than this may take long. */
const FAR_ELEMENTS: u32 = 1024;

/** Sets `ListCursor` to the element at `index` (0 to count - 1). */
export function seek(ptr: usize, index: u32): void {
  const list = Quicklist.at(ptr);
  const fromTail = index > list.count >> 1;
  let left = fromTail ? list.count - 1 - index : index;
  if (left > FAR_ELEMENTS) TimeSlice.addHeavy();
  let at = fromTail ? list.tail : list.head;
  let node = QuickNode.at(at);
  while (left >= node.count) {
    left -= node.count;
    at = fromTail ? node.previous : node.next;
    node = QuickNode.at(at);
  }
  ListCursor.node = at;
  ListCursor.offset = fromTail ? node.count - 1 - left : left;
  ListCursor.p = node.plain ? node.listpack : entryAt(node, ListCursor.offset);
}

/** Sets `ListCursor` to the first or the last element of a node. Returns false when there is no node. */
function enter(ptr: usize, last: bool): bool {
  ListCursor.node = ptr;
  if (ptr == 0) return false;
  const node = QuickNode.at(ptr);
  ListCursor.offset = last ? node.count - 1 : 0;
  ListCursor.p = node.plain ? node.listpack : last ? entryBefore(node.end) : node.first;
  return true;
}

/** Moves `ListCursor` to the next element towards the tail, or towards the head. Returns false when there is none. */
export function step(backwards: bool): bool {
  const node = QuickNode.at(ListCursor.node);
  if (!backwards) {
    if (++ListCursor.offset < node.count) {
      ListCursor.p += lpEntrySize(ListCursor.p);
      return true;
    }
    return enter(node.next, false);
  }
  if (ListCursor.offset != 0) {
    ListCursor.offset--;
    ListCursor.p = entryBefore(ListCursor.p);
    return true;
  }
  return enter(node.previous, true);
}

/** Reads the element at `ListCursor` into `LpElement`. Does not write the text of an integer. */
export function readHere(): void {
  const node = QuickNode.at(ListCursor.node);
  if (!node.plain) {
    lpGet(ListCursor.p);
    return;
  }
  LpElement.isInteger = false;
  LpElement.ptr = node.listpack;
  LpElement.length = node.bytes;
}

/** Replies with the element at `ListCursor` as a bulk string. */
export function replyHere(): void {
  const node = QuickNode.at(ListCursor.node);
  if (node.plain) replyBulk(node.listpack, node.bytes);
  else replyElement(ListCursor.p);
}

/** Returns whether the element at `ListCursor` equals this text. */
export function equalsHere(element: usize, length: u32): bool {
  const node = QuickNode.at(ListCursor.node);
  if (!node.plain) return lpEquals(ListCursor.p, element, length);
  return node.bytes == length && memory.compare(node.listpack, element, length) == 0;
}

// Changing.

/** Returns how many bytes a change at `ListCursor` may need temporarily, in addition to the element itself. */
export function changeBytes(): u64 {
  return ((<u64>QuickNode.at(ListCursor.node).bytes) << 1) + 65536;
}

/**
 * Deletes an entry. Returns true when it was the last one of its node and the node was removed, too. Otherwise
 * `ListCursor.p` is the address of the entry that followed.
 */
function deleteAt(list: Quicklist, ptr: usize, p: usize): bool {
  const node = QuickNode.at(ptr);
  if (node.count == 1) {
    removeNode(list, ptr);
    return true;
  }
  list.count--;
  node.kindCount--;
  const size = lpEntrySize(p);
  if (p == node.first) {
    node.listpack += size;
    node.bytes -= size;
    p += size;
  } else if (p + size == node.end) {
    node.bytes -= size;
    store<u8>(p, END);
  } else p = replaceBytes(node, p, size, 0);
  const offset = p - node.listpack;
  shrinkNode(node);
  ListCursor.p = node.listpack + offset;
  return false;
}

/** Deletes the element at `ListCursor`. */
export function deleteHere(ptr: usize): void {
  deleteAt(Quicklist.at(ptr), ListCursor.node, ListCursor.p);
}

/**
 * Splits the node at `ListCursor`: moves the entries after the current element, or before it, to a new node. Returns
 * the new node, which is not linked yet.
 */
function splitHere(list: Quicklist, after: bool): usize {
  const node = QuickNode.at(ListCursor.node);
  const cut = after ? ListCursor.p + lpEntrySize(ListCursor.p) : ListCursor.p;
  const from = after ? cut : node.first;
  const length = <u32>((after ? node.end : cut) - from);
  const moved = after ? node.count - ListCursor.offset - 1 : ListCursor.offset;
  const ptr = newQuickNode(<usize>length + LP_EMPTY);
  const part = QuickNode.at(ptr);
  memory.copy(part.first, from, length);
  part.bytes = length + LP_EMPTY;
  part.kindCount = moved;
  store<u8>(part.end, END);
  if (after) {
    node.bytes -= length;
    store<u8>(node.end, END);
  } else {
    node.listpack += length;
    node.bytes -= length;
  }
  node.kindCount -= moved;
  list.count -= moved;
  return ptr;
}

/** Appends the entries of `right` to those of its neighbour `left`, and frees `right`. Returns `left`. */
function merge(list: Quicklist, left: usize, right: usize): usize {
  const a = QuickNode.at(left);
  const b = QuickNode.at(right);
  const length = b.bytes - LP_EMPTY;
  const target = replaceBytes(a, a.end, 0, length);
  memory.copy(target, b.first, length);
  a.kindCount += b.count;
  list.count += b.count;
  removeNode(list, right);
  return left;
}

/** Merges small nodes around a node that was split (_quicklistMergeNodes). */
function mergeAround(list: Quicklist, center: usize): void {
  const previous = QuickNode.at(center).previous;
  const next = QuickNode.at(center).next;
  const beforePrevious: usize = previous == 0 ? 0 : QuickNode.at(previous).previous;
  const afterNext: usize = next == 0 ? 0 : QuickNode.at(next).next;
  if (mayMerge(list, beforePrevious, previous)) merge(list, beforePrevious, previous);
  if (mayMerge(list, next, afterNext)) merge(list, next, afterNext);
  const left = QuickNode.at(center).previous;
  let target = center;
  if (mayMerge(list, left, center)) target = merge(list, left, center);
  const right = QuickNode.at(target).next;
  if (mayMerge(list, target, right)) merge(list, target, right);
}

/** Inserts an element before or after the one at `ListCursor` (_quicklistInsert). */
export function insertHere(ptr: usize, element: usize, length: u32, after: bool): void {
  const list = Quicklist.at(ptr);
  const at = ListCursor.node;
  const node = QuickNode.at(at);
  const atBorder = after ? ListCursor.offset == node.count - 1 : ListCursor.offset == 0;
  if (needsPlainNode(length)) {
    const plain = newPlainNode(element, length);
    if (node.plain || atBorder) {
      linkNode(list, at, plain, after);
      return;
    }
    const part = splitHere(list, after);
    linkNode(list, at, plain, after);
    linkNode(list, plain, part, after);
    return;
  }
  if (nodeAccepts(list, at, length)) {
    insertAt(
      list,
      node,
      after ? ListCursor.p + lpEntrySize(ListCursor.p) : ListCursor.p,
      element,
      length,
    );
    return;
  }
  if (atBorder) {
    const beside = after ? node.next : node.previous;
    if (nodeAccepts(list, beside, length)) {
      const other = QuickNode.at(beside);
      insertAt(list, other, after ? other.first : other.end, element, length);
      return;
    }
    addNode(list, at, element, length, after);
    return;
  }
  const part = splitHere(list, after);
  linkNode(list, at, part, after);
  const other = QuickNode.at(part);
  insertAt(list, other, after ? other.first : other.end, element, length);
  mergeAround(list, at);
}

/** Replaces the element at `ListCursor` (quicklistReplaceEntry). */
export function replaceHere(ptr: usize, element: usize, length: u32): void {
  const list = Quicklist.at(ptr);
  const at = ListCursor.node;
  const node = QuickNode.at(at);
  const large = needsPlainNode(length);
  if (!node.plain && !large) {
    const p = ListCursor.p;
    const size = lpEntryBytes(element, length);
    writePlanned(replaceBytes(node, p, lpEntrySize(p), size), element, length);
    shrinkNode(node);
    return;
  }
  // A plain element always gets a new node, also when it replaces another plain element.
  insertHere(ptr, element, length, true);
  if (node.count == 1) removeNode(list, at);
  else deleteAt(list, at, entryBefore(node.end));
}

/** Deletes `count` elements, beginning at `index`. All of them must exist. */
export function deleteRange(ptr: usize, index: u32, count: u32): void {
  if (count == 0) return;
  const list = Quicklist.at(ptr);
  seek(ptr, index);
  let at = ListCursor.node;
  let offset = ListCursor.offset;
  let p = ListCursor.p;
  while (count > 0) {
    const node = QuickNode.at(at);
    const next = node.next;
    const some = min(node.count - offset, count);
    if (some == node.count) removeNode(list, at);
    else deleteSome(list, node, p, offset, some);
    count -= some;
    at = next;
    offset = 0;
    if (at != 0) p = QuickNode.at(at).first;
  }
}

/** Deletes `count` entries of a node, but not all of them, beginning at `p`, which has number `offset`. */
function deleteSome(list: Quicklist, node: QuickNode, p: usize, offset: u32, count: u32): void {
  let end = p;
  if (offset + count == node.count) end = node.end;
  else for (let i: u32 = 0; i < count; i++) end += lpEntrySize(end);
  replaceBytes(node, p, <u32>(end - p), 0);
  node.kindCount -= count;
  list.count -= count;
  shrinkNode(node);
}

/** Deletes up to `most` elements (0: all) that equal this text, beginning at `ListCursor`. Returns how many. */
export function deleteEqualFromHere(
  ptr: usize,
  element: usize,
  length: u32,
  most: u32,
  backwards: bool,
): u32 {
  const list = Quicklist.at(ptr);
  let deleted: u32 = 0;
  let more = true;
  while (more) {
    if (!equalsHere(element, length)) {
      more = step(backwards);
      continue;
    }
    const node = QuickNode.at(ListCursor.node);
    const beside = backwards ? node.previous : node.next;
    const nodeRemoved = deleteAt(list, ListCursor.node, ListCursor.p);
    if (++deleted == most) break;
    if (nodeRemoved || (backwards ? ListCursor.offset == 0 : ListCursor.offset == node.count)) {
      more = enter(beside, backwards);
    } else if (backwards) {
      ListCursor.offset--;
      ListCursor.p = entryBefore(ListCursor.p);
    }
  }
  return deleted;
}
