/**
 * The scheduling and retry state that the forwarder keeps for each key, in addition to the protocol state in the key's
 * `Track`.
 */
import type { Cause } from "../health/cause.ts";
import type { Receipt } from "../uplink/copy.ts";
import type { Track } from "../uplink/track.ts";
import type { Connection } from "./connection.ts";
import type { Peer } from "./peer.ts";

export interface Failure {
  readonly end: "site" | "centre";
  readonly cause: Cause;
  /**
   * Identifies a cause that several keys may share. Such keys take turns to retry. Undefined if the cause is specific
   * to this key.
   */
  readonly retryGroup: string | undefined;
  /** True if the centre has refused a write, as opposed to a query. */
  readonly isOfWrite?: boolean;
  /** The number of consecutive failures. A single failure is normal after a slot has moved. */
  readonly count: number;
  readonly pauseMs: number;
  readonly untilMs: number;
  /** While this is true, no data or query is sent to the centre for the key, but its backlog is still counted. */
  isPaused: boolean;
}

/**
 * Records that the centre has lost either a key together with its state hash, or the uploaded parts of a large entry.
 * It is used to delay repeated resending.
 */
export interface Erasures {
  readonly cause: Cause;
  /** Large entries of at least this size are held back until `resendMs`. Smaller entries need not wait. */
  readonly entryBytes: number;
  /** The number of consecutive times that the centre has lost the data. */
  readonly count: number;
  /** `resendMs` is the earliest time to send the data again, and `untilMs` is the time when this record expires. */
  readonly resendMs: number;
  readonly untilMs: number;
}

export interface Key {
  readonly track: Track;
  readonly siteSlot: number;
  readonly centreSlot: number;
  siteConnection?: Connection | undefined;
  /** The node of the centre that serves this key, and from which its cursors were read. */
  peer?: Peer | undefined;
  /** The connection on which the centre last accepted a write or a check for this key. */
  answeredOn?: Connection | undefined;
  /**
   * A pending check at the centre, due even if the key is already verified. `head` only compares the ID of the last
   * write, and `full` also checks that the key still exists.
   */
  check?: "head" | "full" | undefined;
  isAsking: boolean;
  isVisited: boolean;
  isGone: boolean;
  /** The number of consecutive polls that ended with the need to read the key again. */
  readings: number;
  failure?: Failure | undefined;
  /**
   * Set after the centre has refused a request. Only one trial request at a time is then sent, until the centre accepts
   * one.
   */
  trial?: "due" | "sent" | undefined;
  /**
   * `writtenMs` is when the centre last accepted a write for this key, and `checkedMs` is when the key was last fully
   * checked there. 0 means never.
   */
  writtenMs: number;
  checkedMs: number;
  /** For a stream with an outbox, the last accepted write that `Confirmer` has not asked about yet. */
  written?: { readonly connection: Connection | undefined; readonly receipt: Receipt } | undefined;
  /** The time since which this key has had data that the centre has not confirmed. */
  behindMs?: number | undefined;
  /** False for a key that existed before this process, until it has been read with the centre's cursors at hand. */
  isCounted: boolean;
  /**
   * False if the backlog may be older than `behindMs`: after a start, a failure to read the key, or a loss of writes at
   * the centre. It becomes true when the centre has caught up.
   */
  knowsLag: boolean;
  erasures?: Erasures;
  /** The size of the last large entry that was read. */
  largeBytes?: number;
  /**
   * Set when another site with the same prefix has told us to stop. It holds the ID of that site's last write, and the
   * time when we first saw that ID.
   */
  outranked?: { readonly head: string; readonly sinceMs: number } | undefined;
  /**
   * Set when we have told another site with the same prefix to stop. The conflict is reported until `untilMs`. If
   * `isLive` is false, the other writer may have been this site itself before a restore.
   */
  rival?: { readonly untilMs: number; readonly isLive: boolean };
}

/**
 * Whether the centre is known to have all of the key. A check that is still due may find a loss of any age, because
 * the centre is not queried while a key cannot be read at the site.
 */
export function isCaughtUp({ track, check, isAsking }: Key): boolean {
  const isChecked = track.copy.isVerified && check === undefined && !isAsking;
  return isChecked && !track.hasBacklog && track.waiting === 0;
}

/** Whether the key was evicted or deleted at the centre, so that its cursor covers items that are no longer there. */
export function isMissing({ track }: Key): boolean {
  return track.evicted > 0 || track.hasVanished;
}

/**
 * Sorts keys by the time of their last write, oldest first, so that keys which got no turn on the previous connection
 * are served first.
 */
export function longestWaitingFirst(keys: readonly Key[]): Key[] {
  return keys.toSorted((one, other) => one.writtenMs - other.writtenMs);
}
