import { latin1Text } from "../base/bytes/bytes.ts";
import { keyHashSlot, SLOT_COUNT } from "../base/redis/hash-slot.ts";
import type { EngineExports } from "./exports.ts";
import { lend } from "./lend.ts";
import type { EngineMemory } from "./memory.ts";
import type { OutputRegion } from "./output.ts";

/** The hash slots of a cluster: their states and their keys. */
export class Slots {
  private readonly slotStates: number;
  private readonly scratch: number;

  constructor(
    private readonly modules: {
      readonly wasm: EngineExports;
      readonly memory: EngineMemory;
      readonly output: OutputRegion;
    },
  ) {
    this.slotStates = modules.wasm.slotStatesPtr() >>> 0;
    this.scratch = modules.wasm.scratchPtr() >>> 0;
  }

  /**
   * Returns the state of each slot as a sum of `SlotState` bits, 16 384 bytes. The view shows changes; get it again for
   * each use.
   */
  statesView(): Uint8Array {
    return this.modules.memory.view(this.slotStates, SLOT_COUNT);
  }

  ofKey(key: Uint8Array): number {
    const slot = lend(this.modules, key, (at) => this.modules.wasm.keySlot(at, key.length));
    return slot ?? keyHashSlot(latin1Text(key));
  }

  /** Counts the keys of the slot in one database; by default in all. */
  countKeys(slot: number, database = -1): number {
    return this.modules.wasm.countKeysInSlot(slot, database);
  }

  /** Returns up to `max` keys of the slot in a database; undefined when memory is short. */
  keys(slot: number, max: number, database = 0): Uint8Array[] | undefined {
    return this.modules.wasm.listKeysInSlot(slot, database, max) < 0
      ? undefined
      : this.modules.output.strings();
  }

  /** Deletes keys of the slot and appends a DEL for each to the journal. Returns how many it deleted. */
  deleteKeys(slot: number, nowMs: number, notifies = false): number {
    return this.modules.wasm.deleteKeysInSlot(slot, nowMs, notifies ? 1 : 0);
  }

  /** Hides the keys of these slots (one bit for each) from KEYS, SCAN, RANDOMKEY and DBSIZE, or shows them again. */
  hide(slots: Uint8Array, hides: boolean): void {
    this.modules.memory.write(this.scratch, slots);
    this.modules.wasm.hideSlots(this.scratch, hides ? 1 : 0);
  }

  /**
   * Returns the commands of the journal on keys of some slots (one bit for each slot); "memory" if memory is short, and
   * "flushed" if a database was flushed. Valid until the next call.
   */
  journalOf(slots: Uint8Array): Uint8Array | "memory" | "flushed" {
    this.modules.memory.write(this.scratch, slots);
    const length = this.modules.wasm.journalOfSlots(this.scratch);
    if (length < 0) return length === -1 ? "memory" : "flushed";
    return this.modules.output.view();
  }
}
