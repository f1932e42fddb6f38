import type { EngineExports } from "./exports.ts";
import { lend } from "./lend.ts";
import type { EngineMemory } from "./memory.ts";

/**
 * Access to the engine's table of keys that clients may have cached (`assembly/keyspace/tracking.ts`). The engine
 * reports invalidations as key events. Work budgets are measured in (key, client) pairs.
 */
export class TrackingTable {
  constructor(
    private readonly modules: { readonly wasm: EngineExports; readonly memory: EngineMemory },
  ) {}

  /** Makes writes look for their keys in the table. Returns false when memory is short. */
  open(): boolean {
    return this.modules.wasm.trackingSwitch(1) === 1;
  }

  /** Frees the table. */
  close(): void {
    this.modules.wasm.trackingSwitch(0);
  }

  /** Invalidates keys while there are too many. Returns true if more must follow. */
  trim(budget: number): boolean {
    return this.modules.wasm.trackingTrim(budget) === 1;
  }

  /**
   * Forgets all clients but `ids` (ascending); in a cluster also invalidates the keys of other shards. Returns the
   * cursor for the next call; 0 at the end, undefined when memory is short.
   */
  sweep(cursor: number, budget: number, ids: Uint32Array, isCluster: boolean): number | undefined {
    const { wasm } = this.modules;
    const states = isCluster ? wasm.slotStatesPtr() : 0;
    const sweep = (at: number): number =>
      wasm.trackingSweep(cursor, budget, at, ids.length, states) >>> 0;
    return lend(this.modules, new Uint8Array(ids.buffer), sweep);
  }
}
