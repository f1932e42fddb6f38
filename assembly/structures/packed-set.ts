/**
 * A small set of short members in one allocation, for `set-value.ts`. The members are in the order of their insertion.
 *
 *   +0 u16 members   +2 u16 bytes of all texts   +4 a u16 label for each member   then the texts
 *
 * A label has eight bits of the member's hash above its length, so a search compares hardly any other text.
 */
import { bytesEqual, copyBytes } from "../base/bytes";
import { hash32, hashSeed } from "../base/hash";
import { alloc, canAllocate, resize, usableSize } from "../base/memory";
import { clearSeen, markSeenHash } from "./listpack-repeats";

/** The same limits as the defaults of Redis for a set in a listpack. */
export const PACKED_MEMBERS_MAX: u32 = 128;
export const PACKED_LENGTH_MAX: u32 = 64;
const HEADER: usize = 4;

export class PackedSet {
  /** The number of the member that was found or picked last. */
  static found: u32 = 0;

  @inline static count(ptr: usize): u32 {
    return load<u16>(ptr);
  }
  @inline static textBytes(ptr: usize): u32 {
    return load<u16>(ptr, 2);
  }
  @inline static bytes(ptr: usize): usize {
    return PackedSet.texts(ptr) - ptr + PackedSet.textBytes(ptr);
  }
  @inline static labelPtr(ptr: usize, index: u32): usize {
    return ptr + HEADER + ((<usize>index) << 1);
  }
  @inline static lengthAt(ptr: usize, index: u32): u32 {
    return load<u8>(PackedSet.labelPtr(ptr, index));
  }
  /** Returns the address of the first text. */
  @inline static texts(ptr: usize): usize {
    return PackedSet.labelPtr(ptr, PackedSet.count(ptr));
  }
  static textAt(ptr: usize, index: u32): usize {
    let text = PackedSet.texts(ptr);
    for (let before: u32 = 0; before < index; before++) text += PackedSet.lengthAt(ptr, before);
    return text;
  }
}

function setSizes(ptr: usize, count: u32, textBytes: u32): void {
  store<u16>(ptr, <u16>count);
  store<u16>(ptr, <u16>textBytes, 2);
}

function labelOf(member: usize, length: u32): u32 {
  return labelOfHash(hash32(member, <i32>length, hashSeed), length);
}

function labelOfHash(hash: u32, length: u32): u32 {
  return (hash & 0xff00) | length;
}

export function packedSetNew(): usize {
  const ptr = alloc(HEADER);
  setSizes(ptr, 0, 0);
  return ptr;
}

/** Returns whether the set has the member, and sets `PackedSet.found` if so. */
export function packedSetFind(ptr: usize, member: usize, length: u32): bool {
  return findAmongFirst(ptr, PackedSet.count(ptr), member, length);
}

function findAmongFirst(ptr: usize, count: u32, member: usize, length: u32): bool {
  if (length > PACKED_LENGTH_MAX) return false;
  const wanted = labelOf(member, length);
  let text = PackedSet.texts(ptr);
  for (let index: u32 = 0; index < count; index++) {
    const label = <u32>load<u16>(PackedSet.labelPtr(ptr, index));
    if (label == wanted && bytesEqual(text, member, length)) {
      PackedSet.found = index;
      return true;
    }
    text += label & 0xff;
  }
  return false;
}

/** Adds a new member, which must be within the limits and lie outside the set. Returns the set's address. */
export function packedSetAppend(old: usize, member: usize, length: u32): usize {
  const bytes = PackedSet.bytes(old);
  const ptr = resize(old, bytes, bytes + 2 + length);
  const texts = PackedSet.texts(ptr);
  const textBytes = PackedSet.textBytes(ptr);
  memory.copy(texts + 2, texts, textBytes);
  store<u16>(texts, <u16>labelOf(member, length));
  copyBytes(texts + 2 + textBytes, member, length);
  setSizes(ptr, PackedSet.count(ptr) + 1, textBytes + length);
  return ptr;
}

/** Room for the largest set: the header, and a label and a text for each member. */
const draft: usize = memory.data(
  <i32>HEADER + <i32>(PACKED_MEMBERS_MAX * (2 + PACKED_LENGTH_MAX)),
  16,
);

/**
 * Builds a set whose number of members is known, in linear time. Each `packedSetAppend` would move all texts, and need
 * a search before it. The draft is not allocated, so it can be abandoned at any time.
 */
export class PackedDraft {
  private static added: u32 = 0;

  /** `count` is at most `PACKED_MEMBERS_MAX`. */
  static begin(count: u32): void {
    setSizes(draft, count, 0);
    PackedDraft.added = 0;
    clearSeen(count);
  }

  /** Returns false if the member is too long, or has been added before. */
  static add(member: usize, length: u32): bool {
    if (length > PACKED_LENGTH_MAX) return false;
    const hash = hash32(member, <i32>length, hashSeed);
    if (!markSeenHash(hash) && findAmongFirst(draft, PackedDraft.added, member, length))
      return false;
    store<u16>(PackedSet.labelPtr(draft, PackedDraft.added++), <u16>labelOfHash(hash, length));
    copyBytes(draft + PackedSet.bytes(draft), member, length);
    setSizes(draft, PackedSet.count(draft), PackedSet.textBytes(draft) + length);
    return true;
  }

  /** Returns the set once all members have been added, or 0 when memory is short. */
  static finish(): usize {
    const bytes = PackedSet.bytes(draft);
    if (!canAllocate(bytes)) return 0;
    const ptr = alloc(bytes);
    memory.copy(ptr, draft, bytes);
    return ptr;
  }
}

/** Removes the member `PackedSet.found`. Returns the set's address. */
export function packedSetRemoveFound(ptr: usize): usize {
  const label = PackedSet.labelPtr(ptr, PackedSet.found);
  const text = PackedSet.textAt(ptr, PackedSet.found);
  const length = PackedSet.lengthAt(ptr, PackedSet.found);
  const end = ptr + PackedSet.bytes(ptr);
  memory.copy(label, label + 2, text - label - 2);
  memory.copy(text - 2, text + length, end - text - length);
  setSizes(ptr, PackedSet.count(ptr) - 1, PackedSet.textBytes(ptr) - length);
  const bytes = PackedSet.bytes(ptr);
  return resize(ptr, bytes, bytes);
}

/** Checks the invariants, for tests. */
export function checkPackedSet(ptr: usize): bool {
  const count = PackedSet.count(ptr);
  if (count == 0 || count > PACKED_MEMBERS_MAX || PackedSet.bytes(ptr) > usableSize(ptr))
    return false;
  let text = PackedSet.texts(ptr);
  for (let index: u32 = 0; index < count; index++) {
    const length = PackedSet.lengthAt(ptr, index);
    if (!packedSetFind(ptr, text, length) || PackedSet.found != index) return false;
    text += length;
  }
  return text == ptr + PackedSet.bytes(ptr);
}
