/** What the tool keeps for each key, beside its track. */
import type { Track } from "../../uplink/track.ts";
import type { Connection } from "./connection.ts";
import type { Peer } from "./peer.ts";

export interface Failure {
  readonly end: "site" | "centre";
  readonly reason: string;
  /** Keys with the same cause take turns in trying again. Undefined if the cause is the key's own. */
  readonly cause: string | undefined;
  /** In a row. One is usual after a slot has moved. */
  readonly count: number;
  readonly pauseMs: number;
  readonly untilMs: number;
  /** Nothing is sent or asked for the key, but its backlog is still counted. */
  isPaused: boolean;
}

/** The centre has lost the key with its hash, or the parts of a large entry. */
export interface Erasures {
  readonly reason: string;
  /** Smaller entries need not wait. */
  readonly entryBytes: number;
  /** In a row. */
  readonly count: number;
  /** When the data may be sent again, and when all this is forgotten. */
  readonly resendMs: number;
  readonly untilMs: number;
}

export interface Key {
  readonly track: Track;
  readonly siteSlot: number;
  readonly centreSlot: number;
  siteConnection?: Connection | undefined;
  /** The node of the centre that has told the cursors. */
  peer?: Peer | undefined;
  /** What the centre must be asked although the key is verified: only for its head, or also whether the key exists. */
  check?: "head" | "full" | undefined;
  isAsking: boolean;
  isVisited: boolean;
  isGone: boolean;
  /** Visits in a row that had to be repeated. */
  readings: number;
  failure?: Failure | undefined;
  /** After a refusal, only one request is sent until the centre takes it. */
  trial?: "due" | "sent" | undefined;
  /** When the centre last took a write, and when it last passed a full check. 0: never. */
  writtenMs: number;
  checkedMs: number;
  /** Since when the centre has lacked something. */
  behindMs?: number | undefined;
  erasures?: Erasures;
  /** The size of the last large entry that was read. */
  largeBytes?: number;
  /** While another site has told us to stop: its last write, and when we first saw that. */
  outranked?: { readonly head: string; readonly sinceMs: number } | undefined;
  /** We have told another site to stop, which is reported until this time. Unless it `isLive`, it may have been our own past. */
  rival?: { readonly untilMs: number; readonly isLive: boolean };
}

/** Orders waiting keys so that those which the last connection has not reached come first. */
export function longestWaitingFirst(keys: readonly Key[]): Key[] {
  return keys.toSorted((one, other) => one.writtenMs - other.writtenMs);
}
