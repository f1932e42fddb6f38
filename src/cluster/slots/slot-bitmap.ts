/** Slot bitmaps, in the format of message headers: slot `s` is bit `s & 7` of byte `s >> 3`. */

import { latin1Text } from "../../base/bytes/bytes.ts";
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";

export const SLOT_BITMAP_BYTES = SLOT_COUNT / 8;

export function emptySlots(): Uint8Array {
  return new Uint8Array(SLOT_BITMAP_BYTES);
}

/** Returns whether the bitmap contains the slot. In all functions of this file, `slot` is 0 to 16383. */
export function hasSlot(slots: Uint8Array, slot: number): boolean {
  return ((slots[slot >> 3] ?? 0) & (1 << (slot & 7))) !== 0;
}

export function addSlot(slots: Uint8Array, slot: number): void {
  slots[slot >> 3] = (slots[slot >> 3] ?? 0) | (1 << (slot & 7));
}

export function removeSlot(slots: Uint8Array, slot: number): void {
  slots[slot >> 3] = (slots[slot >> 3] ?? 0) & ~(1 << (slot & 7));
}

export function countSlots(slots: Uint8Array): number {
  let count = 0;
  for (let i = 0; i < SLOT_BITMAP_BYTES; i++) {
    const byte = slots[i]!;
    if (byte === 0xff) count += 8;
    else for (let bits = byte; bits !== 0; bits &= bits - 1) count++;
  }
  return count;
}

/** Returns a bitmap with the slots of `slots` that are not in `others`. */
export function withoutSlots(slots: Uint8Array, others: Uint8Array): Uint8Array {
  const rest = emptySlots();
  for (let i = 0; i < SLOT_BITMAP_BYTES; i++) rest[i] = slots[i]! & ~others[i]!;
  return rest;
}

/** Returns a bitmap with the slots that are in both. */
export function commonSlots(slots: Uint8Array, others: Uint8Array): Uint8Array {
  const common = emptySlots();
  for (let i = 0; i < SLOT_BITMAP_BYTES; i++) common[i] = slots[i]! & others[i]!;
  return common;
}

/** Returns a bitmap with the slots that are in either. */
export function unitedSlots(slots: Uint8Array, others: Uint8Array): Uint8Array {
  return slots.map((bits, i) => bits | others[i]!);
}

export function overlaps(slots: Uint8Array, others: Uint8Array): boolean {
  for (let i = 0; i < SLOT_BITMAP_BYTES; i++) if ((slots[i]! & others[i]!) !== 0) return true;
  return false;
}

/** Returns a bitmap with these slots. */
export function slotSet(numbers: Iterable<number>): Uint8Array {
  const slots = emptySlots();
  for (const slot of numbers) addSlot(slots, slot);
  return slots;
}

/** Returns the slots of the bitmap in ascending order. */
export function slotNumbers(slots: Uint8Array): number[] {
  const numbers: number[] = [];
  for (let i = 0; i < SLOT_BITMAP_BYTES; i++) {
    for (let bits = slots[i]!, slot = i * 8; bits !== 0; bits >>= 1, slot++) {
      if ((bits & 1) !== 0) numbers.push(slot);
    }
  }
  return numbers;
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: the text is a bitmap.
const emptyBytes = /\x00+/y;
const fullBytes = /\xff+/y;

/** Returns the first and last slot of each range, in ascending order. */
export function slotRanges(slots: Uint8Array): [first: number, last: number][] {
  const ranges: [number, number][] = [];
  const text = latin1Text(slots);
  let first = -1;
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    if ((slot & 7) === 0 && slots[slot >> 3] === (first < 0 ? 0 : 0xff)) {
      // Skip runs of empty or full bytes with a regular expression. A box polls CLUSTER NODES every second, and a loop
      // over all bytes would be most of that command's cost.
      const run = first < 0 ? emptyBytes : fullBytes;
      run.lastIndex = slot >> 3;
      run.test(text);
      slot = run.lastIndex * 8 - 1;
    } else if (hasSlot(slots, slot)) {
      if (first < 0) first = slot;
    } else if (first >= 0) {
      ranges.push([first, slot - 1]);
      first = -1;
    }
  }
  if (first >= 0) ranges.push([first, SLOT_COUNT - 1]);
  return ranges;
}

/** Returns a text such as `0-5460 5462 6000-6001`, or "" when there are no slots. */
export function slotRangesText(slots: Uint8Array): string {
  return slotRanges(slots)
    .map(([first, last]) => (first === last ? `${first}` : `${first}-${last}`))
    .join(" ");
}
