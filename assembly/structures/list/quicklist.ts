/**
 * Redis's quicklist (quicklist.c): a doubly linked list of nodes. Each node is a listpack of some elements, or one
 * large element by itself. Elements are distributed to nodes exactly as in Redis 7.0, because RDB files and DUMP
 * payloads contain the nodes. This file has the operations at the ends and on the whole list; list/place.ts has those
 * in between.
 *
 *   16 bytes       head | tail | count of elements | i32 fill (list-max-listpack-size when it was made)
 */

import { Settings } from "../../base/frame";
import { alloc, canAllocate, free, usableSize } from "../../base/memory";
import { Setting } from "../../settings";
import { LP_EMPTY } from "../listpack";
import { lpEntryBytes, writePlanned } from "../listpack-element";
import {
  checkNode,
  completeListpack,
  END,
  newPlainNode,
  newQuickNode,
  PLAIN,
  QuickNode,
  replaceBytes,
} from "./node";

/** A node whose size is limited by its number of elements may also have at most this many bytes (SIZE_SAFETY_LIMIT). */
const SAFE_NODE_BYTES: u64 = 8192;
/** Redis adds this to the length of a new element, for its header, when it checks whether a node is full. */
const ENTRY_OVERHEAD: u64 = 8;
/** Redis subtracts this when it adds up the bytes of two nodes. */
const MERGE_OVERHEAD: u32 = 11;
const PACKED_THRESHOLD: f64 = 1073741824;
const FILL_MAX: f64 = 32767;
const FILL_MIN: f64 = -5;
/** A new node gets the same capacity as its neighbour uses, up to this many bytes. */
const NEW_NODE_MAX: u32 = 8192;

@unmanaged
export class Quicklist {
  head: usize;
  tail: usize;
  count: u32;
  fill: i32;

  @inline static at(ptr: usize): Quicklist {
    return changetype<Quicklist>(ptr);
  }
}

if (offsetof<Quicklist>() != 16) ERROR("Quicklist has 16 bytes");

/** The node at which defragmentation continues in a list. It becomes 0 when that node is freed. */
export class ListBookmark {
  static list: usize = 0;
  static node: usize = 0;
}

/** Creates an empty list with the configured node size. */
export function newQuicklist(): usize {
  return quicklistWithFill(
    <i32>max(min(Settings.value(Setting.ListMaxListpackSize), FILL_MAX), FILL_MIN),
  );
}

/** Creates an empty list with the given node size, as in `list-max-listpack-size`. */
export function quicklistWithFill(fill: i32): usize {
  const list = Quicklist.at(alloc(offsetof<Quicklist>()));
  list.head = 0;
  list.tail = 0;
  list.count = 0;
  list.fill = fill;
  return changetype<usize>(list);
}

/** Returns whether an element of this length gets a plain node. */
export function needsPlainNode(length: u32): bool {
  const threshold = Settings.value(Setting.QuicklistPackedThreshold);
  return <f64>length >= (threshold != 0 ? threshold : PACKED_THRESHOLD);
}

/** Returns whether a node with this many bytes and elements is within the list's limits. */
function withinLimit(fill: i32, bytes: u64, count: u32): bool {
  if (fill < 0) return bytes <= (<u64>2048) << (<u64>-fill);
  return bytes <= SAFE_NODE_BYTES && <i32>count <= fill;
}

/** Returns whether Redis would add an element of this length to the node. */
export function nodeAccepts(list: Quicklist, ptr: usize, length: u32): bool {
  if (ptr == 0) return false;
  const node = QuickNode.at(ptr);
  if (node.plain || needsPlainNode(length)) return false;
  const bytes = <u64>node.bytes + <u64>length + ENTRY_OVERHEAD;
  return withinLimit(list.fill, bytes, node.count + 1);
}

export function mayMerge(list: Quicklist, left: usize, right: usize): bool {
  if (left == 0 || right == 0) return false;
  const a = QuickNode.at(left);
  const b = QuickNode.at(right);
  if (a.plain || b.plain) return false;
  return withinLimit(list.fill, a.bytes + b.bytes - MERGE_OVERHEAD, a.count + b.count);
}

/** Links a node after or before another one (`beside` 0: the list is empty), and counts its elements. */
export function linkNode(list: Quicklist, beside: usize, ptr: usize, after: bool): void {
  const node = QuickNode.at(ptr);
  list.count += node.count;
  if (beside == 0) {
    list.head = ptr;
    list.tail = ptr;
    return;
  }
  const other = QuickNode.at(beside);
  node.previous = after ? beside : other.previous;
  node.next = after ? other.next : beside;
  if (node.previous == 0) list.head = ptr;
  else QuickNode.at(node.previous).next = ptr;
  if (node.next == 0) list.tail = ptr;
  else QuickNode.at(node.next).previous = ptr;
}

/** Removes a node with all its elements from the list and frees it. */
export function removeNode(list: Quicklist, ptr: usize): void {
  const node = QuickNode.at(ptr);
  if (node.previous == 0) list.head = node.next;
  else QuickNode.at(node.previous).next = node.next;
  if (node.next == 0) list.tail = node.previous;
  else QuickNode.at(node.next).previous = node.previous;
  list.count -= node.count;
  if (ptr == ListBookmark.node) ListBookmark.node = 0;
  free(node.data);
  free(ptr);
}

/** Inserts an element at `p` of a node. */
export function insertAt(
  list: Quicklist,
  node: QuickNode,
  p: usize,
  ptr: usize,
  length: u32,
): void {
  writePlanned(replaceBytes(node, p, 0, lpEntryBytes(ptr, length)), ptr, length);
  node.kindCount++;
  list.count++;
}

/** As `insertAt`, for the first entry of a node. Usually there is free space before it. */
function insertFirst(list: Quicklist, node: QuickNode, ptr: usize, length: u32): void {
  const size = lpEntryBytes(ptr, length);
  if (<u32>(node.listpack - node.data) >= size) {
    node.listpack -= size;
    node.bytes += size;
    writePlanned(node.first, ptr, length);
  } else writePlanned(replaceBytes(node, node.first, 0, size), ptr, length);
  node.kindCount++;
  list.count++;
}

/** As `insertAt`, for the end of a node. Usually there is free space after it. */
function insertLast(list: Quicklist, node: QuickNode, ptr: usize, length: u32): void {
  const size = lpEntryBytes(ptr, length);
  const end = node.end;
  if (end + size < node.data + usableSize(node.data)) {
    node.bytes += size;
    store<u8>(end + size, END);
    writePlanned(end, ptr, length);
  } else writePlanned(replaceBytes(node, end, 0, size), ptr, length);
  node.kindCount++;
  list.count++;
}

// Pushing at the ends.

/** Adds a node with one element next to another node, with space for as many bytes as that node uses. */
export function addNode(
  list: Quicklist,
  beside: usize,
  ptr: usize,
  length: u32,
  after: bool,
): void {
  const size = lpEntryBytes(ptr, length) + LP_EMPTY;
  let capacity: u32 = size;
  if (beside != 0 && !QuickNode.at(beside).plain) {
    capacity = max(size, min(QuickNode.at(beside).bytes, NEW_NODE_MAX));
  }
  const added = newQuickNode(capacity);
  const node = QuickNode.at(added);
  if (!after) {
    node.listpack = node.data + usableSize(node.data) - size;
  }
  writePlanned(node.first, ptr, length);
  node.bytes = size;
  node.kindCount = 1;
  store<u8>(node.end, END);
  linkNode(list, beside, added, after);
}

export function pushHead(ptr: usize, element: usize, length: u32): void {
  const list = Quicklist.at(ptr);
  if (nodeAccepts(list, list.head, length)) {
    insertFirst(list, QuickNode.at(list.head), element, length);
  } else if (needsPlainNode(length))
    linkNode(list, list.head, newPlainNode(element, length), false);
  else addNode(list, list.head, element, length, false);
}

export function pushTail(ptr: usize, element: usize, length: u32): void {
  const list = Quicklist.at(ptr);
  if (nodeAccepts(list, list.tail, length)) {
    insertLast(list, QuickNode.at(list.tail), element, length);
  } else if (needsPlainNode(length)) linkNode(list, list.tail, newPlainNode(element, length), true);
  else addNode(list, list.tail, element, length, true);
}

// The whole list.

/** Appends a node that holds a listpack of `length` bytes (not an empty one), or one plain element. */
export function appendWhole(ptr: usize, source: usize, length: u32, count: u32, plain: bool): void {
  const list = Quicklist.at(ptr);
  const added = newPlainNode(source, length);
  QuickNode.at(added).kindCount = plain ? PLAIN | 1 : count;
  linkNode(list, list.tail, added, true);
}

/** Frees up to `budget` nodes and returns how many. A result below `budget` means that the whole list is freed. */
export function freeNodes(ptr: usize, budget: u32): u32 {
  const list = Quicklist.at(ptr);
  let freed: u32 = 0;
  for (let at = list.head; at != 0;) {
    if (freed == budget) return freed;
    const next = QuickNode.at(at).next;
    removeNode(list, at);
    at = next;
    freed++;
  }
  if (freed == budget) return freed;
  free(ptr);
  return freed;
}

/** Returns the bytes allocated for the list. Estimates them from the first `samples` nodes (0: all). */
export function quicklistBytes(ptr: usize, samples: u32): usize {
  const list = Quicklist.at(ptr);
  let bytes: u64 = 0;
  let elements: u64 = 0;
  let examined: u32 = 0;
  for (let at = list.head; at != 0; at = QuickNode.at(at).next) {
    if (samples != 0 && examined++ == samples) break;
    bytes += usableSize(at) + usableSize(QuickNode.at(at).data);
    elements += QuickNode.at(at).count;
  }
  if (elements != 0) bytes = (bytes * <u64>list.count) / elements;
  return <usize>bytes + usableSize(ptr);
}

/** Returns a copy of the list, or 0 when memory is short. */
export function copyQuicklist(ptr: usize): usize {
  const source = Quicklist.at(ptr);
  const copy = quicklistWithFill(source.fill);
  for (let at = source.head; at != 0; at = QuickNode.at(at).next) {
    const node = QuickNode.at(at);
    if (!canAllocate(<usize>node.bytes + 64)) {
      freeNodes(copy, u32.MAX_VALUE);
      return 0;
    }
    const lp = node.plain ? node.listpack : completeListpack(node);
    appendWhole(copy, lp, node.bytes, node.count, node.plain);
  }
  return copy;
}

/** Checks the invariants, for tests. */
export function checkQuicklist(ptr: usize): bool {
  const list = Quicklist.at(ptr);
  let count: u32 = 0;
  let previous: usize = 0;
  for (let at = list.head; at != 0; at = QuickNode.at(at).next) {
    const node = QuickNode.at(at);
    if (node.previous != previous || node.count == 0) return false;
    if (node.listpack < node.data) return false;
    if (node.listpack + node.bytes > node.data + usableSize(node.data)) return false;
    if (!node.plain && !checkNode(node)) return false;
    count += node.count;
    previous = at;
  }
  return list.tail == previous && list.count == count;
}
