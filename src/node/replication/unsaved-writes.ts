import { Stat } from "../../../assembly/abi.ts";
import { Gate } from "../../../assembly/settings.ts";
import type { Commons } from "../commons.ts";

const warningPeriodMs = 10_000;

/**
 * Handles writes from the primary while this replica cannot write to its own disk. Unlike client writes, they cannot be
 * refused, so the process aborts unless `replica-ignore-disk-write-errors yes` is set.
 */
export class UnsavedWrites {
  private writes = 0;
  private nextWarningMs = 0;

  constructor(private readonly node: Commons) {}

  /** Called when a part of the primary's stream was executed. */
  check(): void {
    const writes = this.node.engine.memory.stats[Stat.Dirty]!;
    const hasWritten = writes !== this.writes;
    this.writes = writes;
    if (!hasWritten || !this.node.gates.has(Gate.DiskError | Gate.AofError)) return;
    const { clock, system, log, configuration } = this.node;
    if (!configuration.get("replica-ignore-disk-write-errors")) {
      log.warning("Guru Meditation: Replica was unable to write command to disk.");
      system.abort();
      return;
    }
    const nowMs = clock.monotonicMs();
    if (nowMs < this.nextWarningMs) return;
    this.nextWarningMs = nowMs + warningPeriodMs;
    log.warning("Replica is applying a command even though it is unable to write to disk.");
  }
}
