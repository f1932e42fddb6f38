import { Family, SnapshotForm, ValueType } from "../../assembly/abi.ts";
import type { EngineExports } from "./exports.ts";
import type { EngineMemory } from "./memory.ts";
import type { OutputRegion } from "./output.ts";

/**
 * Takes a snapshot of the data set as it was when `begin` was called, without forking. Only one snapshot can run at a
 * time. `docs/contributing/engine.md` describes how it works.
 */
export class Snapshot {
  private hasFailed = false;

  constructor(
    private readonly modules: {
      readonly wasm: EngineExports;
      readonly memory: EngineMemory;
      readonly output: OutputRegion;
    },
  ) {}

  /**
   * Starts a snapshot. `header` has the bytes before the first database: signature, auxiliary fields, functions;
   * none for `SnapshotForm.Commands`. `slots` selects the slots to save, one bit for each. Returns false when a
   * snapshot is already running, or memory is short.
   */
  begin(
    header: Uint8Array,
    nowMs: number,
    form = SnapshotForm.Rdb,
    slots: Uint8Array = new Uint8Array(0),
    family = Family.Redis,
  ): boolean {
    const { wasm, memory } = this.modules;
    const length = slots.length + header.length;
    const target = wasm.replyReserve(length) >>> 0;
    if (target === 0) return false;
    memory.bytes.set(slots, target);
    memory.bytes.set(header, target + slots.length);
    const slotsPtr = slots.length === 0 ? 0 : target;
    const headerPtr = target + slots.length;
    const begun = wasm.snapshotBegin(headerPtr, header.length, nowMs, form, slotsPtr, family) === 1;
    wasm.replyTrim(length);
    return begun;
  }

  /**
   * Encodes until about `budget` bytes wait; `view` returns them, or the first of them. Returns true if more follows,
   * and false when the snapshot is complete or has failed: see `failed`.
   */
  next(budget: number): boolean {
    return this.outcome(this.modules.wasm.snapshotNext(budget));
  }

  /** Does the same as `next`, however many bytes already wait. Used while a client waits for a value to be saved. */
  nextUrgent(budget: number): boolean {
    return this.outcome(this.modules.wasm.snapshotNextUrgent(budget));
  }

  /** True if memory is short and the snapshot holds much of it. Writes then get `Yield.Paused`. */
  get holdsTooMuch(): boolean {
    return this.modules.wasm.snapshotHoldsTooMuch() === 1;
  }

  /** Returns true if a write was held because of `holdsTooMuch` since the last call. */
  takeHeldWrite(): boolean {
    return this.modules.wasm.snapshotTakeHeldWrite() === 1;
  }

  /** True if a client waits for a value to be saved: its last call returned `Yield.Paused`. */
  get hasWaitingClient(): boolean {
    return this.modules.wasm.snapshotHasWaitingClient() === 1;
  }

  private outcome(code: number): boolean {
    this.hasFailed = code < 0;
    return code === 1;
  }

  /**
   * True if memory ran out, in the last `next` or in a write before it. The snapshot is useless then and must be ended.
   */
  get failed(): boolean {
    return this.hasFailed;
  }

  /** Keys saved so far, or begun; 0 without a snapshot. */
  get savedKeys(): number {
    return this.modules.wasm.snapshotSavedKeys() >>> 0;
  }

  /** Keys that the snapshot saves in total; 0 without a snapshot. */
  get totalKeys(): number {
    return this.modules.wasm.snapshotTotalKeys();
  }

  /** True if a snapshot that begins now has a hash with expiring fields. */
  get holdsExpiringFields(): boolean {
    return this.modules.wasm.holdsExpiringFields() !== 0;
  }

  /** How many values of the last snapshot Redis 7.0 has no type for. */
  get laterValues(): { readonly hashes: number; readonly streams: number } {
    const { wasm } = this.modules;
    return {
      hashes: wasm.snapshotLaterValues(ValueType.Hash) >>> 0,
      streams: wasm.snapshotLaterValues(ValueType.Stream) >>> 0,
    };
  }

  /** Returns the next bytes to take, including those that writes have added since `next`. Valid until the next call. */
  view(): Uint8Array {
    this.modules.wasm.snapshotShowOutput();
    return this.modules.output.view();
  }

  dropView(): void {
    this.modules.wasm.snapshotDropOutput();
  }

  /** Ends the snapshot, whether it is complete or not. */
  end(): void {
    this.modules.wasm.snapshotEnd();
  }
}
