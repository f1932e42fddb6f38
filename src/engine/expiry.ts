/** Wraps the engine functions that protect expiry times against a wrong clock. */
import type { EngineExports } from "./exports.ts";

/** The expiry times from `fromMs` up to but excluding `untilMs` move by `stepMs`. */
export interface ExpiryShift {
  readonly fromMs: number;
  readonly untilMs: number;
  readonly stepMs: number;
}

export class EngineExpiry {
  constructor(private readonly modules: { readonly wasm: EngineExports }) {}

  /** Keeps the keys and hash fields that have expired between these times, hidden from clients. 0 ends that. */
  hold(untilMs: number, fromMs = 0): void {
    this.modules.wasm.holdExpired(fromMs, untilMs);
  }

  /** Sets whether `noeviction` refuses writes rather than delete held keys for their memory. */
  setFirm(isFirm: boolean): void {
    this.modules.wasm.setHoldFirm(Number(isFirm));
  }

  /** Returns how many keys are held, or have fields that are. It examines every key. */
  countHeld(): number {
    return this.modules.wasm.countHeldKeys();
  }

  /** Returns the latest expiry time that a command has derived from the clock since the last call, or 0. */
  takeLatestGiven(): number {
    return this.modules.wasm.takeLatestGivenExpiry();
  }

  /**
   * Moves expiry times and journals that. `takeJournal` must empty the journal, so no transaction may be open. Returns
   * how many times have moved, and for how many there was no memory.
   */
  shift(
    { fromMs, untilMs, stepMs }: ExpiryShift,
    takeJournal: () => void,
  ): { readonly moved: number; readonly failed: number } {
    const { wasm } = this.modules;
    wasm.shiftBegin(fromMs, untilMs, stepMs);
    while (wasm.shiftNext() === 1) takeJournal();
    takeJournal();
    return { moved: wasm.shiftedCount(), failed: wasm.unshiftedCount() };
  }
}
