/**
 * Converts between a node of a stream (node.ts) and the listpack that RDB files and DUMP payloads have for it, byte for
 * byte as in Redis 7.0 (t_stream.c):
 *
 *   master   entries | deleted | n | field 1 ... field n | 0
 *   entry    flags | ms - key's | seq - key's | [n | field] value ... | elements of this entry before this one
 */
import { copyBytes } from "../../base/bytes";
import { alloc, canAllocate, free, resize } from "../../base/memory";
import { LP_EMPTY, LP_HEADER, lpAfterValidEntry, lpValid } from "../listpack";
import {
  backlenSize,
  encodedSize,
  integerBytes,
  LpElement,
  lpGet,
  writeBacklen,
  writeIntegerElement,
} from "../listpack-element";
import {
  checkEntries,
  ENTRY_FRAME_MAX,
  EntryFlag,
  FLAGS_MASK,
  listpackElements,
  StoredEntry,
  StreamNode,
} from "./node";

const COUNT_UNKNOWN: u32 = 0xffff;
/** An entry of a listpack has at least four integers. */
const ENTRY_BYTES_MIN: u32 = 8;

/** The next element to read, in the node or in the listpack. */
let source: usize = 0;

// From a node to a listpack. A snapshot may do this in the middle of a command, so it does not use `StreamWalk`.

function putInteger(at: usize, value: i64): usize {
  if (<u64>value <= 127) {
    store<u16>(at, <u16>value | 0x100);
    return at + 2;
  }
  const bytes = integerBytes(value);
  writeIntegerElement(at, bytes, value);
  return at + bytes + 1;
}

/** Copies elements from `source` and gives each its backlen. */
function putElements(at: usize, count: u32): usize {
  for (; count > 0; count--) {
    const bytes = encodedSize(source);
    copyBytes(at, source, bytes);
    writeBacklen(at + bytes, bytes);
    source += bytes;
    at += bytes + backlenSize(bytes);
  }
  return at;
}

/** Writes the listpack of the node with this key. Returns its size, which is `node.listpackBytes`. */
export function writeListpack(lp: usize, node: StreamNode, keyMs: u64, keySeq: u64): u32 {
  let at = putInteger(putInteger(lp + LP_HEADER, node.entries), node.deleted);
  source = node.master;
  at = putInteger(putElements(putInteger(at, node.masterFields), node.masterFields), 0);
  let count = <i64>node.masterFields + 4;
  StoredEntry.ms = keyMs;
  StoredEntry.seq = keySeq;
  for (let start = node.first; start != node.end;) {
    StoredEntry.read(node, start, StoredEntry.ms, StoredEntry.seq, false);
    const flags = StoredEntry.flags;
    at = putInteger(at, flags);
    at = putInteger(at, StoredEntry.ms - keyMs);
    at = putInteger(at, StoredEntry.seq - keySeq);
    if ((flags & EntryFlag.SameFields) == 0) at = putInteger(at, StoredEntry.fields);
    source = StoredEntry.body;
    const elements = listpackElements(flags, StoredEntry.fields);
    at = putInteger(putElements(at, StoredEntry.elements()), elements);
    count += elements + 1;
    start = source + backlenSize(<u32>(source - start));
  }
  store<u8>(at, 0xff);
  store<u32>(lp, <u32>(at + 1 - lp));
  store<u16>(lp, <u16>min<i64>(count, COUNT_UNKNOWN), 4);
  return load<u32>(lp);
}

// From a listpack to a node. The listpack may be damaged, so each element is checked before it is used.

/** The listpack's end mark. */
let sourceEnd: usize = 0;
/** Once this is set, the results of all further reads are meaningless. */
let isDamaged: bool = false;
let elementsTaken: u32 = 0;

/** Moves past the next element. Returns false when there is no valid one. */
function takeElement(): bool {
  const next: usize = source == sourceEnd ? 0 : lpAfterValidEntry(source, sourceEnd);
  if (next == 0) isDamaged = true;
  else source = next;
  elementsTaken++;
  return next != 0;
}

function takeInteger(): i64 {
  const p = source;
  // Most integers have 7 bits and a backlen of 1.
  if (p + 2 <= sourceEnd && (<u32>load<u16>(p) & 0xff80) == 0x100) {
    source = p + 2;
    elementsTaken++;
    return load<u8>(p);
  }
  if (!takeElement()) return 0;
  lpGet(p);
  if (!LpElement.isInteger) isDamaged = true;
  return LpElement.value;
}

/** Reads a count of things that take at least `bytesEach` bytes in the rest of the listpack. */
function takeCount(bytesEach: u32): u32 {
  const count = <u64>takeInteger();
  if (count > <u64>((sourceEnd - source) / bytesEach)) isDamaged = true;
  return isDamaged ? 0 : <u32>count;
}

/** Copies elements to the node, without their backlens. */
function takeElements(node: StreamNode, at: usize, count: u32): usize {
  for (; count > 0; count--) {
    const p = source;
    if (!takeElement()) break;
    const bytes = encodedSize(p);
    copyBytes(at, p, bytes);
    node.countElement(bytes);
    at += bytes;
  }
  return at;
}

function takeEntry(node: StreamNode, keyMs: u64, keySeq: u64): void {
  // As in Redis, the flags must be an integer of one byte.
  if (<u32>load<u8>(source) > FLAGS_MASK) isDamaged = true;
  const flags = <u32>takeInteger();
  const ms = keyMs + <u64>takeInteger();
  const seq = keySeq + <u64>takeInteger();
  const same = (flags & EntryFlag.SameFields) != 0;
  const fields = same ? node.masterFields : takeCount(4);
  if (isDamaged) return;
  const at = node.beginEntry(keyMs, keySeq, ms, seq, flags, fields);
  node.endEntry(takeElements(node, at, same ? fields : fields << 1));
  if (takeInteger() != listpackElements(flags, fields)) isDamaged = true;
}

/** Reads the counts at the start of a listpack. Returns the number of all its entries, or 0 when it is damaged. */
function takeStart(lp: usize, length: u32): u32 {
  if (!lpValid(lp, length, false) || length == LP_EMPTY) return 0;
  source = lp + LP_HEADER;
  sourceEnd = lp + length - 1;
  isDamaged = false;
  elementsTaken = 0;
  statedEntries = takeCount(ENTRY_BYTES_MIN);
  const all = statedEntries + takeCount(ENTRY_BYTES_MIN);
  return isDamaged ? 0 : all;
}

/** How many entries are not deleted, according to the start of the listpack. */
let statedEntries: u32 = 0;

/** Returns the most bytes that `nodeOfListpack` allocates. */
export function nodeBytesMax(lp: usize, length: u32): u64 {
  return <u64>offsetof<StreamNode>() + length + <u64>takeStart(lp, length) * ENTRY_FRAME_MAX;
}

/**
 * Returns a new node with the entries of a listpack, or 0 when that is not valid. Unlike Redis, also checks the counts.
 * Identifiers need not ascend, because XSETID may set the last identifier below that of deleted entries.
 */
export function nodeOfListpack(lp: usize, length: u32, keyMs: u64, keySeq: u64): usize {
  const ptr = alloc(<usize>nodeBytesMax(lp, length));
  const node = StreamNode.at(ptr);
  if (takeNode(node, lp, length, keyMs, keySeq)) return resize(ptr, node.bytes, node.bytes);
  free(ptr);
  return 0;
}

function takeNode(node: StreamNode, lp: usize, length: u32, keyMs: u64, keySeq: u64): bool {
  const all = takeStart(lp, length);
  if (all == 0) return false;
  node.begin(keyMs, keySeq, takeCount(2));
  node.endMaster(takeElements(node, node.master, node.masterFields));
  if (takeInteger() != 0) return false;
  for (let left = all; left > 0 && !isDamaged; left--) takeEntry(node, keyMs, keySeq);
  if (isDamaged || source != sourceEnd || node.entries != statedEntries) return false;
  const count = <u32>load<u16>(lp, 4);
  return count == COUNT_UNKNOWN || count == elementsTaken;
}

/** Checks the invariants, for tests: those of the node, and that its listpack is valid and has the known size. */
export function checkStreamNode(ptr: usize, keyMs: u64, keySeq: u64): bool {
  const node = StreamNode.at(ptr);
  if (!checkEntries(node, keyMs, keySeq)) return false;
  const bytes = node.listpackBytes;
  if (!canAllocate(bytes)) return true;
  const lp = alloc(bytes);
  const isRight = writeListpack(lp, node, keyMs, keySeq) == bytes && lpValid(lp, bytes, true);
  free(lp);
  return isRight;
}
