/** What the cluster keeps in the durable mode. `mode.ts` changes it. */
import { DurableCore } from "./core.ts";
import type { HardState } from "./status.ts";

/** What a primary does with writes. "none": this node has no slots. */
export type Service = "none" | "confirming" | "waiting" | "refusing";

export class Durable {
  readonly core: DurableCore;
  service: Service = "none";
  /** Set by the shell of a primary: the offset after its last write. Pings follow in the stream. */
  writtenOffset = 0;
  /** Set likewise: the offset that the last fresh read waits for. */
  readOffset = 0;
  /** A sample of `neededOffset`, renewed once it is committed, and for how long it has been uncommitted. */
  awaitedOffset = 0;
  waitedMs = 0;
  lookedMs = 0;
  /** This process has neither led nor followed. */
  isNew = true;
  stepsAside = false;
  leavesUntilMs = 0;
  announced = "";

  constructor(id: string, hardState: HardState) {
    this.core = new DurableCore(id, hardState);
  }

  /** Called for each write. If no earlier write waits, the wait is counted from now, however late the next tick comes. */
  noteWrite(offset: number, nowMs: number): void {
    this.writtenOffset = offset;
    if (this.service !== "confirming" || this.core.commitOffset < this.awaitedOffset) return;
    this.awaitedOffset = offset;
    this.waitedMs = 0;
    this.lookedMs = nowMs;
  }

  /** The highest offset that a reply may wait for. */
  get neededOffset(): number {
    return Math.max(this.writtenOffset, this.readOffset);
  }

  /**
   * True if replies wait for a commit that will come although the stream is paused at this offset. A read whose PING the
   * pause has prevented does not count.
   */
  willRelease(pausedOffset: number): boolean {
    const awaited = Math.max(this.writtenOffset, Math.min(this.readOffset, pausedOffset));
    return this.service === "confirming" && this.core.commitOffset < awaited;
  }

  /** True if a reply could show a write that may still be lost. */
  get hasUncommitted(): boolean {
    return this.core.commitOffset < this.writtenOffset;
  }
}
