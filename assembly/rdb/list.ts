/** List values in RDB files and in digests. Formats: Redis 7.0 rdb.c; digest: debug.c. */

import { Encoding } from "../abi";
import { canAllocate, free } from "../base/memory";
import { mix } from "../snapshot/digest-sum";
import { completeListpack, QuickNode } from "../structures/list/node";
import { packList, viewList } from "../structures/list/packed";
import { appendWhole, newQuicklist, pushTail, Quicklist } from "../structures/list/quicklist";
import { lpBytes, lpCount, lpFirst, lpNext, lpValid } from "../structures/listpack";
import { LpElement, lpRead } from "../structures/listpack-element";
import { RdbType } from "./format";
import { Loading } from "./read-value-state";
import { RdbReader, RdbString } from "./reader";
import { SaveCursor, StepLimits } from "./save-cursor";
import { RdbWriter } from "./writer";
import { listpackOfZiplist } from "./ziplist";

/** The content of a node in QUICKLIST_2: one element, or a listpack of several. */
enum Container {
  Plain = 1,
  Packed = 2,
}

/** Returns the RDB type of the value. */
export function listRdbType(_encoding: u32, _ptr: usize): u32 {
  return RdbType.ListQuicklist2;
}

/** Continues writing the value with `RdbWriter`. Returns whether all of it is written; see `SaveCursor`. */
export function saveList(cursor: SaveCursor): bool {
  if (cursor.step == 0) {
    cursor.step = 1;
    const head = Quicklist.at(viewList(cursor.encoding, cursor.ptr)).head;
    let nodes: u32 = 0;
    for (let at = head; at != 0; at = QuickNode.at(at).next) nodes++;
    RdbWriter.length(nodes);
    cursor.node = head;
  }
  while (cursor.node != 0) {
    const node = QuickNode.at(cursor.node);
    cursor.node = node.next;
    RdbWriter.length(node.plain ? Container.Plain : Container.Packed);
    RdbWriter.string(node.plain ? node.listpack : completeListpack(node), node.bytes);
    if (StepLimits.countElement()) return false;
  }
  return true;
}

/** Begins reading a value of the RDB type: see `Loading` in read-value-state.ts. */
export function beginList(type: u32): bool {
  if (type == RdbType.ListZiplist) return loadZiplist();
  if (!RdbReader.length()) return false;
  return beginElements(RdbReader.value);
}

function beginElements(count: u64): bool {
  if (!canAllocate(4096)) return RdbReader.outOfMemory();
  Loading.left = count;
  Loading.ptr = newQuicklist();
  Loading.encoding = Encoding.Quicklist;
  return true;
}

/** Reads one more element, or one more node. */
export function continueList(): bool {
  let container = Container.Packed;
  if (Loading.rdbType == RdbType.ListQuicklist2) {
    if (!RdbReader.length()) return false;
    if (RdbReader.value == <u64>Container.Plain) container = Container.Plain;
    else if (RdbReader.value != <u64>Container.Packed) return RdbReader.corrupt();
  }
  if (!RdbReader.string(1)) return false;
  // Only long elements have a node of their own.
  if (container == Container.Plain && RdbString.length == 0) return RdbReader.corrupt();
  const owned = RdbString.owned;
  const taken = takeText(container == Container.Plain);
  free(owned);
  return taken;
}

/** Adds the content of `RdbString`: an element, a plain node, a listpack or a ziplist. */
function takeText(plain: bool): bool {
  const ptr = RdbString.ptr;
  const length = RdbString.length;
  if (!canAllocate(<usize>length * 3 + 65536)) return RdbReader.outOfMemory();
  if (Loading.rdbType == RdbType.List) pushTail(Loading.ptr, ptr, length);
  else if (plain) appendWhole(Loading.ptr, ptr, length, 1, true);
  else if (Loading.rdbType == RdbType.ListQuicklist) {
    const lp = listpackOfZiplist(ptr, length);
    if (lp == 0) return RdbReader.corrupt();
    if (lpCount(lp) != 0) appendWhole(Loading.ptr, lp, <u32>lpBytes(lp), lpCount(lp), false);
    free(lp);
  } else {
    if (!lpValid(ptr, length, true)) return RdbReader.corrupt();
    if (lpCount(ptr) != 0) appendWhole(Loading.ptr, ptr, length, lpCount(ptr), false);
  }
  return true;
}

/** Reads a list that is one ziplist, and pushes its elements one after the other. */
function loadZiplist(): bool {
  if (!RdbReader.string(1)) return false;
  const owned = RdbString.owned;
  const read = takeZiplist();
  free(owned);
  return read;
}

function takeZiplist(): bool {
  if (!canAllocate(<usize>RdbString.length * 4 + 65536)) return RdbReader.outOfMemory();
  const lp = listpackOfZiplist(RdbString.ptr, RdbString.length);
  if (lp == 0) return RdbReader.corrupt();
  beginElements(0);
  for (let p = lpFirst(lp); p != 0; p = lpNext(lp, p)) {
    lpRead(p);
    pushTail(Loading.ptr, LpElement.ptr, LpElement.length);
  }
  free(lp);
  return true;
}

/** Packs a list that was read completely, if it is short. */
export function finishList(): void {
  const lp = packList(Loading.ptr);
  if (lp == 0) return;
  Loading.ptr = lp;
  Loading.encoding = Encoding.Listpack;
}

/** Mixes the elements into the digest at `sum`. */
export function digestList(sum: usize, encoding: u32, ptr: usize): void {
  const head = Quicklist.at(viewList(encoding, ptr)).head;
  for (let at = head; at != 0; at = QuickNode.at(at).next) {
    const node = QuickNode.at(at);
    if (node.plain) {
      mix(sum, node.listpack, node.bytes);
      continue;
    }
    const lp = completeListpack(node);
    for (let p = lpFirst(lp); p != 0; p = lpNext(lp, p)) {
      lpRead(p);
      mix(sum, LpElement.ptr, LpElement.length);
    }
  }
}
