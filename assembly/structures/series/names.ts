/**
 * The length-prefixed strings in which a time series stores key names and labels, and functions to search the labels.
 */
import { bytesEqual, compareBytes, copyBytes } from "../../base/bytes";
import { alloc } from "../../base/memory";
import { murmur64 } from "../../base/murmur";

export const NAME_HEADER: u32 = 4;

/** A length, and so many bytes. Labels are one name whose bytes are names again: a label, its value, the next label. */
@unmanaged
export class Name {
  length: u32;

  @inline static at(ptr: usize): Name {
    return changetype<Name>(ptr);
  }

  static make(bytes: usize, length: u32): Name {
    return Name.write(alloc(length + NAME_HEADER), bytes, length);
  }

  static write(target: usize, bytes: usize, length: u32): Name {
    const name = Name.at(target);
    name.length = length;
    copyBytes(name.bytes, bytes, length);
    return name;
  }

  @inline get ptr(): usize {
    return changetype<usize>(this);
  }
  @inline get bytes(): usize {
    return this.ptr + NAME_HEADER;
  }
  @inline get end(): usize {
    return this.bytes + this.length;
  }
  @inline get next(): Name {
    return Name.at(this.end);
  }
  @inline get size(): u32 {
    return this.length + NAME_HEADER;
  }

  copy(): Name {
    return Name.make(this.bytes, this.length);
  }

  is(bytes: usize, length: u32): bool {
    return this.length == length && bytesEqual(this.bytes, bytes, length);
  }

  equals(other: Name): bool {
    return this.is(other.bytes, other.length);
  }

  compare(other: Name): i32 {
    return compareBytes(this.bytes, this.length, other.bytes, other.length);
  }
}

/** Returns the address of a label's value; 0 if it is missing. */
export function findLabel(labels: Name, bytes: usize, length: u32): usize {
  for (let label = Name.at(labels.bytes); label.ptr < labels.end; label = label.next.next) {
    if (label.is(bytes, length)) return label.end;
  }
  return 0;
}

export function countLabels(labels: Name): u32 {
  let count: u32 = 0;
  for (let label = Name.at(labels.bytes); label.ptr < labels.end; label = label.next.next) count++;
  return count;
}

/** Returns whether the bytes of `labels` are pairs of names. */
export function areLabels(labels: Name): bool {
  let count: u32 = 0;
  for (let each = Name.at(labels.bytes); each.ptr < labels.end; each = each.next) {
    const left = <u32>(labels.end - each.ptr);
    if (left < NAME_HEADER || each.length > left - NAME_HEADER) return false;
    count++;
  }
  return (count & 1) == 0;
}

/** Returns three bits that stand for a label with this value. */
export function labelBits(label: usize, labelLength: u32, value: usize, valueLength: u32): u64 {
  const hash = murmur64(value, valueLength, murmur64(label, labelLength, 0));
  return ((<u64>1) << hash) | ((<u64>1) << (hash >> 8)) | ((<u64>1) << (hash >> 16));
}

export function bitsOfLabels(labels: Name): u64 {
  let bits: u64 = 0;
  for (let label = Name.at(labels.bytes); label.ptr < labels.end; label = label.next.next) {
    bits |= labelBits(label.bytes, label.length, label.next.bytes, label.next.length);
  }
  return bits;
}
