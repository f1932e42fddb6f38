/** Records sorted by their names: the groups and producers of a stream, and the consumers of a group. */
import { compareBytes, copyBytes } from "../../base/bytes";
import { alloc, free, resize, usableSize } from "../../base/memory";

/*
 *  Names, 8 bytes: pointers to records, sorted by the records' names
 *
 *  Each record begins with {u32 nameLength, usize name}.
 */
@unmanaged
export class Names {
  ptr: usize;
  count: u32;

  @inline static at(ptr: usize): Names {
    return changetype<Names>(ptr);
  }
  @inline item(index: u32): usize {
    return load<usize>(this.ptr + ((<usize>index) << 2));
  }
}

/** The result of the last search: the index of the name, or the index where it belongs. */
let nameIndex: u32 = 0;

export function findName(names: usize, ptr: usize, length: u32): usize {
  const list = Names.at(names);
  let start: u32 = 0;
  let end = list.count;
  while (start < end) {
    const middle = (start + end) >> 1;
    const item = list.item(middle);
    const order = compareBytes(load<usize>(item, 4), load<u32>(item), ptr, length);
    if (order == 0) {
      nameIndex = middle;
      return item;
    }
    if (order < 0) start = middle + 1;
    else end = middle;
  }
  nameIndex = start;
  return 0;
}

/** Adds a record whose name the last search has not found. */
export function insertName(names: usize, record: usize): void {
  const list = Names.at(names);
  const bytes = (<usize>list.count) << 2;
  if (list.ptr == 0) list.ptr = alloc(16);
  else if (bytes + 4 > usableSize(list.ptr)) list.ptr = resize(list.ptr, bytes, bytes << 1);
  const at = list.ptr + ((<usize>nameIndex) << 2);
  memory.copy(at + 4, at, bytes - ((<usize>nameIndex) << 2));
  store<usize>(at, record);
  list.count++;
}

/** Removes the record that the last search has found. */
export function removeName(names: usize): void {
  const list = Names.at(names);
  list.count--;
  const at = list.ptr + ((<usize>nameIndex) << 2);
  memory.copy(at, at + 4, (<usize>(list.count - nameIndex)) << 2);
  if (list.count != 0) return;
  free(list.ptr);
  list.ptr = 0;
}

export function nameCopy(ptr: usize, length: u32): usize {
  const copy = alloc(length);
  copyBytes(copy, ptr, length);
  return copy;
}
