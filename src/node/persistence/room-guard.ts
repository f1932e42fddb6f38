import { roomPollBytesMax, roomPollBytesMin, roomPollPeriodMs } from "../../base/limits.ts";
import { judgeRoom, type Room, type RoomFacts } from "../../persistence/room.ts";
import type { BareNode } from "../bare-node.ts";

/**
 * Preserves the disk space that a rewrite needs (see `src/persistence/room.ts`) by checking the free space as the log
 * grows. If further writes would use up that space, they are paused until the rewrite finishes. That includes its wait
 * for another snapshot, and the time that the disk takes to free the files that the rewrite has replaced.
 */
export class RoomGuard {
  private room: Room = {
    headroom: Number.POSITIVE_INFINITY,
    fits: true,
    isDue: false,
    missingBytes: 0,
  };
  private lastPoll = { atMs: Number.NEGATIVE_INFINITY, fileBytes: 0 };
  /** The total size of the append-only files at which free disk space is next checked. */
  private nextBytes = roomPollBytesMin;
  private holdsWrites = false;

  constructor(
    private readonly node: BareNode,
    private readonly modules: {
      readonly facts: () => RoomFacts;
      readonly fileBytes: () => number;
      /** Begins a rewrite if one is due. */
      readonly check: () => void;
      readonly isRewriting: () => boolean;
      /**
       * Returns true if room is still to come: a rewrite is due but the engine is busy with another snapshot, or
       * deleted files have not been freed yet.
       */
      readonly isBlocked: () => boolean;
    },
  ) {}

  /**
   * True if low disk space calls for a rewrite. The last result is reused while the files have not grown, so an idle
   * node does not poll its disk.
   */
  get isDue(): boolean {
    return (this.modules.fileBytes() === this.lastPoll.fileBytes ? this.room : this.recent()).isDue;
  }

  /** Always asks the disk, so that `isDue` also notices freed space while the files cannot grow. */
  get fits(): boolean {
    return this.poll().fits;
  }

  get missingBytes(): number {
    return this.recent().missingBytes;
  }

  /**
   * Called after each write, to check free space once the files have grown enough. Waiting 100 ms for the next cron
   * could be too late.
   */
  onWritten(fileBytes: number): void {
    if (fileBytes < this.nextBytes) return;
    this.nextBytes = Number.POSITIVE_INFINITY;
    this.node.system.soon(() => this.guard());
  }

  /** Measures the free disk space. Must be called before the rewrite starts to use any. */
  onRewriteBegun(): void {
    this.poll();
  }

  onRewriteEnded(): void {
    this.room = { ...this.room, isDue: false };
    this.lastPoll = { atMs: Number.NEGATIVE_INFINITY, fileBytes: -1 };
    this.nextBytes = 0;
    if (this.holdsWrites) this.node.system.soon(() => this.cron());
  }

  cron(): void {
    const { modules } = this;
    if (!this.holdsWrites || modules.isRewriting() || modules.isBlocked()) return;
    this.holdsWrites = false;
    this.nextBytes = 0;
    this.node.pauses.end("room");
  }

  private guard(): void {
    const { modules, node } = this;
    if (!modules.isRewriting()) {
      this.poll();
      modules.check();
    }
    const { headroom } = this.room;
    if (modules.isRewriting()) {
      // Let writes use half of the headroom before pausing them, so that a short rewrite causes no pause. The rest is
      // kept because these writes may add data that the next rewrite must store too.
      this.nextBytes = this.lastPoll.fileBytes + Math.max(headroom / 2, roomPollBytesMin);
      if (modules.fileBytes() < this.nextBytes) return;
    } else if (headroom > 0 || !modules.isBlocked()) return;
    if (this.holdsWrites) return;
    node.log.notice(
      "Disk space is low: writes wait until the append only file is rewritten. Free some space to avoid such pauses.",
    );
    this.holdsWrites = true;
    node.pauses.begin("room", "write", Number.MAX_SAFE_INTEGER);
  }

  /**
   * Returns the disk space assessment, and refreshes it if it is old. It is not refreshed during a rewrite, whose
   * temporary file would distort the result.
   */
  private recent(): Room {
    const isOld = this.node.clock.steadyMs() - this.lastPoll.atMs >= roomPollPeriodMs;
    return isOld && !this.modules.isRewriting() ? this.poll() : this.room;
  }

  private poll(): Room {
    const facts = this.modules.facts();
    this.room = judgeRoom(facts);
    this.lastPoll = { atMs: this.node.clock.steadyMs(), fileBytes: facts.fileBytes };
    const step = Math.min(Math.max(this.room.headroom / 4, roomPollBytesMin), roomPollBytesMax);
    this.nextBytes = facts.fileBytes + step;
    return this.room;
  }
}
