/** How this node serves each slot: one byte of `SlotState` bits, which the host writes. */
const states: usize = memory.data(16384, 16);

export function slotStatesPtr(): usize {
  return states;
}

export function slotState(slot: u32): u32 {
  return load<u8>(states + slot);
}
