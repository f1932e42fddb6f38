/**
 * The messages of Redis 7.0's cluster bus (protocol version 1) as plain records. `bus/encode.ts` and `bus/decode.ts`
 * convert them to bytes and back. The numbers are those of Redis's `cluster.h`. The names are Atoll's own: primary and
 * replica where the protocol says master and slave.
 */

import type { Status } from "../durable/status.ts";
import type { VoterList } from "./voter-list.ts";

/** Node IDs have 40 characters of 0-9 and a-z. Redis creates them from hexadecimal digits. */
export const NODE_ID_BYTES = 40;

/** The message types (CLUSTERMSG_TYPE_*). */
export const MessageType = {
  ping: 0,
  pong: 1,
  meet: 2,
  fail: 3,
  publish: 4,
  failoverAuthRequest: 5,
  failoverAuthAck: 6,
  update: 7,
  mfStart: 8,
  module: 9,
  publishShard: 10,
} as const;
export type MessageTypeName = keyof typeof MessageType;

/** Redis's names of the message types in logs and in the `cluster_stats_messages_*` fields of CLUSTER INFO. */
export const MESSAGE_TYPE_LABELS: Readonly<Record<MessageTypeName, string>> = {
  ping: "ping",
  pong: "pong",
  meet: "meet",
  fail: "fail",
  publish: "publish",
  failoverAuthRequest: "auth-req",
  failoverAuthAck: "auth-ack",
  update: "update",
  mfStart: "mfstart",
  module: "module",
  publishShard: "publishshard",
};

/** The flags of a node in headers, gossip sections and `nodes.conf` (CLUSTER_NODE_*), 16 bits. */
export const NodeFlag = {
  primary: 1,
  replica: 2,
  /** Only we suspect the node; the majority has not agreed. */
  pfail: 4,
  fail: 8,
  myself: 16,
  /** The node's ID is not known yet. */
  handshake: 32,
  noAddress: 64,
  /** The next ping to this node must be a MEET. */
  meet: 128,
  migrateTo: 256,
  noFailover: 512,
  /** Atoll's own: the node votes without having slots. Redis ignores it. */
  witness: 32768,
} as const;

/** Bits of the first byte of the message flags (CLUSTERMSG_FLAG0_*). Redis does not use the other two bytes. */
export const MessageFlag = {
  /** The sender, a primary, has paused its clients for a manual failover. */
  paused: 1,
  /** Requests a vote although the sender's primary is up (manual failover). */
  forceAck: 2,
  /** Extensions may follow the gossip sections. From Redis 7.2 on, only nodes that set this flag are sent any. */
  extensions: 4,
} as const;

/**
 * A node's stance says whether it supports voter lists (`failover/listing.ts`). Only Atoll sends it, in the last byte
 * of the message flags. `agrees`: the sender understands voter lists and obeys them. `asks`: it also wants its shard to
 * have one (`cluster-replicas-vote`).
 */
export type Stance = "agrees" | "asks";

/** One node as seen by another: the 104-byte gossip section of PING, PONG and MEET. */
export interface GossipEntry {
  nodeId: string;
  /** Unix seconds, 32 bits unsigned; 0 when no ping is pending. */
  pingSentSeconds: number;
  /** Unix milliseconds. Redis sends whole seconds. */
  pongReceivedMs: number;
  /** At most 45 characters; "" when unknown. */
  ip: string;
  /** The client port. In a TLS cluster, the TLS port. */
  port: number;
  busPort: number;
  /** `NodeFlag` bits. */
  flags: number;
  /** The plain client port when `port` is the TLS port, else 0. */
  plainPort: number;
}

/** An extension that this version does not know. It is kept unchanged for statistics and tests. */
export interface UnknownExtension {
  type: number;
  payload: Uint8Array;
}

export interface PingExtensions {
  /** Undefined when the sender announces none. At most 255 characters of a-z A-Z 0-9 `-` `.`. */
  hostname?: string;
  /** The addresses that clients are shown instead of the node's own (Valkey 8.1). */
  clientIpv4?: string;
  clientIpv6?: string;
  clientPort?: number;
  clientTlsPort?: number;
  /**
   * Nodes that the sender has removed with CLUSTER FORGET, and for how many seconds gossip must not add them again
   * (Redis 7.2).
   */
  forgotten?: readonly { readonly nodeId: string; readonly seconds: number }[];
  /**
   * The latest voter list that the sender has saved. This Atoll extension is sent only to nodes that support voter
   * lists.
   */
  voters?: VoterList;
  /** The sender's term, vote and data position. A node in durable mode includes this Atoll extension in every ping. */
  status?: Status;
  /** The same for each durable shard of a site in which the sender only votes. */
  otherStatuses?: readonly Status[];
  /** Extensions whose type this version does not know. They are encoded after all others. */
  unknown?: readonly UnknownExtension[];
}

export interface PingBody {
  type: "ping" | "pong" | "meet";
  gossip: readonly GossipEntry[];
  extensions: PingExtensions;
}

/** Reports that the node with this ID is in state FAIL. */
export interface FailBody {
  type: "fail";
  nodeId: string;
}

/** A batch of published messages; see `publications.ts`. */
export interface PublishBody {
  type: "publish" | "publishShard";
  count: number;
  /**
   * The messages, back to back. Each consists of the channel's length, the message's length, the channel and the
   * message.
   */
  items: Uint8Array;
}

/** Messages that consist of the header only. */
export interface BareBody {
  type: "failoverAuthRequest" | "failoverAuthAck" | "mfStart";
}

/** The current slots of the node with this ID, sent to a node whose claim is outdated. */
export interface UpdateBody {
  type: "update";
  nodeId: string;
  configEpoch: number;
  /** Bitmap of the node's slots, SLOT_BITMAP_BYTES long. */
  slots: Uint8Array;
}

export interface ModuleBody {
  type: "module";
  /** 64 bits unsigned, sent in little endian: Redis uses the byte order of its machine. */
  moduleId: bigint;
  /** 0 to 255, defined by the module. */
  moduleType: number;
  payload: Uint8Array;
}

export type MessageBody = PingBody | FailBody | PublishBody | BareBody | UpdateBody | ModuleBody;

/** The 2256-byte header of every message. It describes the sender. */
export interface MessageHeader {
  /** The sender's node ID. */
  sender: string;
  /** The cluster's current epoch as the sender knows it. Like all epochs and offsets here, below 2^53. */
  currentEpoch: number;
  /** The sender's config epoch. If the sender is a replica, its primary's. */
  configEpoch: number;
  /** Bytes: the replication offset of a primary, or the offset that a replica has processed. */
  replicationOffset: number;
  /** The slots that the sender or its primary serves. SLOT_BITMAP_BYTES long. */
  slots: Uint8Array;
  /** The node ID of the sender's primary. "" when the sender is a primary or does not know its primary. */
  primaryId: string;
  /** The announced address. "": the receiver uses the link's remote address. */
  myIp: string;
  /** The client port. In a TLS cluster, the TLS port. */
  port: number;
  /** The plain client port when `port` is the TLS port, else 0. */
  plainPort: number;
  /** The bus port. 0: port + 10000. */
  busPort: number;
  /** `NodeFlag` bits. */
  flags: number;
  /** The cluster's state as the sender sees it. */
  state: "ok" | "fail";
  /** `MessageFlag` bits. */
  messageFlags: number;
  /**
   * Whether the sender supports voter lists, and whether it asks for one. Undefined for Redis and Valkey.
   */
  stance?: Stance;
  /**
   * Set if the sender accepts short pings (`membership/short-pings.ts`). It appears only in pings and pongs that also
   * carry `stance`.
   */
  isSettled?: true;
  /** In a site: the history to which `replicationOffset` belongs (`failover/death.ts`). */
  historyTag?: number | undefined;
}

export interface BusMessage extends MessageHeader {
  body: MessageBody;
}

/** Returns true for the messages that contain gossip. */
export function isPing(body: MessageBody): body is PingBody {
  return body.type === "ping" || body.type === "pong" || body.type === "meet";
}

export function isPublish(body: MessageBody): body is PublishBody {
  return body.type === "publish" || body.type === "publishShard";
}

/**
 * Returns the number of bus messages that this body occupies on the wire: one, unless it is a batch of published
 * messages.
 */
export function frameCount(body: MessageBody): number {
  return isPublish(body) ? body.count : 1;
}

/** Returns true if a vote request belongs to a manual failover, in which the primary need not have failed. */
export function isForced({ messageFlags }: BusMessage): boolean {
  return (messageFlags & MessageFlag.forceAck) !== 0;
}
