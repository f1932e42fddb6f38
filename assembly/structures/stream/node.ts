/**
 * A node of a stream. It holds the same entries as a listpack of Redis's streams, in fewer bytes. Files and payloads
 * get that listpack (redis-listpack.ts).
 *
 *   node    `StreamNode` | the fields of the first entry ("master fields") | entries
 *   entry   u8 step << 2 | flags   [ms difference, seq xor]   [n]   [field] value ...   backlen
 *
 * Numbers and texts are elements of a listpack without their backlen; one backlen covers the whole entry. An entry with
 * the master fields (`SameFields`) has neither `n` nor fields. A deleted entry is only flagged; it is freed together
 * with the whole node.
 *
 * The step leads from the identifier of the previous entry to this one, and can be undone when walking backwards.
 * Before the first entry, the identifier is the node's key in the tree.
 */
import { alloc, usableSize } from "../../base/memory";
import {
  backlenSize,
  encodedSize,
  entryBefore,
  integerBytes,
  LpElement,
  lpGet,
  writeBacklen,
  writeInteger,
} from "../listpack-element";

/** The same values as in Redis's listpack. */
export enum EntryFlag {
  Deleted = 1,
  SameFields = 2,
}
export const FLAGS_MASK: u32 = 3;

/** Lower steps are a number of milliseconds, and leave the sequence as it is. */
enum IdStep {
  NextSeq = 62,
  /** Two numbers follow. */
  Any = 63,
}

/** STREAM_LISTPACK_MAX_SIZE: the largest size of an entry and of a listpack. */
export const NODE_BYTES_MAX: u64 = 1 << 30;
/** The most bytes that an entry has in addition to its fields and values. */
export const ENTRY_FRAME_MAX: u32 = 1 + 9 + 9 + 5 + 5;
/** A listpack's header and end mark, and the zero after its master fields. */
const LISTPACK_FRAME: u32 = 6 + 1 + 2;

@unmanaged
export class StreamNode {
  /** Used bytes, including this header. */
  bytes: u32;
  /** Size of Redis's listpack, without its two counts of entries. It decides when the node is full, as in Redis. */
  listpackRest: u32;
  /** Entries that are not deleted. */
  entries: u32;
  deleted: u32;
  masterFields: u32;
  firstOffset: u32;
  /** Identifier of the last entry, even if that is deleted. */
  lastMs: u64;
  lastSeq: u64;

  @inline static at(ptr: usize): StreamNode {
    return changetype<StreamNode>(ptr);
  }
  @inline get master(): usize {
    return changetype<usize>(this) + offsetof<StreamNode>();
  }
  @inline get first(): usize {
    return changetype<usize>(this) + this.firstOffset;
  }
  @inline get end(): usize {
    return changetype<usize>(this) + this.bytes;
  }
  get listpackBytes(): u32 {
    return this.listpackRest + integerEntryBytes(this.entries) + integerEntryBytes(this.deleted);
  }

  /**
   * Makes this an empty node with the key `ms`-`seq`. The caller then writes the master fields and calls `endMaster`.
   */
  begin(ms: u64, seq: u64, masterFields: u32): void {
    this.listpackRest = LISTPACK_FRAME + integerEntryBytes(masterFields);
    this.entries = 0;
    this.deleted = 0;
    this.masterFields = masterFields;
    this.lastMs = ms;
    this.lastSeq = seq;
  }

  endMaster(end: usize): void {
    this.firstOffset = <u32>(end - changetype<usize>(this));
    this.bytes = this.firstOffset;
  }

  /** Counts a field or value of `bytes` bytes that was written to the node. */
  @inline countElement(bytes: u32): void {
    this.listpackRest += bytes + (bytes <= 127 ? 1 : backlenSize(bytes));
  }

  /**
   * Begins an entry at the end. Returns where the caller must write its fields and values, before it calls `endEntry`.
   * The allocation must have space for all of it.
   */
  beginEntry(keyMs: u64, keySeq: u64, ms: u64, seq: u64, flags: u32, fields: u32): usize {
    const start = this.end;
    const msStep = ms - this.lastMs;
    let at = start + 1;
    let step = <u32>IdStep.Any;
    if (msStep == 0 && seq == this.lastSeq + 1) step = IdStep.NextSeq;
    else if (msStep < <u64>IdStep.NextSeq && seq == this.lastSeq) step = <u32>msStep;
    else at = writeNumber(writeNumber(at, msStep), seq ^ this.lastSeq);
    store<u8>(start, <u8>((step << 2) | flags));
    this.lastMs = ms;
    this.lastSeq = seq;
    if ((flags & EntryFlag.Deleted) != 0) this.deleted++;
    else this.entries++;
    this.listpackRest +=
      2 +
      integerEntryBytes(ms - keyMs) +
      integerEntryBytes(seq - keySeq) +
      integerEntryBytes(listpackElements(flags, fields));
    if ((flags & EntryFlag.SameFields) != 0) return at;
    this.listpackRest += integerEntryBytes(fields);
    return writeNumber(at, fields);
  }

  endEntry(end: usize): void {
    const bytes = <u32>(end - this.end);
    writeBacklen(end, bytes);
    this.bytes += bytes + backlenSize(bytes);
  }

  /** Flags the entry at `start` as deleted. */
  deleteEntry(start: usize): void {
    store<u8>(start, load<u8>(start) | <u8>EntryFlag.Deleted);
    this.entries--;
    this.deleted++;
  }
}
if (offsetof<StreamNode>() != 40) ERROR("StreamNode must be 40 bytes");

/** Returns the size of an integer in a listpack, with its backlen. */
function integerEntryBytes(value: i64): u32 {
  return <u64>value <= 127 ? 2 : integerBytes(value) + 1;
}

/** Returns the number that ends an entry in Redis's listpack: how many elements the entry has before it. */
export function listpackElements(flags: u32, fields: u32): i64 {
  return (flags & EntryFlag.SameFields) != 0 ? <i64>fields + 3 : ((<i64>fields) << 1) + 4;
}

function writeNumber(at: usize, value: i64): usize {
  const bytes = integerBytes(value);
  writeInteger(at, bytes, value);
  return at + bytes;
}

export function integerAt(p: usize): i64 {
  lpGet(p);
  return LpElement.value;
}

/** Returns the number of entries that are not deleted. */
export function entriesOf(node: usize): i64 {
  return StreamNode.at(node).entries;
}

export function copyNode(node: usize): usize {
  const copy = alloc(StreamNode.at(node).bytes);
  memory.copy(copy, node, StreamNode.at(node).bytes);
  return copy;
}

/** The result of the last `read`. */
export class StoredEntry {
  static flags: u32 = 0;
  static fields: u32 = 0;
  /** The first field, or the first value when the entry has the master fields. */
  static body: usize = 0;
  /** The identifier on the other side of the entry's step. */
  static ms: u64 = 0;
  static seq: u64 = 0;

  /** Reads the entry at `start`. `ms`-`seq` is the previous identifier, or with `backwards` the entry's own. */
  static read(node: StreamNode, start: usize, ms: u64, seq: u64, backwards: bool): void {
    const head = <u32>load<u8>(start);
    const step = head >> 2;
    let p = start + 1;
    let msStep: u64 = 0;
    if (step == <u32>IdStep.NextSeq) seq = backwards ? seq - 1 : seq + 1;
    else if (step != <u32>IdStep.Any) msStep = step;
    else {
      msStep = integerAt(p);
      p += encodedSize(p);
      seq ^= <u64>integerAt(p);
      p += encodedSize(p);
    }
    StoredEntry.ms = backwards ? ms - msStep : ms + msStep;
    StoredEntry.seq = seq;
    StoredEntry.flags = head & FLAGS_MASK;
    StoredEntry.fields = node.masterFields;
    if ((head & EntryFlag.SameFields) == 0) {
      StoredEntry.fields = <u32>integerAt(p);
      p += encodedSize(p);
    }
    StoredEntry.body = p;
  }

  /** Returns how many fields and values the entry stores. */
  @inline static elements(): u32 {
    return StoredEntry.fields << ((StoredEntry.flags & EntryFlag.SameFields) != 0 ? 0 : 1);
  }

  /** Returns the address after the entry, which begins at `start`. */
  static after(start: usize): usize {
    let p = StoredEntry.body;
    for (let left = StoredEntry.elements(); left > 0; left--) p += encodedSize(p);
    return p + backlenSize(<u32>(p - start));
  }
}

/**
 * Checks the invariants, for tests: sizes, counts, backlens, and that the steps lead from the key to the last entry.
 */
export function checkEntries(node: StreamNode, ms: u64, seq: u64): bool {
  if (<usize>node.bytes > usableSize(changetype<usize>(node))) return false;
  let p = node.master;
  for (let i: u32 = 0; i < node.masterFields; i++) p += encodedSize(p);
  if (p != node.first) return false;
  let entries: u32 = 0;
  let deleted: u32 = 0;
  while (p < node.end) {
    StoredEntry.read(node, p, ms, seq, false);
    ms = StoredEntry.ms;
    seq = StoredEntry.seq;
    if ((StoredEntry.flags & EntryFlag.Deleted) != 0) deleted++;
    else entries++;
    const next = StoredEntry.after(p);
    if (entryBefore(next) != p) return false;
    p = next;
  }
  if (p != node.end || ms != node.lastMs || seq != node.lastSeq) return false;
  return entries == node.entries && deleted == node.deleted;
}
