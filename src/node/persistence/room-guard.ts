import { roomLookBytesMax, roomLookBytesMin, roomLookPeriodMs } from "../../base/limits.ts";
import { judgeRoom, type Room, type RoomFacts } from "../../persistence/room.ts";
import type { BareNode } from "../bare-node.ts";

/**
 * Keeps the room that a rewrite needs (`src/persistence/room.ts`). It looks at the disk as the log grows. Writes that would
 * take the room of a running rewrite wait for its end.
 */
export class RoomGuard {
  private room: Room = { headroom: Number.POSITIVE_INFINITY, isDue: false, missingBytes: 0 };
  private looked = { atMs: Number.NEGATIVE_INFINITY, fileBytes: 0 };
  /** The size of the files at which the next look is due. */
  private nextBytes = roomLookBytesMin;
  private isRewriting = false;
  private holdsWrites = false;

  constructor(
    private readonly node: BareNode,
    private readonly modules: {
      readonly facts: () => RoomFacts;
      readonly fileBytes: () => number;
      /** Begins a rewrite if one is due. */
      readonly check: () => void;
    },
  ) {}

  /** An idle node does not look at its disk. */
  get isDue(): boolean {
    return this.modules.fileBytes() !== this.looked.fileBytes
      ? this.recent().isDue
      : this.room.isDue;
  }

  get missingBytes(): number {
    return this.recent().missingBytes;
  }

  /** Called after each write. A tenth of a second until the next cron would be too long. */
  onWritten(fileBytes: number): void {
    if (fileBytes < this.nextBytes) return;
    this.nextBytes = Number.POSITIVE_INFINITY;
    this.node.system.soon(() => {
      if (this.isRewriting) this.holdIfShort();
      else {
        this.look();
        this.modules.check();
      }
    });
  }

  onRewriteBegun(): void {
    const { headroom } = this.look();
    this.isRewriting = true;
    this.nextBytes = this.looked.fileBytes + Math.max(headroom, roomLookBytesMin);
  }

  onRewriteEnded(): void {
    this.isRewriting = false;
    this.room = { ...this.room, isDue: false };
    this.looked = { atMs: Number.NEGATIVE_INFINITY, fileBytes: -1 };
    this.nextBytes = 0;
    if (!this.holdsWrites) return;
    this.holdsWrites = false;
    this.node.system.soon(() => this.holdsWrites || this.node.pauses.end("room"));
  }

  private holdIfShort(): void {
    const { log, pauses } = this.node;
    const { fileBytes } = this.looked;
    // This look may have been asked for before the rewrite began.
    const limit = fileBytes + Math.max(this.room.headroom, roomLookBytesMin);
    if (this.modules.fileBytes() < limit) {
      this.nextBytes = limit;
      return;
    }
    log.notice("The disk has little room: writes wait until the append only file is rewritten.");
    this.holdsWrites = true;
    pauses.begin("room", "write", Number.MAX_SAFE_INTEGER);
  }

  /** During a rewrite, its file has a part of the room. What was known before it then stays. */
  private recent(): Room {
    const isOld = this.node.clock.steadyMs() - this.looked.atMs >= roomLookPeriodMs;
    return isOld && !this.isRewriting ? this.look() : this.room;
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
