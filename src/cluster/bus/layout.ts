/**
 * The offsets and sizes of all fields of a bus message: the structs clusterMsg, clusterMsgDataGossip,
 * clusterMsgPingExt, clusterMsgDataPublish, clusterMsgDataUpdate and clusterMsgModule in `cluster.h` of Redis 7.0.
 * Numbers are big endian, except the module ID. Unused bytes are zero.
 */
import { assert } from "../../base/assert.ts";
import { SLOT_BITMAP_BYTES } from "../slots/slot-bitmap.ts";
import { NODE_ID_BYTES } from "./message.ts";

export interface Field {
  /** Bytes from the start of the struct. */
  readonly offset: number;
  readonly bytes: number;
}

/** NET_IP_STR_LEN: an address as text, with a closing NUL. */
const ADDRESS_BYTES = 46;

/** The first bytes of every message. */
export const SIGNATURE = "RCmb";
export const PROTOCOL_VERSION = 1;

export const HEADER_BYTES = 2256;
export const Header = layout(HEADER_BYTES, {
  signature: { offset: 0, bytes: 4 },
  /** The length of the whole message, including the header. */
  totalLength: { offset: 4, bytes: 4 },
  version: { offset: 8, bytes: 2 },
  port: { offset: 10, bytes: 2 },
  type: { offset: 12, bytes: 2 },
  /** Number of gossip sections after the header. */
  count: { offset: 14, bytes: 2 },
  currentEpoch: { offset: 16, bytes: 8 },
  configEpoch: { offset: 24, bytes: 8 },
  replicationOffset: { offset: 32, bytes: 8 },
  sender: { offset: 40, bytes: NODE_ID_BYTES },
  slots: { offset: 80, bytes: SLOT_BITMAP_BYTES },
  primaryId: { offset: 2128, bytes: NODE_ID_BYTES },
  myIp: { offset: 2168, bytes: ADDRESS_BYTES },
  /** Number of extensions after the gossip sections. */
  extensions: { offset: 2214, bytes: 2 },
  unused: { offset: 2216, bytes: 12 },
  /** Only the nodes of a site use this field. Redis and Valkey send 0 and ignore it. */
  historyTag: { offset: 2228, bytes: 4 },
  unusedRest: { offset: 2232, bytes: 14 },
  plainPort: { offset: 2246, bytes: 2 },
  busPort: { offset: 2248, bytes: 2 },
  flags: { offset: 2250, bytes: 2 },
  /** The cluster state as the sender sees it: 0 for ok, 1 for fail. */
  state: { offset: 2252, bytes: 1 },
  messageFlags: { offset: 2253, bytes: 3 },
});

export const GOSSIP_BYTES = 104;
export const Gossip = layout(GOSSIP_BYTES, {
  nodeId: { offset: 0, bytes: NODE_ID_BYTES },
  pingSent: { offset: 40, bytes: 4 },
  /** Time of the node's last pong, in whole Unix seconds. */
  pongReceived: { offset: 44, bytes: 4 },
  ip: { offset: 48, bytes: ADDRESS_BYTES },
  port: { offset: 94, bytes: 2 },
  busPort: { offset: 96, bytes: 2 },
  flags: { offset: 98, bytes: 2 },
  plainPort: { offset: 100, bytes: 2 },
  /**
   * Only Atoll uses this field, for the millisecond part of `pongReceived`. Unused in Redis, which sends 0 and ignores
   * it.
   */
  pongMilliseconds: { offset: 102, bytes: 2 },
});

/** The header before the payload of an extension. Extensions are padded to a multiple of 8 bytes. */
export const EXTENSION_HEADER_BYTES = 8;
export const EXTENSION_ALIGNMENT = 8;
export const Extension = layout(EXTENSION_HEADER_BYTES, {
  /** Length of the extension in bytes, including this header and the padding. */
  length: { offset: 0, bytes: 4 },
  type: { offset: 4, bytes: 2 },
  unused: { offset: 6, bytes: 2 },
});
const EXTENSION_HOSTNAME = 0;
/**
 * Names and type numbers of the extensions that contain a NUL-terminated string. Valkey 8.1 introduced the two client
 * addresses.
 */
export const textExtensions = [
  ["hostname", EXTENSION_HOSTNAME],
  ["clientIpv4", 4],
  ["clientIpv6", 5],
] as const;

/** Extensions that contain a port in 16 bits (Valkey 9.0). */
export const portExtensions = [
  ["clientPort", 6],
  ["clientTlsPort", 7],
] as const;
export const PORT_EXTENSION_BYTES = EXTENSION_HEADER_BYTES + EXTENSION_ALIGNMENT;
export const extensionPort: Field = { offset: EXTENSION_HEADER_BYTES, bytes: 2 };

export const EXTENSION_FORGOTTEN = 2;
export const FORGOTTEN_BYTES = 48;
export const Forgotten = layout(FORGOTTEN_BYTES, {
  nodeId: { offset: 0, bytes: NODE_ID_BYTES },
  seconds: { offset: 40, bytes: 8 },
});

/**
 * Type number of Atoll's own extension that carries the voter list as a NUL-terminated string. It is far from the
 * numbers that Redis and Valkey use.
 */
export const EXTENSION_VOTERS = 0xa701;
/**
 * Type number of Atoll's own extension that carries a node's durable-mode `Status` as a NUL-terminated string. Its
 * statuses in other shards follow, separated by spaces.
 */
export const EXTENSION_STATUS = 0xa702;

/**
 * Offset of the header byte that says whether the sender supports voter lists (`Stance`), and the bits for that. We use
 * the high bits, because Redis and Valkey would allocate the low ones first.
 */
export const STANCE_OFFSET = Header.messageFlags.offset + 2;
export const StanceBits = { agrees: 0x80, asks: 0xc0 } as const;

/**
 * Bit of the byte at `STANCE_OFFSET`. It says that the sender is settled (healthy, with no recent change) and accepts
 * short pings.
 */
export const SETTLED_BIT = 0x20;

/** A bit at `STANCE_OFFSET`: the sender accepts compact frames on this link (`compact.ts`). */
export const COMPACT_BIT = 0x10;
export const COMPACT_SIGNATURE = "RCmc";

/** The first bytes of a short ping. Only Atoll has this message, which omits the usual bus header. */
export const SHORT_SIGNATURE = "RCms";
export const SHORT_BYTES = 17;
export const Short = layout(SHORT_BYTES, {
  signature: Header.signature,
  totalLength: Header.totalLength,
  replicationOffset: { offset: 8, bytes: 8 },
  type: { offset: 16, bytes: 1 },
});

/** A bit at `STANCE_OFFSET`: the sender accepts batch frames on this link (`batch.ts`). */
export const BATCH_BIT = 0x08;
export const BATCH_SIGNATURE = "RCmp";
/** The header of a batch frame. The bodies of one or more PUBLISH messages follow it. */
export const BATCH_BYTES = 17;
export const Batch = layout(BATCH_BYTES, {
  signature: Header.signature,
  totalLength: Header.totalLength,
  replicationOffset: { offset: 8, bytes: 8 },
  /** A `MessageType`. */
  type: { offset: 16, bytes: 1 },
});

/** The body of FAIL is one node ID. */
export const FAIL_BYTES = NODE_ID_BYTES;

/** Size of the two length fields that precede the channel and the message in the body of PUBLISH. */
export const PUBLISH_HEADER_BYTES = 8;
export const Publish = layout(PUBLISH_HEADER_BYTES, {
  channelLength: { offset: 0, bytes: 4 },
  messageLength: { offset: 4, bytes: 4 },
});

export const UPDATE_BYTES = 2096;
export const Update = layout(UPDATE_BYTES, {
  configEpoch: { offset: 0, bytes: 8 },
  nodeId: { offset: 8, bytes: NODE_ID_BYTES },
  slots: { offset: 48, bytes: SLOT_BITMAP_BYTES },
});

/** Size of the header that precedes a module message's payload. The payload follows without alignment padding. */
export const MODULE_HEADER_BYTES = 13;
export const Module = layout(MODULE_HEADER_BYTES, {
  /** Little endian, because Redis copies it from memory. */
  moduleId: { offset: 0, bytes: 8 },
  payloadLength: { offset: 8, bytes: 4 },
  moduleType: { offset: 12, bytes: 1 },
});

function layout<Fields extends Readonly<Record<string, Field>>>(
  structBytes: number,
  fields: Fields,
): Fields {
  let end = 0;
  for (const [name, field] of Object.entries(fields)) {
    assert(field.offset === end, `${name} starts where the field before it ends`);
    end += field.bytes;
  }
  assert(end === structBytes, "the fields fill their struct");
  return fields;
}
