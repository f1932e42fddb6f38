/** A short hash tag for each slot: the first text of three digits or letters that hashes to it. */
import { keySlot } from "./crc16";

export const SLOT_TAG_LENGTH: u32 = 3;

/** Filled when the first tag is needed. */
const tags: usize = memory.data(16384 * 3, 16);
const candidate: usize = memory.data(4, 4);

/** Returns the address of the slot's tag. */
export function slotTag(slot: u32): usize {
  if (load<u8>(tags) == 0) findTags();
  return tags + slot * SLOT_TAG_LENGTH;
}

function findTags(): void {
  for (let number: u32 = 0, missing = 16384; missing > 0; number++) {
    store<u8>(candidate, symbol(number / (62 * 62)));
    store<u8>(candidate, symbol((number / 62) % 62), 1);
    store<u8>(candidate, symbol(number % 62), 2);
    const tag = tags + keySlot(candidate, SLOT_TAG_LENGTH) * SLOT_TAG_LENGTH;
    if (load<u8>(tag) != 0) continue;
    memory.copy(tag, candidate, SLOT_TAG_LENGTH);
    missing--;
  }
}

/** Returns one of 0-9, A-Z and a-z. */
function symbol(value: u32): u32 {
  if (value < 10) return 48 + value;
  return value < 36 ? 65 + value - 10 : 97 + value - 36;
}
