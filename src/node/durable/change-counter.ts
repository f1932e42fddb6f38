/** Tells the deletion of expired keys from other writes, by the engine's counters. Used by `DurableWrites`. */
import { Stat } from "../../../assembly/abi.ts";
import type { Engine } from "../../engine/engine.ts";

export class ChangeCounter {
  private changes = 0;
  private expired = 0;

  constructor(private readonly engine: Engine) {}

  /** Returns true if there were changes since the last call, and each of them has deleted an expired key. */
  takeIsOnlyExpiry(): boolean {
    const { counters } = this.engine;
    const changes = counters.stat(Stat.Dirty) - this.changes;
    const expired = counters.stat(Stat.ExpiredKeys) - this.expired;
    this.changes += changes;
    this.expired += expired;
    return expired > 0 && expired === changes;
  }
}
