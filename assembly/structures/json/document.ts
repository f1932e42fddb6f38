/**
 * Manages the allocation of a JSON document and its outlines, which are lookup indexes for large arrays and objects
 * (`outline.ts`). In a large document, the root value is followed by the address of its `Shelf`, or 0. The shelf lists
 * the outlines: a count, and then, in order, each container's offset and the address of its outline.
 */

import { copyBytes } from "../../base/bytes";
import { alloc, canAllocate, free, resize, usableSize } from "../../base/memory";
import { relocate } from "../../base/sparse-slabs";
import { Outline, scanMembers } from "./outline";
import { Work } from "./scratch";
import { checkJson, Json } from "./value";

const SHELF_BYTES_MIN: u32 = 4096;
/** Fewer children are walked. */
const OUTLINE_CHILDREN_MIN: u32 = 256;

/** Returns what a document with a root of this size takes. */
export function documentBytes(size: u32): u32 {
  return size < SHELF_BYTES_MIN ? size : size + 4;
}

export class Shelf {
  static of(document: usize): usize {
    return Json.size(document) < SHELF_BYTES_MIN ? 0 : load<usize>(Json.end(document));
  }

  static countOf(document: usize): u32 {
    return countOn(Shelf.of(document));
  }

  /** A small document cannot keep it. */
  static give(document: usize, shelf: usize): void {
    if (Json.size(document) < SHELF_BYTES_MIN) freeShelf(shelf);
    else store<usize>(Json.end(document), shelf);
  }

  /** Defragments the shelf and its outlines. */
  static relocate(document: usize): void {
    const shelf = relocate(Shelf.of(document));
    Shelf.give(document, shelf);
    for (let i: u32 = 0; i < countOn(shelf); i++) {
      putOn(shelf, i, offsetOn(shelf, i), relocate(outlineOn(shelf, i)));
    }
  }

  static drop(document: usize): void {
    freeShelf(Shelf.of(document));
    Shelf.give(document, 0);
  }

  /** `newOffset` gets the offsets of the containers in their order, and returns -1 for one that is gone. */
  static rearrange(shelf: usize, newOffset: (offset: u32) => i32): void {
    let kept: u32 = 0;
    for (let i: u32 = 0; i < countOn(shelf); i++) {
      const offset = newOffset(offsetOn(shelf, i));
      const outline = outlineOn(shelf, i);
      if (offset < 0 || Outline.at(outline).isWorn) free(outline);
      else putOn(shelf, kept++, offset, outline);
    }
    if (shelf != 0) store<u32>(shelf, kept);
  }
}

function countOn(shelf: usize): u32 {
  return shelf == 0 ? 0 : load<u32>(shelf);
}

function offsetOn(shelf: usize, index: u32): u32 {
  return load<u32>(shelf + (index << 3), 4);
}

function outlineOn(shelf: usize, index: u32): usize {
  return load<usize>(shelf + (index << 3), 8);
}

function putOn(shelf: usize, index: u32, offset: u32, outline: usize): void {
  store<u32>(shelf + (index << 3), offset, 4);
  store<usize>(shelf + (index << 3), outline, 8);
}

/** Returns the index of the first container at or after this offset. */
function placeOn(shelf: usize, offset: u32): u32 {
  let low: u32 = 0;
  for (let high = countOn(shelf); low < high;) {
    const middle = (low + high) >> 1;
    if (offsetOn(shelf, middle) < offset) low = middle + 1;
    else high = middle;
  }
  return low;
}

function freeShelf(shelf: usize): void {
  for (let i: u32 = 0; i < countOn(shelf); i++) free(outlineOn(shelf, i));
  free(shelf);
}

/** Returns the outline that the container has, also a worn one, or 0. */
export function keptOutline(document: usize, container: usize): usize {
  const shelf = Shelf.of(document);
  const offset = <u32>(container - document);
  const place = placeOn(shelf, offset);
  return place < countOn(shelf) && offsetOn(shelf, place) == offset ? outlineOn(shelf, place) : 0;
}

/** Returns an outline that covers the container. Returns 0 for a small one, and when memory is short. */
export function outlineOf(document: usize, container: usize): usize {
  if (Json.length(container) < OUTLINE_CHILDREN_MIN || Json.size(document) < SHELF_BYTES_MIN)
    return 0;
  const count = Json.count(container);
  if (count < OUTLINE_CHILDREN_MIN) return 0;
  let outline = keptOutline(document, container);
  if (outline == 0 || !Outline.at(outline).suits(count))
    outline = replaceOutline(document, container, outline);
  if (outline != 0) Outline.at(outline).cover(container);
  return outline;
}

function replaceOutline(document: usize, container: usize, old: usize): usize {
  let shelf = Shelf.of(document);
  const count = countOn(shelf);
  const bytes = 4 + (count << 3);
  if (old == 0 && (shelf == 0 || usableSize(shelf) < <usize>bytes + 8)) {
    if (!canAllocate(bytes * 2 + 4)) return 0;
    shelf = shelf == 0 ? alloc(bytes * 2 + 4) : resize(shelf, bytes, bytes * 2 + 4);
    store<u32>(shelf, count);
    Shelf.give(document, shelf);
  }
  const outline = Outline.create(container);
  if (outline == 0) return 0;
  const offset = <u32>(container - document);
  const place = placeOn(shelf, offset);
  if (old == 0) {
    const at = shelf + 4 + (place << 3);
    memory.copy(at + 8, at, (count - place) << 3);
    Work.move((count - place) << 3);
    store<u32>(shelf, count + 1);
  }
  free(old);
  putOn(shelf, place, offset, outline);
  return outline;
}

/** Returns where the member with this name begins, or 0. */
export function memberOf(document: usize, object: usize, name: usize): usize {
  const outline = outlineOf(document, object);
  if (outline != 0) return Outline.at(outline).findMember(object, name);
  return scanMembers(Json.body(object), Json.end(object), name);
}

/** `index` may be the count. */
export function elementOf(document: usize, array: usize, index: u32): usize {
  if (index >= OUTLINE_CHILDREN_MIN) {
    if (index == Json.count(array)) return Json.end(array);
    const outline = outlineOf(document, array);
    if (outline != 0) return Outline.at(outline).findElement(array, index);
  }
  Work.spend(index);
  return Json.skip(Json.body(array), index);
}

/** Returns a new document with this value, or 0 when memory is short. */
export function jsonCopy(value: usize): usize {
  const size = Json.size(value);
  if (!canAllocate(documentBytes(size))) return 0;
  const document = alloc(documentBytes(size));
  copyBytes(document, value, size);
  Shelf.give(document, 0);
  return document;
}

/** Ignores 0. */
export function jsonFree(document: usize): void {
  if (document != 0) freeShelf(Shelf.of(document));
  free(document);
}

export function jsonBytes(document: usize): usize {
  const shelf = Shelf.of(document);
  let bytes = usableSize(document) + (shelf == 0 ? 0 : usableSize(shelf));
  for (let i: u32 = 0; i < countOn(shelf); i++) bytes += usableSize(outlineOn(shelf, i));
  return bytes;
}

export function checkDocument(document: usize): bool {
  if (<usize>documentBytes(Json.size(document)) > usableSize(document)) return false;
  const shelf = Shelf.of(document);
  for (let i: u32 = 0; i < countOn(shelf); i++) {
    const container = document + offsetOn(shelf, i);
    if (i > 0 && offsetOn(shelf, i) <= offsetOn(shelf, i - 1)) return false;
    if (!Json.isContainer(container) || !Outline.at(outlineOn(shelf, i)).check(container))
      return false;
  }
  return checkJson(document, 0);
}
