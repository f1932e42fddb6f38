/**
 * Measures how long the writes of a primary take, as an estimate of the work that waits on its lazy replicas
 * (`src/replication/lazy-grants.ts`). It uses the times of INFO commandstats, so it reads no clock. Reads count only if
 * they are in the same script or pipeline as a write.
 */
import type { BareNode } from "../bare-node.ts";

/**
 * At a light load, even the cheapest write takes about this long, because the caches are cold. A batch pays that once.
 */
const coldMicroseconds = 50;

export class WriteTimer {
  private workMicroseconds = 0;
  /** The total time of all commands, and the replication offset, after the previous commands. */
  private lastMicroseconds = 0;
  private lastOffset = 0;

  constructor(private readonly node: Pick<BareNode, "journal" | "diagnostics">) {}

  /** Returns the milliseconds of the writes since the last call. Later writes are measured only if `isNeeded`. */
  take(isNeeded: boolean): number {
    const { journal, diagnostics } = this.node;
    if (!isNeeded && journal.onCommandsRun === undefined) return 0;
    journal.onCommandsRun = isNeeded ? this.count : undefined;
    const workMs = this.workMicroseconds / 1000;
    this.workMicroseconds = 0;
    // Pings and expired keys also move the offset, and must not make the next read look like a write.
    this.lastOffset = journal.stream.streamOffset;
    this.lastMicroseconds = diagnostics.stats.commandMicroseconds;
    return workMs;
  }

  private readonly count = (): void => {
    const { writtenOffset } = this.node.journal.stream;
    const { commandMicroseconds } = this.node.diagnostics.stats;
    const microseconds = commandMicroseconds - this.lastMicroseconds - coldMicroseconds;
    if (writtenOffset !== this.lastOffset && microseconds > 0)
      this.workMicroseconds += microseconds;
    this.lastOffset = writtenOffset;
    this.lastMicroseconds = commandMicroseconds;
  };
}
