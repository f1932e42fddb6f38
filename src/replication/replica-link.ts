/** The state that a primary keeps for each of its replicas. */

import { addressText } from "../base/net/address.ts";
import type { BuiltInModule } from "../base/redis/built-in-modules.ts";
import type { Descent } from "../base/redis/lineage.ts";
import { secondsSince } from "./context.ts";
import type { SnapshotFilter } from "./events.ts";
import type { RangeSum, StreamLogReader } from "./stream-log.ts";

/**
 * Redis's SLAVE_STATE_*: waiting for a snapshot to start; waiting for its end, while a streamed one is being received;
 * receiving the spooled RDB file; online.
 */
export type ReplicaLinkState = "waitSnapshotStart" | "waitSnapshotEnd" | "sendBulk" | "online";

/** What a client has sent by REPLCONF, before and after it became a replica. */
export interface ReplicaTraits {
  listeningPort: number;
  announcedIp: string;
  capaEof: boolean;
  capaPsync2: boolean;
  /** The built-in modules that it has announced. */
  readonly modules: Set<BuiltInModule>;
  keepsHiddenSamples: boolean;
  /** It wants to be told our ancestors. */
  capaLineage: boolean;
  /** It takes part in comparisons of the data. */
  capaComparison?: boolean;
  /** `REPLCONF lineage`: its data is exactly that of its PSYNC, and it can cut it back to this offset. */
  claim?: Descent;
  /** `REPLCONF unverified`: see `end-check.ts`. */
  unverifiedSum?: RangeSum | undefined;
  /** It is an Atoll or a Redis 8. */
  isLaterRedis: boolean;
  /** What Valkey announces since 8.0; empty: nothing. */
  version: string;
  /** `REPLCONF durable <node ID>:<term>` */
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
  /** When it requested synchronization. */
  readonly arrivedMs: number;
  state: ReplicaLinkState;
  /** The snapshot that it receives; 0: none. */
  snapshotId: number;
  /** The next stream position to send. Infinity while no stream bytes must be kept for it. */
  position: number;
  /** Set while it gets the stream from our files. */
  reader?: StreamLogReader | undefined;
  ackOffset: number;
  /** Up to here the replica's append-only file is on disk (`FACK`); -1: it has reported none. */
  fsyncedOffset: number;
  ackTimeMs: number;
  /** The replica is online, but the stream starts only after its first REPLCONF ACK. */
  streamOnAck: boolean;
  /** Since when its socket has taken no bytes during a streamed snapshot. Null: it takes bytes. */
  stalledSinceMs: number | null;
  /** The log has said that it lacks the expiry of fields. */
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

/** Returns the seconds since its last acknowledgement; 0 unless online. */
export function linkLagSeconds(link: ReplicaLink, nowMs: number): number {
  return link.state === "online" ? secondsSince(link.ackTimeMs, nowMs) : 0;
}

/** How far a replica is behind, as SHUTDOWN logs it. */
export interface ReplicaLag {
  readonly name: string;
  /** 0: it has everything. */
  readonly bytes: number;
  /** Seconds since its last acknowledgement. */
  readonly seconds: number;
  readonly state: string;
}

export function linkLag(link: ReplicaLink, offset: number, nowMs: number): ReplicaLag {
  return {
    name: linkName(link),
    // One that is still receiving its snapshot has acknowledged nothing.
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
