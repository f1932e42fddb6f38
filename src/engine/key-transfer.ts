/** Wraps the engine functions with which MIGRATE serializes keys and deletes them once they are transferred. */
import type { MoveStatus } from "../../assembly/abi.ts";
import type { EngineExports } from "./exports.ts";
import { lend } from "./lend.ts";
import type { EngineMemory } from "./memory.ts";
import type { OutputRegion } from "./output.ts";

/** The engine's handle for a key that MIGRATE is sending to another node. */
export type MovingKey = number & { readonly movingKey: unique symbol };

/**
 * What MIGRATE needs: DUMP payloads, also of large values in steps, and the deletion of keys that the other node has.
 * From `begin` to `end`, commands that would change the key wait; `Pauses.release` lets them continue.
 */
export class KeyTransfer {
  constructor(
    private readonly modules: {
      readonly wasm: EngineExports;
      readonly memory: EngineMemory;
      readonly output: OutputRegion;
    },
  ) {}

  /** Returns undefined if the key does not exist, and "memory" if memory is short. `removes` drops a held key. */
  begin(
    database: number,
    key: Uint8Array,
    nowMs: number,
    removes = false,
  ): MovingKey | "memory" | undefined {
    const { wasm } = this.modules;
    const begin = (at: number): number =>
      wasm.moveBegin(database, at, key.length, removes ? 1 : 0, nowMs) >>> 0;
    const moving = lend(this.modules, key, begin);
    if (moving === undefined) return "memory";
    if (moving === 0) return undefined;
    return moving === 1 ? "memory" : (moving as MovingKey);
  }

  /** Writes the payload, or about `budget` bytes of a large one; `view` returns them. */
  next(moving: MovingKey, budget: number, nowMs: number, forValkey = false): MoveStatus {
    return this.modules.wasm.moveNext(moving, budget, nowMs, forValkey ? 1 : 0);
  }

  /** Returns true if Valkey needs another payload for this value than Redis. */
  hasValkeyForm(moving: MovingKey): boolean {
    return this.modules.wasm.moveHasValkeyForm(moving) !== 0;
  }

  /**
   * Returns the source and the destination of each rule that a time series names, in turn. Other types give undefined.
   */
  ruleKeys(moving: MovingKey): Uint8Array[] | "memory" | undefined {
    const result = this.modules.wasm.moveRuleKeys(moving);
    if (result === 0) return undefined;
    return result < 0 ? "memory" : this.modules.output.strings();
  }

  /** Valid until the next call of the engine. */
  view(): Uint8Array {
    return this.modules.output.view();
  }

  /** Returns when the key expires, in milliseconds since 1970; -1: never. */
  expiry(moving: MovingKey): number {
    return this.modules.wasm.moveExpiry(moving);
  }

  /**
   * Ends the transfer, and deletes the key if `removes` is true. Returns false if the value has changed since it was
   * written: then it must be sent again.
   */
  end(moving: MovingKey, removes: boolean, nowMs: number): boolean {
    return this.modules.wasm.moveEnd(moving, removes ? 1 : 0, nowMs) === 1;
  }
}
