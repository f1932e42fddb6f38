/**
 * Slots that a Valkey node was importing from another node when it wrote the file (atomic slot migration, Valkey 9.0).
 * Their keys are incomplete copies, so a load leaves them out: the other node still has all of them. They are loaded if
 * commands follow the file, because these may complete the import. The host learns of each import by an auxiliary
 * field: `slot-import:` and its name, with one bit for each slot.
 */
import { copyBytes, writeText } from "../base/bytes";
import { free } from "../base/memory";
import { SLOT_COUNT } from "../keyspace/database";
import { keepAux } from "./load-report";
import { RdbReader, RdbString } from "./reader";

const SLOTS_BYTES: u32 = 2048;
if (SLOT_COUNT != SLOTS_BYTES * 8) ERROR("the bits must cover all slots");
const NAME_BYTES_MAX: u32 = 40;

/** One bit per slot: of all imports, and of the one that is being read. */
const slots: usize = memory.data(SLOTS_BYTES, 16);
const current: usize = memory.data(SLOTS_BYTES, 16);
const fieldName: usize = memory.data(64, 16);

export class ImportingSlots {
  static any: bool = false;

  static forget(): void {
    ImportingSlots.any = false;
    memory.fill(slots, 0, SLOTS_BYTES);
  }

  @inline static has(slot: u32): bool {
    return (<u32>load<u8>(slots + (slot >> 3)) & (1 << (slot & 7))) != 0;
  }

  /** Reads a record: the name of the migration, a count, and the first and last slot of each range. */
  static read(): bool {
    if (!RdbReader.string(0)) return false;
    const prefixLength = <u32>writeText(fieldName, "slot-import:");
    const nameLength = min(RdbString.length, NAME_BYTES_MAX);
    copyBytes(fieldName + prefixLength, RdbString.ptr, nameLength);
    free(RdbString.owned);
    if (!RdbReader.length()) return false;
    if (RdbReader.value > <u64>SLOT_COUNT) return RdbReader.corrupt();
    memory.fill(current, 0, SLOTS_BYTES);
    for (let left = RdbReader.value; left > 0; left--) {
      if (!RdbReader.length()) return false;
      const first = RdbReader.value;
      if (!RdbReader.length()) return false;
      const last = RdbReader.value;
      if (first > last || last >= <u64>SLOT_COUNT) return RdbReader.corrupt();
      ImportingSlots.any = true;
      setBits(slots, <u32>first, <u32>last);
      setBits(current, <u32>first, <u32>last);
    }
    keepAux(fieldName, prefixLength + nameLength, current, SLOTS_BYTES);
    return true;
  }
}

function setBits(bits: usize, first: u32, last: u32): void {
  for (let slot = first; slot <= last; slot++) {
    const at = bits + (slot >> 3);
    store<u8>(at, <u8>(<u32>load<u8>(at) | (1 << (slot & 7))));
  }
}
