/**
 * Tracks when this node last knew that its data was current. `atoll recover` reads the age from INFO, and tells the
 * operator for how long other nodes may have accepted writes that this one lacks.
 */

/**
 * A lower age, as during a failover, is not worth a write to the disk. A start with older data files costs two writes:
 * one saves their time, and one removes it when the node is current.
 */
const UNSAVED_MS_MAX = 60_000;

export class DataAge {
  /** Unix milliseconds. Undefined if the node has started without files, and has not been current since. */
  private currentMs: number | undefined;
  private isCurrent = false;

  /**
   * A node starts from the time of its data files. Starts and stops also write to those files, so a node that stays
   * behind keeps the time in nodes.conf (`savedMs`).
   */
  constructor(
    private savedMs: number | undefined,
    filesMs: number | undefined,
    private readonly save: (currentMs: number | undefined) => void,
  ) {
    this.currentMs = savedMs ?? filesMs;
  }

  /** `contactMs` is the time up to which the node has its shard's writes, or undefined while it is cut off. */
  tick(nowMs: number, contactMs: number | undefined): void {
    this.isCurrent = contactMs !== undefined;
    this.currentMs = contactMs ?? this.currentMs;
    const isOld = nowMs - (this.currentMs ?? nowMs) > UNSAVED_MS_MAX;
    if (!this.isCurrent && !isOld) return;
    const wantedMs = this.isCurrent ? undefined : this.currentMs;
    if (wantedMs === this.savedMs) return;
    this.savedMs = wantedMs;
    this.save(wantedMs);
  }

  /** Returns undefined if the data is current, if its age is unknown, or if the clock has been set back. */
  seconds(nowMs: number): number | undefined {
    const { currentMs } = this;
    if (this.isCurrent || currentMs === undefined || currentMs > nowMs) return undefined;
    return Math.ceil((nowMs - currentMs) / 1000);
  }
}
