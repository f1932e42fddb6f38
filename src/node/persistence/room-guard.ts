import { roomLookBytesMax, roomLookBytesMin, roomLookPeriodMs } from "../../base/limits.ts";
import { judgeRoom, type Room, type RoomFacts } from "../../persistence/room.ts";
import type { BareNode } from "../bare-node.ts";

/**
 * Keeps the room that a rewrite needs (`src/persistence/room.ts`). It looks at the disk as the log grows. Writes that would
 * take the room of a rewrite wait for its end: of one that runs, or that only waits for another snapshot.
 */
export class RoomGuard {
  private room: Room = { headroom: Number.POSITIVE_INFINITY, isDue: false, missingBytes: 0 };
  private looked = { atMs: Number.NEGATIVE_INFINITY, fileBytes: 0 };
  /** The size of the files at which the next look is due. */
  private nextBytes = roomLookBytesMin;
  private holdsWrites = false;

  constructor(
    private readonly node: BareNode,
    private readonly modules: {
      readonly facts: () => RoomFacts;
      readonly fileBytes: () => number;
      /** Begins a rewrite if one is due. */
      readonly check: () => void;
      readonly isRewriting: () => boolean;
      /** True if a rewrite is due, but the engine takes another snapshot. */
      readonly isBlocked: () => boolean;
    },
  ) {}

  /** An idle node does not look at its disk. */
  get isDue(): boolean {
    return (this.modules.fileBytes() === this.looked.fileBytes ? this.room : this.recent()).isDue;
  }

  get missingBytes(): number {
    return this.recent().missingBytes;
  }

  /** Called after each write. A tenth of a second until the next cron would be too long. */
  onWritten(fileBytes: number): void {
    if (fileBytes < this.nextBytes) return;
    this.nextBytes = Number.POSITIVE_INFINITY;
    this.node.system.soon(() => this.guard());
  }

  /** Must be called before the rewrite takes room. */
  onRewriteBegun(): void {
    this.look();
  }

  onRewriteEnded(): void {
    this.room = { ...this.room, isDue: false };
    this.looked = { atMs: Number.NEGATIVE_INFINITY, fileBytes: -1 };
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
      this.look();
      modules.check();
    }
    const { headroom } = this.room;
    if (modules.isRewriting()) {
      // A short rewrite need not stop the writes at once. They may add data, which the next one must write, too.
      this.nextBytes = this.looked.fileBytes + Math.max(headroom / 2, roomLookBytesMin);
      if (modules.fileBytes() < this.nextBytes) return;
    } else if (headroom > 0 || !modules.isBlocked()) return;
    if (this.holdsWrites) return;
    node.log.notice(
      "The disk has little room: writes wait until the append only file is rewritten.",
    );
    this.holdsWrites = true;
    node.pauses.begin("room", "write", Number.MAX_SAFE_INTEGER);
  }

  /** During a rewrite, its file has a part of the room. What was known before it then stays. */
  private recent(): Room {
    const isOld = this.node.clock.steadyMs() - this.looked.atMs >= roomLookPeriodMs;
    return isOld && !this.modules.isRewriting() ? this.look() : this.room;
  }

  private look(): Room {
    const facts = this.modules.facts();
    this.room = judgeRoom(facts);
    this.looked = { atMs: this.node.clock.steadyMs(), fileBytes: facts.fileBytes };
    const step = Math.min(Math.max(this.room.headroom / 4, roomLookBytesMin), roomLookBytesMax);
    this.nextBytes = facts.fileBytes + step;
    return this.room;
  }
}
