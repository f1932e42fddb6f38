import { trackingSliceItems, trackingSweepPauseMs } from "../../base/limits.ts";
import type { Commons } from "../commons.ts";

/**
 * Cleans the CLIENT TRACKING table in time slices between commands. It removes disconnected clients, keys whose slots
 * have moved to another node, and keys above the size limit. When no client uses tracking any more, it frees the table,
 * so that writes run at full speed again.
 */
export class Sweeper {
  private cursor = 0;
  /** How often the cursor must still reach the end of the table. */
  private passesLeft = 0;
  /** How many of these passes clients are waiting for. They run without long pauses. */
  private urgentPassesLeft = 0;
  private isScheduled = false;

  constructor(
    private readonly node: Commons,
    private readonly isInUse: () => boolean,
    /** Passes on the invalidations of a slice. */
    private readonly afterChanges: () => void,
  ) {}

  /** Makes sure that all keys are examined once more. */
  request(isUrgent: boolean): void {
    this.passesLeft = this.cursor === 0 ? 1 : 2;
    if (isUrgent) this.urgentPassesLeft = this.passesLeft;
    this.schedule(isUrgent);
  }

  /** Invalidates keys above `tracking-table-max-keys`: some now, the others later. Returns true if there are others. */
  trim(): boolean {
    const hasMore = this.node.engine.tracking.trim(trackingSliceItems / 8);
    if (hasMore) this.schedule(true);
    return hasMore;
  }

  private schedule(isUrgent: boolean): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.node.system.after(isUrgent ? 0 : trackingSweepPauseMs, () => {
      this.isScheduled = false;
      this.slice();
    });
  }

  private slice(): void {
    const { node } = this;
    if (!this.isInUse()) node.engine.tracking.close();
    if (!this.trim() && this.passesLeft > 0) this.sweep();
    this.afterChanges();
    if (this.passesLeft > 0) this.schedule(this.urgentPassesLeft > 0);
  }

  private sweep(): void {
    const { engine, clients, configuration } = this.node;
    const ids = Uint32Array.from(clients, ({ id }) => id).sort();
    const isCluster = configuration.get("cluster-enabled");
    const next = engine.tracking.sweep(this.cursor, trackingSliceItems, ids, isCluster);
    this.cursor = next ?? this.cursor;
    if (next !== 0) return;
    this.passesLeft--;
    if (this.urgentPassesLeft > 0) this.urgentPassesLeft--;
  }
}
