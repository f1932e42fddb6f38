/** The state that a primary keeps for each of its replicas. */

import { addressText } from "../base/net/address.ts";
import type { BuiltInModule } from "../base/redis/built-in-modules.ts";
import type { Descent } from "../base/redis/lineage.ts";
import { secondsSince } from "./context.ts";
import type { SnapshotFilter } from "./events.ts";
import type { RangeSum, StreamLogReader } from "./stream-log.ts";

/**
 * The equivalents of Redis's SLAVE_STATE_*, in order: waiting for a snapshot to start; waiting for it to finish (and
 * receiving it, if it is streamed); receiving the spooled RDB file; online.
 */
export type ReplicaLinkState = "waitSnapshotStart" | "waitSnapshotEnd" | "sendBulk" | "online";

/** The settings and capabilities that a client has announced with REPLCONF, before or after becoming a replica. */
export interface ReplicaTraits {
  listeningPort: number;
  announcedIp: string;
  capaEof: boolean;
  capaPsync2: boolean;
  /** The built-in modules that the replica has announced support for. */
  readonly modules: Set<BuiltInModule>;
  keepsHiddenSamples: boolean;
  /** True if the replica wants our earlier replication IDs included in the PSYNC reply. */
  capaLineage: boolean;
  /** True if the client accepts data that may be outdated. See `isSalvaging`. */
  capaSalvage: boolean;
  /** True if the replica supports comparing its data with the primary's. */
  capaComparison?: boolean;
  /**
   * Sent with `REPLCONF lineage`. The replica states that its data exactly matches the ID and offset in its PSYNC, and
   * that it can roll back as far as `claim.offset`.
   */
  claim?: Descent;
  /**
   * Sent with `REPLCONF unverified`: the range and checksum of the writes that the replica wants verified after a
   * crash. See `end-check.ts`.
   */
  unverifiedSum?: RangeSum | undefined;
  /** True if the replica is Atoll or Redis 8. */
  isLaterRedis: boolean;
  /** The version from `REPLCONF version`, which Valkey sends since 8.0. Empty if none was announced. */
  version: string;
  /** Set for a member of a durable shard, which sends `REPLCONF durable <node ID>:<term>`. */
  member?: { readonly nodeId: string; readonly term: number };
  rdbOnly: boolean;
  filter: SnapshotFilter;
}

/** One attached replica. */
export interface ReplicaLink {
  readonly clientId: number;
  readonly peerIp: string;
  readonly traits: ReplicaTraits;
  /** Attached by SYNC: the replica knows no offsets and sends no REPLCONF ACK. */
  readonly beforePsync: boolean;
  /** The time at which the replica requested synchronization. */
  readonly arrivedMs: number;
  state: ReplicaLinkState;
  /** The ID of the snapshot that the replica is receiving, or 0. */
  snapshotId: number;
  /** The next stream position to send. Infinity while no stream bytes must be kept for it. */
  position: number;
  /** Set while the replica is served from our append-only files instead of the backlog. */
  reader?: StreamLogReader | undefined;
  ackOffset: number;
  /** The offset up to which the replica's append-only file is on disk (`FACK`), or -1 if it has not reported one. */
  fsyncedOffset: number;
  ackTimeMs: number;
  /** The replica is online, but the stream starts only after its first REPLCONF ACK. */
  streamOnAck: boolean;
  /**
   * The time at which the replica's socket stopped accepting bytes of a streamed snapshot, or null if it is not
   * stalled.
   */
  stalledSinceMs: number | null;
  /** True once we have logged that this replica does not support expiring hash fields. */
  isWarnedOf: boolean;
}

export function newTraits(): ReplicaTraits {
  return {
    listeningPort: 0,
    announcedIp: "",
    capaEof: false,
    capaPsync2: false,
    modules: new Set(),
    keepsHiddenSamples: false,
    capaLineage: false,
    capaSalvage: false,
    isLaterRedis: false,
    version: "",
    rdbOnly: false,
    filter: { withData: true, withFunctions: true },
  };
}

/** Returns the address that the replica announced, or else its socket's. */
export function linkIp(link: ReplicaLink): string {
  return link.traits.announcedIp === "" ? link.peerIp : link.traits.announcedIp;
}

/** Returns the replica's name for log lines (replicationGetSlaveName). */
export function linkName(link: ReplicaLink): string {
  const ip = linkIp(link);
  if (ip === "") return `client id #${link.clientId}`;
  if (link.traits.listeningPort === 0) return `${ip}:<unknown-replica-port>`;
  return addressText(ip, link.traits.listeningPort);
}

/** Returns `state=` of INFO (replstateToString). */
export function linkStateText(state: ReplicaLinkState): string {
  if (state === "online") return "online";
  return state === "sendBulk" ? "send_bulk" : "wait_bgsave";
}

/** Returns the seconds since the replica's last acknowledgement, or 0 if it is not online. */
export function linkLagSeconds(link: ReplicaLink, nowMs: number): number {
  return link.state === "online" ? secondsSince(link.ackTimeMs, nowMs) : 0;
}

/** How far a replica is behind, as SHUTDOWN logs it. */
export interface ReplicaLag {
  readonly name: string;
  /** The number of stream bytes that the replica has not acknowledged. 0 if it has caught up. */
  readonly bytes: number;
  /** Seconds since the replica's last acknowledgement. */
  readonly seconds: number;
  readonly state: string;
}

export function linkLag(link: ReplicaLink, offset: number, nowMs: number): ReplicaLag {
  return {
    name: linkName(link),
    // A replica that is still receiving its snapshot has acknowledged nothing, so it lags by the whole offset.
    bytes: Math.max(0, offset - link.ackOffset),
    seconds: linkLagSeconds(link, nowMs),
    state: linkStateText(link.state),
  };
}

export function sameFilter(left: SnapshotFilter, right: SnapshotFilter): boolean {
  return left.withData === right.withData && left.withFunctions === right.withFunctions;
}

export function isFiltered(filter: SnapshotFilter): boolean {
  return !filter.withData || !filter.withFunctions;
}

/**
 * Returns true for `atoll backup --salvage`. It gets a snapshot even from a replica without a primary. It follows no
 * stream, so it leaves the node's history untouched, on which elections and later synchronizations depend.
 */
export function isSalvaging({ traits, beforePsync }: ReplicaLink): boolean {
  return traits.capaSalvage && traits.rdbOnly && beforePsync;
}
