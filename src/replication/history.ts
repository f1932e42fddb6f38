/** Replication IDs and offsets. */

import type { Prng } from "../base/prng.ts";
import {
  ancestorsAfter,
  type Descent,
  type Lineage,
  type StreamPoint,
} from "../base/redis/lineage.ts";
import { Backlog } from "./backlog.ts";
import type { ReplicationHistory } from "./events.ts";
import { REPLID_LENGTH } from "./limits.ts";
import type { StreamSpill } from "./stream-spill.ts";

const noReplid = "0".repeat(REPLID_LENGTH);

/**
 * The stream that the data set has followed, and its position there: the two replication IDs of PSYNC2.
 *
 * `replid` is the current history, `replid2` the one before the last change of primary. Both have the same bytes before
 * `secondOffset` (numbered from 1), so a replica of the old history may continue from any byte up to and including that
 * number.
 */
export class StreamHistory {
  replid: string;
  replid2 = noReplid;
  /** `second_repl_offset`: the highest PSYNC offset for which `replid2` is valid; -1: none. */
  secondOffset = -1;
  backlog: Backlog | null = null;
  /** See `Lineage`. Unlike `replid2`, they are known only where this node or its primary has begun the next history. */
  ancestors: readonly StreamPoint[] = [];
  /** At the offset `at`, the data was the same as from `from` on. */
  private quiet = { from: 0, at: -1 };
  /** `master_repl_offset`: the number of stream bytes so far. Only this class changes it. */
  offset = 0;
  /** The offset at which the last repair of a time series was noticed, or -1. */
  repairOffset = -1;
  /** True when `replid` was created at a restart, for a history from a file, and was not yet sent to any replica. */
  private unpublished = false;
  /** Where the file ended from which this primary has restarted. Null after a change of role. */
  private loaded: ReplicationHistory | null = null;

  constructor(
    private readonly random: Prng,
    private readonly oldestReader: () => number,
    private readonly spill: StreamSpill,
  ) {
    this.replid = random.hex(REPLID_LENGTH);
  }

  get lineage(): Lineage & { readonly quietFrom: number } {
    const { replid, offset, ancestors, quiet } = this;
    return { replid, offset, ancestors, quietFrom: quiet.at === offset ? quiet.from : offset };
  }

  createBacklog(options: {
    readonly backlogBytes: number;
    readonly streamMemoryBytes: number;
  }): void {
    if (this.backlog !== null) return;
    const { offset, oldestReader, spill } = this;
    this.backlog = new Backlog(options.backlogBytes, offset, oldestReader, spill);
    this.backlog.memoryBytes = options.streamMemoryBytes;
  }

  freeBacklog(): void {
    this.backlog = null;
    this.spill.release(Number.POSITIVE_INFINITY);
  }

  /** Appends stream bytes that are now part of the data set. */
  append(bytes: Uint8Array): void {
    this.backlog?.feed(bytes);
    this.offset = this.backlog?.end ?? this.offset + bytes.length;
  }

  /**
   * Sets the history and position of another data set. No replica may still read the old stream. `descent.offset` is where
   * its last write ended.
   */
  adopt(replid: string, offset: number, descent?: Descent): void {
    this.freeBacklog();
    this.offset = offset;
    this.repairOffset = -1;
    this.replid = replid;
    this.ancestors = descent?.ancestors ?? [];
    this.quiet = { from: Math.min(descent?.offset ?? offset, offset), at: offset };
    this.unpublished = false;
    this.clearSecond();
  }

  /** Ends the current history. It continues under our primary's `replid`, which may have begun elsewhere, or under a new random ID. */
  shift(replid: string | null = null): void {
    this.ancestors = replid === null ? ancestorsAfter(this.lineage) : [];
    this.replid2 = this.replid;
    this.secondOffset = this.offset + 1;
    this.loaded = null;
    this.replid = replid ?? this.random.hex(REPLID_LENGTH);
    this.unpublished = false;
  }

  /** Starts a new history that no other node has followed. */
  renew(): void {
    this.replid = this.random.hex(REPLID_LENGTH);
    this.ancestors = [];
    this.unpublished = false;
    this.clearSecond();
  }

  /**
   * Continues a history from a file: its replicas may continue from `offset`. Bytes that the backlog already contains
   * are counted after that offset.
   */
  continueFrom(replid: string, offset: number, ancestors: readonly StreamPoint[] = []): void {
    this.ancestors = ancestorsAfter({ replid, offset, ancestors });
    this.backlog?.moveBy(offset);
    this.offset = this.backlog?.end ?? offset;
    this.replid2 = replid;
    this.secondOffset = offset + 1;
    this.unpublished = true;
    this.loaded = { replid, offset };
  }

  /** Continues only the offsets of a file's history, so that they can be compared. There must be no backlog. */
  countFrom(reached: ReplicationHistory): void {
    this.offset = reached.offset;
    this.loaded = reached;
  }

  /**
   * True if the history of our file went on to `position` after the file ended. A history gets another ID when a
   * replica takes over and when a primary restarts. The last one is `lastReplid`.
   */
  isBehind(replid: string, position: number, lastReplid: string): boolean {
    const { loaded } = this;
    if (loaded === null || position <= loaded.offset) return false;
    return [loaded.replid, lastReplid].includes(replid.toLowerCase());
  }

  /** Call this when `replid` is sent to a replica. */
  publish(): void {
    this.unpublished = false;
  }

  /**
   * Returns to the history of the file. A restarted primary may become a replica before it has written anything or had
   * replicas. Its data then still matches that history exactly, so it can ask for a partial synchronization. (Redis
   * asks under its new ID and gets a full one.)
   */
  restoreFileHistory(): void {
    if (!this.unpublished || this.offset + 1 !== this.secondOffset) return;
    this.replid = this.replid2;
    this.unpublished = false;
    this.clearSecond();
  }

  private clearSecond(): void {
    this.replid2 = noReplid;
    this.secondOffset = -1;
  }
}
