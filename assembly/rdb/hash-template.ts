/**
 * Hash templates of Redis 8.10. Its files store the field names that many hashes share only once, and then for each
 * such hash the number of the template and the values in the order of the names. Atoll needs the templates only while
 * it loads a file.
 */
import { copyBytes } from "../base/bytes";
import { ByteStream } from "../base/frame";
import { alloc, canAllocate, free, usableSize } from "../base/memory";
import { treeInsert, treePop } from "../structures/id-tree/change";
import { treeFind } from "../structures/id-tree/id-tree";
import { RdbReader, RdbString } from "./reader";

/** The most bytes of tree nodes that one more template needs. */
const NODES_BYTES: usize = 8192;
/** The most bytes that a listpack adds to an element. */
const LISTPACK_ENTRY: usize = 10;

/* A template: u32 number of names, then for each name {u32 length, bytes} */
const templates: usize = memory.data(8, 8);
/** The template that is being read, in the same format. */
const currentPointer: usize = memory.data(16, 16);
let number: u64 = 0;
let namesLeft: u64 = 0;

export class HashTemplates {
  /** Whether names of the current template are still to be read. */
  @inline static get reading(): bool {
    return namesLeft > 0;
  }

  /** Reads the beginning of a template: its number, and how many names follow. */
  static begin(): bool {
    if (!RdbReader.length()) return false;
    const id = RdbReader.value;
    if (!RdbReader.length()) return false;
    if (RdbReader.value == 0 || RdbReader.value > <u64>u32.MAX_VALUE) return RdbReader.corrupt();
    const current = changetype<ByteStream>(currentPointer);
    current.length = 0;
    if (!current.canHold(4)) return RdbReader.outOfMemory();
    store<u32>(current.spaceFor(4), <u32>RdbReader.value);
    current.length = 4;
    number = id;
    namesLeft = RdbReader.value;
    return true;
  }

  /** Reads one more name of the current template. */
  static readName(): bool {
    if (!RdbReader.string(0)) return false;
    const stored = keepName();
    free(RdbString.owned);
    if (!stored) return false;
    namesLeft--;
    return namesLeft > 0 || keepTemplate();
  }

  /** Returns the address of a template, or 0 when the file has not defined it. */
  static find(id: u64): usize {
    return treeFind(templates, 0, id);
  }

  /** Returns at least as many bytes as a listpack needs for the names. */
  static bytes(template: usize): usize {
    return usableSize(template) + <usize>load<u32>(template) * LISTPACK_ENTRY;
  }

  static drop(): void {
    for (let each = treePop(templates); each != 0; each = treePop(templates)) free(each);
    const current = changetype<ByteStream>(currentPointer);
    free(current.base);
    current.base = 0;
    current.length = 0;
    current.capacity = 0;
    namesLeft = 0;
  }
}

function keepName(): bool {
  const current = changetype<ByteStream>(currentPointer);
  const size = <usize>RdbString.length + 4;
  if (!current.canHold(size)) return RdbReader.outOfMemory();
  const at = current.spaceFor(size);
  store<u32>(at, RdbString.length);
  copyBytes(at + 4, RdbString.ptr, RdbString.length);
  current.length += size;
  return true;
}

function keepTemplate(): bool {
  const current = changetype<ByteStream>(currentPointer);
  if (!canAllocate(current.length + NODES_BYTES)) return RdbReader.outOfMemory();
  const template = alloc(current.length);
  copyBytes(template, current.base, <u32>current.length);
  if (treeInsert(templates, 0, number, template)) return true;
  free(template);
  return RdbReader.corrupt();
}
