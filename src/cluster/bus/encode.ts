/**
 * Encodes bus messages, byte for byte as Redis 7.0 does (clusterBuildMessageHdr and clusterSendPing in `cluster.c`).
 * The layouts are in `bus/layout.ts`.
 */

import { assert, unreachable } from "../../base/assert.ts";
import { copyBytes, writeLatin1, writeUint32 } from "../../base/bytes/bytes.ts";
import { isAnnouncedName } from "../../base/net/address.ts";
import { isNodeId } from "../../base/redis/identifiers.ts";
import { statusText } from "../durable/status.ts";
import { SLOT_BITMAP_BYTES } from "../slots/slot-bitmap.ts";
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
  frameCount,
  isPublish,
  type MessageBody,
  MessageFlag,
  MessageType,
  type PingBody,
  type PingExtensions,
} from "./message.ts";
import { itemBytes } from "./publications.ts";
import { voterListText } from "./voter-list.ts";

/**
 * Encodes a message, into the start of `space` if it fits there. Asserts that its values fit the format; one that does
 * not fit is a bug of the caller.
 */
export function encodeMessage(message: BusMessage, space?: Uint8Array): Uint8Array {
  const { body } = message;
  const length = frameCount(body) * HEADER_BYTES + bodyBytes(body);
  const bytes =
    space === undefined || length > space.length
      ? new Uint8Array(length)
      : space.subarray(0, length).fill(0, 0, isPublish(body) ? HEADER_BYTES : length);
  const wire = new Writer(bytes);
  wire.text(0, Header.signature, SIGNATURE);
  wire.uint32(0, Header.totalLength, bytes.length);
  wire.uint16(0, Header.version, PROTOCOL_VERSION);
  wire.uint16(0, Header.port, message.port);
  wire.uint16(0, Header.type, MessageType[body.type]);
  wire.uint64(0, Header.currentEpoch, message.currentEpoch);
  wire.uint64(0, Header.configEpoch, message.configEpoch);
  wire.uint64(0, Header.replicationOffset, message.replicationOffset);
  wire.nodeId(0, Header.sender, message.sender);
  wire.slots(0, Header.slots, message.slots);
  if (message.primaryId !== "") wire.nodeId(0, Header.primaryId, message.primaryId);
  wire.text(0, Header.myIp, message.myIp);
  wire.uint32(0, Header.historyTag, message.historyTag ?? 0);
  wire.uint16(0, Header.plainPort, message.plainPort);
  wire.uint16(0, Header.busPort, message.busPort);
  wire.uint16(0, Header.flags, message.flags);
  bytes[Header.state.offset] = message.state === "ok" ? 0 : 1;
  bytes[Header.messageFlags.offset] = message.messageFlags;
  if (message.stance !== undefined)
    bytes[STANCE_OFFSET] = StanceBits[message.stance] | (message.isSettled ? SETTLED_BIT : 0);
  writeBody(wire, body);
  return bytes;
}

function bodyBytes(body: MessageBody): number {
  switch (body.type) {
    case "ping":
    case "pong":
    case "meet":
      return body.gossip.length * GOSSIP_BYTES + extensionsBytes(body.extensions);
    case "fail":
      return FAIL_BYTES;
    case "publish":
    case "publishShard":
      return body.items.length;
    case "failoverAuthRequest":
    case "failoverAuthAck":
    case "mfStart":
      return 0;
    case "update":
      return UPDATE_BYTES;
    case "module":
      return MODULE_HEADER_BYTES + body.payload.length;
  }
}

function writeBody(wire: Writer, body: MessageBody): void {
  const { bytes } = wire;
  const start = HEADER_BYTES;
  switch (body.type) {
    case "ping":
    case "pong":
    case "meet":
      writePing(wire, body);
      return;
    case "fail":
      wire.nodeId(start, { offset: 0, bytes: FAIL_BYTES }, body.nodeId);
      return;
    case "publish":
    case "publishShard":
      writeRun(wire, body.items);
      return;
    case "failoverAuthRequest":
    case "failoverAuthAck":
    case "mfStart":
      return;
    case "update":
      wire.uint64(start, Update.configEpoch, body.configEpoch);
      wire.nodeId(start, Update.nodeId, body.nodeId);
      wire.slots(start, Update.slots, body.slots);
      return;
    case "module":
      new DataView(bytes.buffer, bytes.byteOffset).setBigUint64(
        start + Module.moduleId.offset,
        body.moduleId,
        true,
      );
      wire.uint32(start, Module.payloadLength, body.payload.length);
      bytes[start + Module.moduleType.offset] = body.moduleType;
      bytes.set(body.payload, start + MODULE_HEADER_BYTES);
      return;
    default:
      unreachable(body);
  }
}

/**
 * Writes a batch of published messages. Each item becomes a bus message of its own, with a copy of the first header.
 */
function writeRun(wire: Writer, items: Uint8Array): void {
  for (let from = 0, to = 0; from < items.length;) {
    const length = itemBytes(items, from);
    if (to > 0) wire.bytes.copyWithin(to, 0, HEADER_BYTES);
    wire.uint32(to, Header.totalLength, HEADER_BYTES + length);
    copyBytes(items, from, length, wire.bytes, to + HEADER_BYTES);
    from += length;
    to += HEADER_BYTES + length;
  }
}

function writePing(wire: Writer, body: PingBody): void {
  let at = HEADER_BYTES;
  for (const entry of body.gossip) {
    wire.nodeId(at, Gossip.nodeId, entry.nodeId);
    wire.uint32(at, Gossip.pingSent, entry.pingSentSeconds);
    wire.uint32(at, Gossip.pongReceived, Math.floor(entry.pongReceivedMs / 1000));
    wire.uint16(at, Gossip.pongMilliseconds, entry.pongReceivedMs % 1000);
    wire.text(at, Gossip.ip, entry.ip);
    wire.uint16(at, Gossip.port, entry.port);
    wire.uint16(at, Gossip.busPort, entry.busPort);
    wire.uint16(at, Gossip.flags, entry.flags);
    wire.uint16(at, Gossip.plainPort, entry.plainPort);
    at += GOSSIP_BYTES;
  }
  wire.uint16(0, Header.count, body.gossip.length);
  const { hostname = "", unknown = [] } = body.extensions;
  assert(isAnnouncedName(hostname), "an announced hostname is a hostname");
  let count = 0;
  for (const [type, text] of textsOf(body.extensions)) {
    const length = textExtensionBytes(text);
    wire.uint32(at, Extension.length, length);
    wire.uint16(at, Extension.type, type);
    wire.text(at, { offset: EXTENSION_HEADER_BYTES, bytes: length }, text);
    at += length;
    count++;
  }
  for (const [name, type] of portExtensions) {
    const port = body.extensions[name];
    if (port === undefined) continue;
    wire.uint32(at, Extension.length, PORT_EXTENSION_BYTES);
    wire.uint16(at, Extension.type, type);
    wire.uint16(at, extensionPort, port);
    at += PORT_EXTENSION_BYTES;
    count++;
  }
  for (const { nodeId, seconds } of body.extensions.forgotten ?? []) {
    const length = EXTENSION_HEADER_BYTES + FORGOTTEN_BYTES;
    wire.uint32(at, Extension.length, length);
    wire.uint16(at, Extension.type, EXTENSION_FORGOTTEN);
    wire.nodeId(at + EXTENSION_HEADER_BYTES, Forgotten.nodeId, nodeId);
    wire.uint64(at + EXTENSION_HEADER_BYTES, Forgotten.seconds, seconds);
    at += length;
    count++;
  }
  for (const { type, payload } of unknown) {
    const length = EXTENSION_HEADER_BYTES + aligned(payload.length);
    wire.uint32(at, Extension.length, length);
    wire.uint16(at, Extension.type, type);
    wire.bytes.set(payload, at + EXTENSION_HEADER_BYTES);
    at += length;
    count++;
  }
  if (count === 0) return;
  wire.uint16(0, Header.extensions, count);
  const flags = Header.messageFlags.offset;
  wire.bytes[flags] = (wire.bytes[flags] ?? 0) | MessageFlag.extensions;
}

function extensionsBytes(extensions: PingExtensions): number {
  const { forgotten = [], unknown = [] } = extensions;
  let length = forgotten.length * (EXTENSION_HEADER_BYTES + FORGOTTEN_BYTES);
  for (const [, text] of textsOf(extensions)) length += textExtensionBytes(text);
  for (const [name] of portExtensions) {
    if (extensions[name] !== undefined) length += PORT_EXTENSION_BYTES;
  }
  for (const { payload } of unknown) length += EXTENSION_HEADER_BYTES + aligned(payload.length);
  return length;
}

/** Returns the type number and the content of each extension whose payload is a string. */
function textsOf(extensions: PingExtensions): [type: number, text: string][] {
  const texts: [number, string][] = [];
  for (const [name, type] of textExtensions) {
    const text = extensions[name] ?? "";
    if (text !== "") texts.push([type, text]);
  }
  const { voters, status, otherStatuses = [] } = extensions;
  if (voters !== undefined) texts.push([EXTENSION_VOTERS, voterListText(voters)]);
  if (status !== undefined)
    texts.push([EXTENSION_STATUS, [status, ...otherStatuses].map(statusText).join(" ")]);
  return texts;
}

/**
 * Returns the encoded size of a string extension, including a terminating NUL, for which Redis always reserves a byte.
 */
function textExtensionBytes(text: string): number {
  return EXTENSION_HEADER_BYTES + aligned(text.length + 1);
}

function aligned(length: number): number {
  return Math.ceil(length / EXTENSION_ALIGNMENT) * EXTENSION_ALIGNMENT;
}

/** Writes numbers and text into the fields of a struct that starts at `at`. */
class Writer {
  constructor(readonly bytes: Uint8Array) {}

  uint16(at: number, field: Field, value: number): void {
    assert(value >= 0 && value <= 0xffff, "the number fits 16 bits");
    this.bytes[at + field.offset] = value >> 8;
    this.bytes[at + field.offset + 1] = value;
  }

  uint32(at: number, field: Field, value: number): void {
    assert(value >= 0 && value <= 0xffff_ffff, "the number fits 32 bits");
    writeUint32(this.bytes, at + field.offset, value);
  }

  uint64(at: number, field: Field, value: number): void {
    assert(value >= 0 && Number.isSafeInteger(value), "epochs and offsets are whole, below 2^53");
    writeUint32(this.bytes, at + field.offset, Math.floor(value / 0x1_0000_0000));
    writeUint32(this.bytes, at + field.offset + 4, value % 0x1_0000_0000);
  }

  /** Writes text that is followed by at least one NUL. */
  text(at: number, field: Field, text: string): void {
    assert(text.length < field.bytes || text === SIGNATURE, "the text and a NUL fit the field");
    if (text !== "") writeLatin1(this.bytes, text, at + field.offset);
  }

  nodeId(at: number, field: Field, id: string): void {
    assert(isNodeId(id), "a node id is 40 characters of 0-9 and a-z");
    writeLatin1(this.bytes, id, at + field.offset);
  }

  slots(at: number, field: Field, slots: Uint8Array): void {
    assert(slots.length === SLOT_BITMAP_BYTES, "a slot bitmap has one bit for each slot");
    this.bytes.set(slots, at + field.offset);
  }
}
