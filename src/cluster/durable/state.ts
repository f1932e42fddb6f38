/**
 * The state that the cluster core keeps in durable mode: its shards, and the offsets that clients are waiting
 * for. `mode.ts` updates it.
 */

import type { DurablePlan } from "../../base/redis/votes.ts";
import type { DurableCore } from "./core.ts";
import { type Intent, moveRules } from "./moves.ts";
import { ReadLease } from "./read-lease.ts";
import { Shards } from "./shards.ts";
import type { HardState, Status } from "./status.ts";

/**
 * Whether a primary currently confirms writes, makes them wait, or refuses them. "none" means that this node has no
 * slots.
 */
export type Service = "none" | "confirming" | "waiting" | "refusing";

export class Durable {
  readonly shards: Shards;
  readLease: ReadLease;
  service: Service = "none";
  /**
   * On a primary: the replication offset just after its last write, not counting later pings in the stream. The shell
   * sets it.
   */
  writtenOffset = 0;
  /** The same for the last write that was more than the deletion of expired keys. */
  clientOffset = 0;
  /** The offset that must be committed before the latest fresh (linearizable) read is answered. The shell sets it. */
  readOffset = 0;
  /**
   * These fields measure the commit delay. `awaitedOffset` is a sample of `neededOffset`, taken again once it is
   * committed. `waitedMs` is how long it has been uncommitted, as of the time `polledMs`.
   */
  awaitedOffset = 0;
  waitedMs = 0;
  polledMs = 0;
  /** True until this process first becomes a leader or follows one. */
  isNew = true;
  /** When this node last became the leader. */
  ledSinceMs = 0;
  /** The commit offset at a recent time, against which followers are measured before they become members. */
  sample = { offset: 0, atMs: 0 };
  /** The last plan from the node's box. Undefined outside a site, and until the box has sent one. */
  plan: DurablePlan | undefined;
  /** The best copy among the nodes that ping this one without being known to it, and when it did so last. */
  stranger: { readonly status: Status; readonly heardMs: number } | undefined;
  /** True while the node cannot write its append-only file, and so refuses writes. The shell sets it. */
  hasBadDisk = false;
  /** The migration that is ready for its hand-over, and the term in which it has run. The shell sets it. */
  intent: (Intent & { readonly term: number }) | undefined;
  /** Until when this node tries to lead a new shard, because a migration has called. The shell sets it. */
  calledUntilMs = 0;
  /** True if the replies that are held must never be sent. The shell resets it. */
  hasStaleReplies = false;
  /** True while this node has keys that are still another shard's, and that may soon be their only copy. */
  awaitsSlots = false;
  stepsAside = false;
  leavesUntilMs = 0;
  announced = "";

  constructor(id: string, home: HardState, others: readonly HardState[] = []) {
    this.shards = new Shards(id, home, others);
    this.readLease = new ReadLease(this.core);
  }

  /** The core of the shard that this node belongs to. */
  get core(): DurableCore {
    return this.shards.home;
  }

  /** Makes another shard this node's home. */
  moveTo(shard: number): void {
    this.core.lease = undefined;
    this.shards.moveTo(shard);
    this.readLease = new ReadLease(this.core);
  }

  get pausesWrites(): boolean {
    const isServing = this.service === "none" || this.service === "confirming";
    return !isServing || (this.core.isLeader && moveRules.pausesWrites(this.core.holding));
  }

  /**
   * Records a write. If no earlier write is waiting for its commit, the commit delay is measured from now, however late
   * the next tick comes.
   */
  noteWrite(offset: number, nowMs: number, isOfClient = true): void {
    this.writtenOffset = offset;
    if (isOfClient) {
      this.clientOffset = offset;
      this.core.loneStart.end();
    }
    if (this.service !== "confirming" || this.core.commitOffset < this.awaitedOffset) return;
    this.awaitedOffset = offset;
    this.waitedMs = 0;
    this.polledMs = nowMs;
  }

  /** The highest offset that a reply may wait for. */
  get neededOffset(): number {
    return Math.max(this.writtenOffset, this.readOffset);
  }

  /**
   * Returns true if replies are waiting for a commit that will still happen while the stream is paused at
   * `pausedOffset`. A read does not count if the pause has kept its PING out of the stream.
   */
  willRelease(pausedOffset: number): boolean {
    const awaited = Math.max(this.writtenOffset, Math.min(this.readOffset, pausedOffset));
    return this.service === "confirming" && this.core.commitOffset < awaited;
  }

  /** True if some write is not committed yet, so that a reply could expose data that may still be lost. */
  get hasUncommitted(): boolean {
    return this.core.commitOffset < this.writtenOffset;
  }
}
