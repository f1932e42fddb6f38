/**
 * A short list is stored as only the listpack of its one node, which saves 40 bytes. No operation works on this form:
 * readers get a quicklist that points into it, and writers unpack it for the time of their command.
 */
import { Encoding } from "../../abi";
import { alloc, free } from "../../base/memory";
import { lpBytes, lpCount } from "../listpack";
import { completeListpack, QuickNode } from "./node";
import { ListBookmark, Quicklist } from "./quicklist";

/** Packing may move the elements, so it is limited to listpacks of this many bytes. */
const PACKED_BYTES_MAX: u32 = 512;
/** A listpack has no place for the list's `fill`, so only lists with the default are packed. */
const DEFAULT_FILL: i32 = -2;

const viewedList: usize = memory.data(offsetof<Quicklist>(), 8);
const viewedNode: usize = memory.data(offsetof<QuickNode>(), 8);

/** Returns a list of either encoding as a quicklist for reading, which is valid until the next call. */
export function viewList(encoding: u32, ptr: usize): usize {
  return encoding == <u32>Encoding.Quicklist ? ptr : describe(ptr, viewedList, viewedNode);
}

/** Returns a new quicklist that has taken over the listpack. It is so small that it needs no `canAllocate` check. */
export function unpackList(lp: usize): usize {
  return describe(lp, alloc(offsetof<Quicklist>()), alloc(offsetof<QuickNode>()));
}

function describe(lp: usize, listPtr: usize, nodePtr: usize): usize {
  const node = QuickNode.at(nodePtr);
  node.previous = 0;
  node.next = 0;
  node.data = lp;
  node.listpack = lp;
  node.bytes = <u32>lpBytes(lp);
  node.kindCount = lpCount(lp);
  const list = Quicklist.at(listPtr);
  list.head = nodePtr;
  list.tail = nodePtr;
  list.count = node.count;
  list.fill = DEFAULT_FILL;
  return listPtr;
}

/** If the quicklist can be packed, frees all of it but the listpack, and returns that. Otherwise returns 0. */
export function packList(ptr: usize): usize {
  const list = Quicklist.at(ptr);
  if (list.head != list.tail || list.head == 0 || list.fill != DEFAULT_FILL) return 0;
  const node = QuickNode.at(list.head);
  if (node.plain || node.bytes > PACKED_BYTES_MAX) return 0;
  const lp = node.data;
  if (completeListpack(node) != lp) memory.copy(lp, node.listpack, node.bytes);
  if (list.head == ListBookmark.node) ListBookmark.node = 0;
  free(list.head);
  free(ptr);
  return lp;
}
