/**
 * Decodes bus messages. Checks them as Redis 7.0 does (clusterProcessPacket in `cluster.c`), and more strictly. The
 * layouts are in `bus/layout.ts`.
 *
 * A decoded message has the announced length, valid node IDs, addresses and hostnames that can be written to
 * `nodes.conf`, and numbers that JavaScript represents exactly, so no other code has to check these again. Redis checks
 * only lengths and the version, but sends nothing that the additional checks reject.
 */

import { unreachable } from "../../base/assert.ts";
import { latin1Part, untilZero } from "../../base/bytes/bytes.ts";
import { isAddressText, isAnnouncedName } from "../../base/net/address.ts";
import { isNodeId } from "../../base/redis/identifiers.ts";
import { parseStatus } from "../durable/status.ts";
import { durableShardsMax } from "../limits.ts";
import {
  EXTENSION_ALIGNMENT,
  EXTENSION_FORGOTTEN,
  EXTENSION_HEADER_BYTES,
  EXTENSION_STATUS,
  EXTENSION_VOTERS,
  Extension,
  extensionPort,
  FAIL_BYTES,
  type Field,
  FORGOTTEN_BYTES,
  Forgotten,
  GOSSIP_BYTES,
  Gossip,
  HEADER_BYTES,
  Header,
  MODULE_HEADER_BYTES,
  Module,
  PORT_EXTENSION_BYTES,
  PROTOCOL_VERSION,
  PUBLISH_HEADER_BYTES,
  portExtensions,
  SETTLED_BIT,
  SIGNATURE,
  STANCE_OFFSET,
  StanceBits,
  textExtensions,
  UPDATE_BYTES,
  Update,
} from "./layout.ts";
import {
  type BusMessage,
  type GossipEntry,
  MESSAGE_TYPE_LABELS,
  type MessageBody,
  MessageFlag,
  type MessageHeader,
  MessageType,
  type MessageTypeName,
  NODE_ID_BYTES,
  type PingBody,
  type PingExtensions,
  type UnknownExtension,
} from "./message.ts";
import { itemBytes } from "./publications.ts";
import { parseVoterList } from "./voter-list.ts";

export type DecodedMessage = { message: BusMessage } | { reason: string };

/** One more than the longest hostname, to detect one that is too long. */
const HOSTNAME_READ_BYTES = 256;

/**
 * Length of Redis 8's internal secret. Redis sends it under the extension type that Valkey uses for a node's IPv4
 * address. An address is shorter, so the length tells them apart.
 */
const SECRET_BYTES = 40;

const TYPE_NAMES = Object.keys(MessageType) as MessageTypeName[];

/**
 * Decodes one complete message as the framer returns it, or returns the reason to ignore it. The link stays open then,
 * as in Redis. The result does not refer to `bytes`, whose memory may be reused.
 */
export function decodeMessage(bytes: Uint8Array): DecodedMessage {
  const wire = new Reader(bytes);
  if (bytes.length < HEADER_BYTES)
    return { reason: `a message of ${bytes.length} bytes is shorter than the header` };
  if (wire.text({ offset: 0, bytes: 4 }) !== SIGNATURE) return { reason: "no RCmb signature" };
  const totalLength = wire.uint32(0, Header.totalLength);
  if (totalLength !== bytes.length) {
    return { reason: `a length field of ${totalLength} in a message of ${bytes.length} bytes` };
  }
  const version = wire.uint16(0, Header.version);
  if (version !== PROTOCOL_VERSION) return { reason: `bus protocol version ${version}` };
  const typeNumber = wire.uint16(0, Header.type);
  const type = TYPE_NAMES[typeNumber];
  if (type === undefined) return { reason: `unknown message type ${typeNumber}` };
  const body = readBody(wire, type);
  if (wire.reason !== "") return { reason: `${MESSAGE_TYPE_LABELS[type]}: ${wire.reason}` };
  const header = readHeader(wire);
  if (body === undefined || wire.reason !== "") {
    return { reason: `${MESSAGE_TYPE_LABELS[type]}: ${wire.reason}` };
  }
  return { message: { ...header, body } };
}

function readHeader(wire: Reader): MessageHeader {
  return {
    sender: wire.nodeId(0, Header.sender),
    currentEpoch: wire.uint64(0, Header.currentEpoch),
    configEpoch: wire.uint64(0, Header.configEpoch),
    replicationOffset: wire.uint64(0, Header.replicationOffset),
    slots: wire.slots(0, Header.slots),
    primaryId: wire.nodeIdOrNone(0, Header.primaryId),
    myIp: wire.address(0, Header.myIp),
    port: wire.uint16(0, Header.port),
    plainPort: wire.uint16(0, Header.plainPort),
    busPort: wire.uint16(0, Header.busPort),
    flags: wire.uint16(0, Header.flags),
    state: wire.bytes[Header.state.offset] === 0 ? "ok" : "fail",
    messageFlags: wire.bytes[Header.messageFlags.offset] ?? 0,
    historyTag: wire.uint32(0, Header.historyTag) || undefined,
    ...readStance(wire),
  };
}

function readBody(wire: Reader, type: MessageTypeName): MessageBody | undefined {
  const start = HEADER_BYTES;
  switch (type) {
    case "ping":
    case "pong":
    case "meet":
      return readPing(wire, type);
    case "fail":
      if (!wire.isLength(HEADER_BYTES + FAIL_BYTES)) return undefined;
      return { type, nodeId: wire.nodeId(start, { offset: 0, bytes: FAIL_BYTES }) };
    case "publish":
    case "publishShard": {
      if (!wire.reaches(start + PUBLISH_HEADER_BYTES)) return undefined;
      if (!wire.isLength(start + itemBytes(wire.bytes, start))) return undefined;
      return { type, count: 1, items: wire.copy(start, wire.bytes.length) };
    }
    case "failoverAuthRequest":
    case "failoverAuthAck":
    case "mfStart":
      return wire.isLength(HEADER_BYTES) ? { type } : undefined;
    case "update":
      if (!wire.isLength(HEADER_BYTES + UPDATE_BYTES)) return undefined;
      return {
        type,
        nodeId: wire.nodeId(start, Update.nodeId),
        configEpoch: wire.uint64(start, Update.configEpoch),
        slots: wire.slots(start, Update.slots),
      };
    case "module": {
      const payloadStart = start + MODULE_HEADER_BYTES;
      if (!wire.reaches(payloadStart)) return undefined;
      if (!wire.isLength(payloadStart + wire.uint32(start, Module.payloadLength))) return undefined;
      return {
        type,
        moduleId: wire.view.getBigUint64(start + Module.moduleId.offset, true),
        moduleType: wire.bytes[start + Module.moduleType.offset] ?? 0,
        payload: wire.copy(payloadStart, wire.bytes.length),
      };
    }
    default:
      return unreachable(type);
  }
}

function readPing(wire: Reader, type: PingBody["type"]): PingBody | undefined {
  const count = wire.uint16(0, Header.count);
  const gossipEnd = HEADER_BYTES + count * GOSSIP_BYTES;
  if (!wire.reaches(gossipEnd)) return undefined;
  const gossip: GossipEntry[] = [];
  for (let at = HEADER_BYTES; at < gossipEnd && wire.reason === ""; at += GOSSIP_BYTES) {
    gossip.push({
      nodeId: wire.nodeId(at, Gossip.nodeId),
      pingSentSeconds: wire.uint32(at, Gossip.pingSent),
      pongReceivedMs:
        wire.uint32(at, Gossip.pongReceived) * 1000 +
        (wire.uint16(at, Gossip.pongMilliseconds) % 1000),
      ip: wire.address(at, Gossip.ip),
      port: wire.uint16(at, Gossip.port),
      busPort: wire.uint16(at, Gossip.busPort),
      flags: wire.uint16(at, Gossip.flags),
      plainPort: wire.uint16(at, Gossip.plainPort),
    });
  }
  const extensions = readExtensions(wire, gossipEnd);
  return extensions === undefined ? undefined : { type, gossip, extensions };
}

function readStance({ bytes }: Reader): Pick<MessageHeader, "stance" | "isSettled"> {
  const bits = bytes[STANCE_OFFSET] ?? 0;
  if ((bits & StanceBits.agrees) === 0) return {};
  const stance = (bits & StanceBits.asks) === StanceBits.asks ? "asks" : "agrees";
  return (bits & SETTLED_BIT) === 0 ? { stance } : { stance, isSettled: true };
}

function readOwnExtension(
  extensions: PingExtensions,
  type: number,
  payload: Uint8Array,
): string | undefined {
  const text = untilZero(latin1Part(payload, 0, payload.length));
  if (type === EXTENSION_VOTERS) {
    const voters = parseVoterList(text);
    if (voters === undefined) return "a malformed list of voters";
    extensions.voters = voters;
  } else {
    const [status, ...others] = text.split(" ", durableShardsMax).map(parseStatus);
    if (status === undefined || !others.every((each) => each !== undefined))
      return "a malformed durable-mode status";
    extensions.status = status;
    if (others.length > 0) extensions.otherStatuses = others;
  }
  return undefined;
}

/** Parses the extensions from `start` to the end of the message. Returns undefined when they do not fill it exactly. */
function readExtensions(wire: Reader, start: number): PingExtensions | undefined {
  const extensions: PingExtensions = {};
  const unknown: UnknownExtension[] = [];
  const forgotten: { nodeId: string; seconds: number }[] = [];
  const flags = wire.bytes[Header.messageFlags.offset] ?? 0;
  // Without the extensions flag, the extension count is garbage: Redis before 7.0 did not clear those bytes.
  let left = (flags & MessageFlag.extensions) === 0 ? 0 : wire.uint16(0, Header.extensions);
  let at = start;
  for (; left > 0; left--) {
    if (!wire.reaches(at + EXTENSION_HEADER_BYTES)) return undefined;
    const length = wire.uint32(at, Extension.length);
    if (length % EXTENSION_ALIGNMENT !== 0) {
      return wire.refuse(`an extension of ${length} bytes is not padded`);
    }
    // Redis would loop forever on an extension that is shorter than its own header.
    if (length < EXTENSION_HEADER_BYTES)
      return wire.refuse(`an extension of ${length} bytes is too short`);
    if (!wire.reaches(at + length)) return undefined;
    const type = wire.uint16(at, Extension.type);
    const payload = wire.copy(at + EXTENSION_HEADER_BYTES, at + length);
    const name = textExtensions.find(([, known]) => known === type)?.[0];
    const portName = portExtensions.find(([, known]) => known === type)?.[0];
    const isSecret = name === "clientIpv4" && payload.length === SECRET_BYTES;
    if (portName !== undefined && length === PORT_EXTENSION_BYTES) {
      extensions[portName] = wire.uint16(at, extensionPort);
    } else if (name !== undefined && !isSecret) {
      const bytes = Math.min(payload.length, HOSTNAME_READ_BYTES);
      const text = wire.text({ offset: at + EXTENSION_HEADER_BYTES, bytes });
      if (text === "") delete extensions[name];
      else extensions[name] = text;
      const valid = name === "hostname" ? isAnnouncedName(text) : isAddressText(text);
      if (!valid) return wire.refuse(`a ${name} with invalid characters`);
    } else if (type === EXTENSION_FORGOTTEN) {
      if (payload.length !== FORGOTTEN_BYTES)
        return wire.refuse("a forgotten-node extension of the wrong length");
      const start = at + EXTENSION_HEADER_BYTES;
      const nodeId = wire.nodeId(start, Forgotten.nodeId);
      forgotten.push({ nodeId, seconds: wire.uint64(start, Forgotten.seconds) });
    } else if (type === EXTENSION_VOTERS || type === EXTENSION_STATUS) {
      const fault = readOwnExtension(extensions, type, payload);
      if (fault !== undefined) return wire.refuse(fault);
    } else {
      unknown.push({ type, payload });
    }
    at += length;
  }
  if (!wire.isLength(at)) return undefined;
  if (forgotten.length > 0) extensions.forgotten = forgotten;
  if (unknown.length > 0) extensions.unknown = unknown;
  return extensions;
}

/** Reads the fields of structs. The first error is stored in `reason`; reading may continue after it. */
class Reader {
  readonly view: DataView;
  reason = "";

  constructor(readonly bytes: Uint8Array) {
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  refuse(reason: string): undefined {
    if (this.reason === "") this.reason = reason;
    return undefined;
  }

  /** Returns true if the message is at least `end` bytes long. Otherwise it records an error. */
  reaches(end: number): boolean {
    if (end <= this.bytes.length) return true;
    this.refuse(`${this.bytes.length} bytes, but its parts need ${end}`);
    return false;
  }

  /** Returns true when the message ends exactly at `end`, as Redis requires. */
  isLength(end: number): boolean {
    if (end === this.bytes.length) return true;
    this.refuse(`${this.bytes.length} bytes instead of ${end}`);
    return false;
  }

  uint16(at: number, field: Field): number {
    return this.view.getUint16(at + field.offset);
  }

  uint32(at: number, field: Field): number {
    return this.view.getUint32(at + field.offset);
  }

  uint64(at: number, field: Field): number {
    const high = this.view.getUint32(at + field.offset);
    if (high >= 0x20_0000) this.refuse("an epoch or offset of 2^53 or more");
    return high * 0x1_0000_0000 + this.view.getUint32(at + field.offset + 4);
  }

  /** Returns the text up to the first NUL or the end of the field, as Latin-1. */
  text(field: Field): string {
    return untilZero(latin1Part(this.bytes, field.offset, field.offset + field.bytes));
  }

  nodeId(at: number, field: Field): string {
    const id = this.text({ offset: at + field.offset, bytes: NODE_ID_BYTES });
    if (!isNodeId(id)) this.refuse("a malformed node id");
    return id;
  }

  nodeIdOrNone(at: number, field: Field): string {
    return this.bytes[at + field.offset] === 0 ? "" : this.nodeId(at, field);
  }

  address(at: number, field: Field): string {
    const ip = this.text({ offset: at + field.offset, bytes: field.bytes });
    if (!isAddressText(ip)) this.refuse("a malformed address");
    return ip;
  }

  slots(at: number, field: Field): Uint8Array {
    return this.copy(at + field.offset, at + field.offset + field.bytes);
  }

  /** Copies a range of the message. It avoids `slice`, which on a Buffer returns a view of the same memory. */
  copy(start: number, end: number): Uint8Array {
    return new Uint8Array(this.bytes.subarray(start, end));
  }
}
