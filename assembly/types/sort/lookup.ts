/**
 * Looks up what a BY or GET pattern of SORT specifies for an element: the element itself, another key's string, or a
 * hash field.
 */

import { ValueType } from "../../abi";
import { copyBytes } from "../../base/bytes";
import { Arg } from "../../base/frame";
import { Entry } from "../../keyspace/entry";
import { currentDatabase, lookupRead, slotOf } from "../../keyspace/keyspace";
import { StringView, viewString } from "../../keyspace/string-value";
import { patternSlot } from "../../protocol/pattern-slot";
import { cTextLength } from "../../protocol/reply";
import { readField } from "./elements";
import { Arena, Row } from "./rows";

const HASH: u32 = 0x23;
const STAR: u32 = 0x2a;
const ARROW: u16 = 0x3e2d;

/** Space for the key to look up. It is part of the arena, and long enough for most keys. */
let buffer: usize = 0;
let capacity: u32 = 0;

/** Resets the buffer, because the arena is freed after each command. */
export function beginLookups(): void {
  buffer = 0;
  capacity = 0;
}

/** Returns the position of the star in the pattern at argument `index`, or the pattern's C length when it has none. */
function starIn(index: u32): u32 {
  const ptr = Arg.ptr(index);
  const length = cTextLength(ptr, Arg.length(index));
  let at: u32 = 0;
  while (at < length && <u32>load<u8>(ptr + at) != STAR) at++;
  return at;
}

export function hasStar(index: u32): bool {
  return starIn(index) < cTextLength(Arg.ptr(index), Arg.length(index));
}

/**
 * Returns whether the pattern at argument `index` names only keys of this slot: it is `#`, or it has a hash tag before
 * any character that is special in glob-style patterns, or it has no such character.
 */
export function staysInSlot(index: u32, slot: u32): bool {
  const ptr = Arg.ptr(index);
  const length = Arg.length(index);
  if (length == 1 && <u32>load<u8>(ptr) == HASH) return true;
  return patternSlot(ptr, length) == <i32>slot;
}

/**
 * Returns the position of a `->` with a field name, after the star. Returns the pattern's whole length when there is
 * none.
 */
function arrowIn(ptr: usize, length: u32, star: u32): u32 {
  const end = cTextLength(ptr, length);
  for (let at = star + 1; at + 1 < end; at++) {
    if (load<u16>(ptr + at) != ARROW) continue;
    // Only the first arrow counts.
    return at + 2 < end ? at : length;
  }
  return length;
}

/** Results of a lookup. */
export enum Lookup {
  Missing = 0,
  /** `StringView` is set to the result until the next lookup. */
  Found = 1,
  NoMemory = 2,
}

export function lookupPattern(index: u32, row: Row): Lookup {
  const pattern = Arg.ptr(index);
  const length = Arg.length(index);
  const textLength = cTextLength(pattern, length);
  if (textLength == 1 && <u32>load<u8>(pattern) == HASH) {
    StringView.ptr = row.ptr;
    StringView.length = row.length;
    return Lookup.Found;
  }
  const star = starIn(index);
  if (star == textLength) return Lookup.Missing;
  const arrow = arrowIn(pattern, length, star);
  const after = arrow - star - 1;
  const bytes = <u64>star + <u64>row.length + <u64>after;
  if (bytes > 0x7fffffff) return Lookup.NoMemory;
  const keyLength = <u32>bytes;
  if (keyLength > capacity || buffer == 0) {
    capacity = max<u32>(keyLength << 1, 256);
    buffer = Arena.take(capacity);
    if (buffer == 0) return Lookup.NoMemory;
  }
  copyBytes(buffer, pattern, star);
  copyBytes(buffer + star, row.ptr, row.length);
  copyBytes(buffer + star + row.length, pattern + star + 1, after);
  const database = currentDatabase();
  const slot = slotOf(buffer, keyLength);
  const e = lookupRead(database, slot, buffer, keyLength);
  if (e == 0) return Lookup.Missing;
  if (arrow == length) {
    if (Entry.type(e) != <u32>ValueType.String) return Lookup.Missing;
    viewString(e, 0);
    return Lookup.Found;
  }
  if (Entry.type(e) != <u32>ValueType.Hash) return Lookup.Missing;
  const found = readField(database, slot, e, pattern + arrow + 2, length - arrow - 2);
  return found ? Lookup.Found : Lookup.Missing;
}
