/** Tracks a node's replication IDs, offset and backlog. Both sides of the replication core share this state. */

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
  /**
   * The earlier histories that this one descends from (see `Lineage`). Unlike `replid2`, an ancestor is known only if
   * this node or its primary started the history that followed it.
   */
  ancestors: readonly StreamPoint[] = [];
  /** A range of offsets, from `from` to `at`, in which the stream changed no data. */
  private quiet = { from: 0, at: -1 };
  /** `master_repl_offset`: the number of stream bytes so far. Only this class changes it. */
  offset = 0;
  /** The offset at which a command was last seen to restore hidden samples of a time series, or -1. */
  repairOffset = -1;
  /** True when `replid` was created at a restart, for a history from a file, and was not yet sent to any replica. */
  private unpublished = false;
  /**
   * The replication ID and offset at the end of the file that this primary restarted from. Null after a role change.
   */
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
   * Switches to the replication ID and offset of another data set. No replica may still be reading the old stream.
   * `descent.offset` is the offset at which that data set's last write ended.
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

  /**
   * Moves the current ID to `replid2` and continues under a new one: a random ID, or our primary's `replid`, whose
   * history may have started at a different offset.
   */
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

  /**
   * Continues counting from a file's offset without adopting its replication ID, so that offsets stay comparable
   * between nodes. There must be no backlog.
   */
  countFrom(reached: ReplicationHistory): void {
    this.offset = reached.offset;
    this.loaded = reached;
  }

  /**
   * Returns true if a replica at `position` is further along the same history than the file that we loaded. The ID of a
   * history changes when a replica takes over or a primary restarts, so its most recent ID, `lastReplid`, matches too.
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
