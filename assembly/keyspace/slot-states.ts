/** How this node serves each slot: one byte of `SlotState` bits, which the host writes. */
import { SlotState } from "../abi";

const states: usize = memory.data(16384, 16);

export function slotStatesPtr(): usize {
  return states;
}

export function slotState(slot: u32): u32 {
  return load<u8>(states + slot);
}

/** Returns whether this node has all keys of the slot. */
export function hasWholeSlot(slot: u32): bool {
  return (slotState(slot) & (SlotState.Owned | SlotState.Migrating)) == SlotState.Owned;
}

export function hasAllSlots(): bool {
  for (let slot: u32 = 0; slot < 16384; slot++) if (!hasWholeSlot(slot)) return false;
  return true;
}
