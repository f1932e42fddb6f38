/**
 * Wraps the engine functions for hidden time series samples, which are out of retention but kept by a "hold" in case
 * that was a mistake. See `assembly/structures/series/holds.ts`.
 */
import { type HoldCause, HoldRow } from "../../assembly/abi.ts";
import type { EngineExports } from "./exports.ts";
import type { EngineMemory } from "./memory.ts";

export interface Hold {
  readonly database: number;
  readonly key: Uint8Array;
  readonly cause: HoldCause;
  readonly samples: number;
  readonly leftMs: number;
  /** `HoldRow` explains this field and the following ones. */
  readonly undo: bigint;
  readonly jumpMs: number;
  readonly jumpFromMs: number;
  readonly wrongTo: bigint;
  readonly deletes: number;
}

export class SeriesHolds {
  constructor(
    private readonly modules: { readonly wasm: EngineExports; readonly memory: EngineMemory },
  ) {}

  /** Adds to the running time. Returns how many series have holds, whether or not they hide anything. */
  passTime(nowMs: number, elapsedMs: number): number {
    return this.modules.wasm.passTime(nowMs, elapsedMs);
  }

  /** Returns how many times a series has lost its hidden samples. */
  freed(when: "onTime" | "early"): number {
    return this.modules.wasm.freedHolds(Number(when === "early"));
  }

  /** Returns how many series have hidden samples. */
  count(nowMs: number): number {
    const { wasm } = this.modules;
    wasm.holdsBegin(nowMs);
    let count = 0;
    while (wasm.holdsNext(0) > 0) count++;
    return count;
  }

  /** Returns the holds of some series, the newest of each first. The keys are valid until the engine's next call. */
  list(nowMs: number, seriesMax: number): Hold[] {
    const { wasm } = this.modules;
    const rows = wasm.holdsBegin(nowMs) >>> 0;
    const holds: Hold[] = [];
    for (let left = seriesMax; left > 0; left--) {
      const count = wasm.holdsNext(1);
      if (count === 0) break;
      for (let index = 0; index < count; index++)
        holds.push(this.read(rows + index * HoldRow.Bytes));
    }
    return holds;
  }

  private read(address: number): Hold {
    const { bytes } = this.modules.memory;
    const row = new DataView(bytes.buffer, address, HoldRow.Bytes);
    const key = row.getUint32(HoldRow.Key, true);
    return {
      database: row.getUint32(HoldRow.Database, true),
      key: bytes.subarray(key, key + row.getUint32(HoldRow.KeyLength, true)),
      cause: row.getUint32(HoldRow.Cause, true),
      samples: Number(row.getBigInt64(HoldRow.Samples, true)),
      leftMs: Number(row.getBigInt64(HoldRow.LeftMs, true)),
      undo: row.getBigInt64(HoldRow.Undo, true),
      jumpMs: Number(row.getBigInt64(HoldRow.JumpMs, true)),
      jumpFromMs: Number(row.getBigInt64(HoldRow.JumpFrom, true)),
      wrongTo: row.getBigInt64(HoldRow.WrongTo, true),
      deletes: Number(row.getBigInt64(HoldRow.Deletes, true)),
    };
  }
}
