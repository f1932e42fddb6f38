/**
 * The format of a tunnel, after the `+OK` to its handshake. That is `REPLCONF atoll-tunnel <version>` for the only
 * primary, and `REPLCONF atoll-forward <version>:<ID of the forwarding node>` for one of several owners. Both
 * directions are a series of frames:
 *
 *     byte 0      1 to 3      4 to 7       from 8
 *          type   value       client's ID  `value` bytes, only in frames with a payload
 *
 * Numbers are little-endian. The entry node chooses the IDs. A frame for an unknown ID is ignored, because the other
 * end may have sent it before it learnt that the client is gone.
 */
import { attempt } from "../../base/attempt.ts";
import { copyBytes, utf8, utf8Text } from "../../base/bytes/bytes.ts";
import type { Login } from "../../node/clients/plain-client.ts";

export const tunnelOption = "atoll-tunnel";
export const ownerTunnelOption = "atoll-forward";
/** Any change to the frames or to the next two constants needs a new version. */
export const tunnelVersion = "1";
/**
 * The flow-control window: how many bytes may be sent per client and direction before the receiver must grant more
 * credit.
 */
export const windowBytes = 256 * 1024;
export const payloadBytesMax = 32 * 1024;

export const headerBytes = 8;
export const idMax = 2 ** 30 - 1;
/** The client ID in frames that belong to no client (Ping and Pong). */
export const noId = 0;

export enum FrameType {
  /** Sent by the forwarding node to announce a new client. The payload is an encoded `Opening` or `ChannelLogin`. */
  Open = 1,
  /** Carries bytes of a client's requests or replies. */
  Data = 2,
  /** Allows the other end to send `value` more bytes of Data for this client. */
  Credit = 3,
  /**
   * No more Data follows for this client. If the primary sends it, the client is closed once it has received all data.
   */
  End = 4,
  /** Sent by the forwarding node when the client has stopped sending. Buffered Data may still follow. */
  PeerDone = 5,
  /**
   * The client's connection is closed, and its replies are dropped. If the forwarding node sends it, Data and End may
   * still follow.
   */
  Gone = 6,
  Ping = 7,
  Pong = 8,
  // Only a tunnel to one of several owners has the following frames. Each has a payload.
  /** The forwarding node changes a client's `ChannelLogin`. All commands of that client have their replies. */
  Login = 9,
  /** The forwarding node says, in decimal digits, how many bytes of further replies the client can take. */
  Limit = 10,
  /** The owner answers Open with the ID that the client has there. */
  Admitted = 11,
  /** The owner answers Open or Login with an error. No Data after that frame has run, and the channel ends. */
  Refused = 12,
}

const bufferBytesMin = 16 * 1024;

/** A growable buffer for frames. It has no size limit, so the code that fills it must enforce one. */
class FrameBuffer {
  bytes = new Uint8Array(bufferBytesMin);
  protected start = 0;
  protected end = 0;

  get length(): number {
    return this.end - this.start;
  }

  /**
   * Makes room for `length` more bytes. It allocates a new buffer instead of moving bytes in place, so existing views
   * stay valid.
   */
  protected reserve(length: number): void {
    if (this.end + length <= this.bytes.length) return;
    const bytes = new Uint8Array(Math.max(bufferBytesMin, 2 * (this.length + length)));
    bytes.set(this.bytes.subarray(this.start, this.end));
    this.bytes = bytes;
    this.end = this.length;
    this.start = 0;
  }
}

/** Collects the frames that are sent together. */
export class FrameWriter extends FrameBuffer {
  /** The offset of the last frame, if that is a Data frame, and otherwise -1. */
  private lastDataAt = -1;

  add(type: FrameType, id: number, value = 0): void {
    this.reserve(headerBytes);
    putWord(this.bytes, this.end, type | (value << 8));
    putWord(this.bytes, this.end + 4, id);
    this.lastDataAt = type === FrameType.Data ? this.end : -1;
    this.end += headerBytes;
  }

  /** Data that follows Data of the same client joins that frame, so that the other end runs a pipeline in one step. */
  addPayload(type: FrameType, id: number, from: Uint8Array, offset: number, length: number): void {
    const { bytes, lastDataAt } = this;
    const joinedLength = this.end - lastDataAt - headerBytes + length;
    const joins =
      type === FrameType.Data &&
      lastDataAt >= 0 &&
      joinedLength <= payloadBytesMax &&
      wordAt(bytes, lastDataAt + 4) === id;
    if (joins) putWord(bytes, lastDataAt, type | (joinedLength << 8));
    else this.add(type, id, length);
    this.reserve(length);
    copyBytes(from, offset, length, this.bytes, this.end);
    this.end += length;
  }

  /**
   * Removes one client's unsent Data frames. Its End frame is changed to Gone, because End would imply that no reply is
   * missing.
   */
  removeData(id: number): void {
    const { bytes, end } = this;
    this.clear();
    for (let at = 0; at < end;) {
      const next = at + frameBytes(bytes, at);
      if (bytes[at] === FrameType.End && wordAt(bytes, at + 4) === id) bytes[at] = FrameType.Gone;
      if (bytes[at] !== FrameType.Data || wordAt(bytes, at + 4) !== id) {
        bytes.copyWithin(this.end, at, next);
        this.end += next - at;
      }
      at = next;
    }
  }

  clear(): void {
    this.end = 0;
    this.lastDataAt = -1;
  }
}

/** Splits input into frames. The fields describe the frame that `next` read most recently. */
export class FrameReader extends FrameBuffer {
  type = FrameType.Ping;
  id = noId;
  value = 0;
  /** Offset of the current frame's payload in `bytes`. */
  offset = 0;
  /** Describes the protocol error, if the input contains an invalid frame. */
  fault: string | undefined;

  push(chunk: Uint8Array): void {
    this.reserve(chunk.length);
    this.bytes.set(chunk, this.end);
    this.end += chunk.length;
  }

  /** Advances to the next frame. Returns false if that frame is incomplete or invalid. */
  next(): boolean {
    const { bytes, start } = this;
    if (this.length < headerBytes) return false;
    this.type = bytes[start] as number;
    this.value = wordAt(bytes, start) >>> 8;
    this.id = wordAt(bytes, start + 4);
    this.fault = headerFault(this.type, this.id, this.value);
    const length = frameBytes(bytes, start);
    if (this.fault !== undefined || this.length < length) return false;
    this.offset = start + headerBytes;
    this.start += length;
    return true;
  }

  /** Reuses the space of the frames that were read. Their payloads become invalid. */
  compact(): void {
    if (this.start === 0) return;
    if (this.length > 0) this.bytes.copyWithin(0, this.start, this.end);
    this.end = this.length;
    this.start = 0;
  }
}

function headerFault(type: FrameType, id: number, value: number): string | undefined {
  if (type < FrameType.Open || type > FrameType.Refused)
    return `received a frame of the unknown type ${type}`;
  const isPing = type === FrameType.Ping || type === FrameType.Pong;
  const isIdValid = isPing ? id === noId : id > noId && id <= idMax;
  if (!isIdValid) return `received a frame with the invalid client ID ${id >>> 0}`;
  const valueMax = type === FrameType.Credit ? windowBytes : payloadBytesMax;
  const hasValue = type === FrameType.Credit || hasPayload(type);
  const isValueValid = hasValue ? value > 0 && value <= valueMax : value === 0;
  return isValueValid
    ? undefined
    : `received a frame of type ${type} with the invalid value ${value}`;
}

function hasPayload(type: FrameType): boolean {
  return type <= FrameType.Data || type >= FrameType.Login;
}

function frameBytes(bytes: Uint8Array, at: number): number {
  return headerBytes + (hasPayload(bytes[at] as number) ? wordAt(bytes, at) >>> 8 : 0);
}

function wordAt(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}

function putWord(bytes: Uint8Array, at: number, word: number): void {
  bytes[at] = word;
  bytes[at + 1] = word >> 8;
  bytes[at + 2] = word >> 16;
  bytes[at + 3] = word >> 24;
}

/** The description of a new client that the primary receives in an Open frame. It is encoded as a JSON array. */
export interface Opening {
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly login: Login | undefined;
  /**
   * Set if the client has not logged in and the forwarding node requires a password. Encoded as null in place of the
   * user name.
   */
  readonly needsPassword?: true;
}

/** Addresses appear in CLIENT LIST, MONITOR and the log, so they must not have spaces, quotes or line ends. */
export function isAddress(value: unknown): value is string {
  return typeof value === "string" && /^[\w.:%[\]-]{0,80}$/.test(value);
}

export function encodeOpening(opening: Opening): Uint8Array {
  const { remoteAddress, localAddress, login, needsPassword } = opening;
  const fields = [remoteAddress, localAddress].map((text) => (isAddress(text) ? text : ""));
  if (login !== undefined) fields.push(login.user);
  if (login?.password !== undefined) fields.push(login.password);
  return utf8(JSON.stringify(needsPassword ? [...fields, null] : fields));
}

/** Decodes the payload of an Open frame. Returns undefined if it is invalid. */
export function decodeOpening(bytes: Uint8Array): Opening | undefined {
  const fields: unknown = attempt(() => JSON.parse(utf8Text(bytes)));
  if (!Array.isArray(fields) || fields.length > 4) return undefined;
  const needsPassword = fields.length === 3 && fields[2] === null;
  if (needsPassword) fields.pop();
  if (!fields.every((field) => typeof field === "string")) return undefined;
  const [remoteAddress, localAddress, user, password] = fields;
  if (!isAddress(remoteAddress) || !isAddress(localAddress)) return undefined;
  const login = user === undefined ? undefined : { user, password };
  return { remoteAddress, localAddress, login, ...(needsPassword && { needsPassword }) };
}
