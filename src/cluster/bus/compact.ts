/**
 * Run-length encoding of bus messages, which `io/net/bus-link.ts` uses between Atoll nodes on a closed bus.
 *
 * A settled site sends only short pings, so it can be healthy on a slow or lossy network. After a failure, all nodes
 * send full messages of more than 2 KB, which would overload that network just when an election needs it. Most of a
 * message is the bitmap of slots and padding, so its compact form usually fits one small packet.
 *
 * A compact frame has its own signature and its length. Pieces follow, each of which begins with a count from 1 to 127.
 * If the count has `RUN_BIT`, the next byte is repeated that many times. Otherwise that many bytes follow unchanged.
 */
import { uint32At, writeLatin1, writeUint32 } from "../../base/bytes/bytes.ts";
import { hasSignature } from "./framer.ts";
import {
  COMPACT_BIT,
  COMPACT_SIGNATURE,
  HEADER_BYTES,
  Header,
  SIGNATURE,
  STANCE_OFFSET,
} from "./layout.ts";

/** Longer messages are sent unchanged. This also bounds the memory into which a received frame can expand. */
export const expandedBytesMax = 8192;

const PREFIX_BYTES = Header.version.offset;
const RUN_BIT = 0x80;
const COUNT_MAX = 0x7f;

/** A frame is expanded here, and then copied with its exact length. */
const space = new Uint8Array(expandedBytesMax);

export function isCompact(frame: Uint8Array): boolean {
  return hasSignature(frame, 0, COMPACT_SIGNATURE);
}

/** Returns true if the frame is a full message whose sender accepts compact frames. */
export function offersCompact(frame: Uint8Array): boolean {
  return ((frame[STANCE_OFFSET] ?? 0) & COMPACT_BIT) !== 0 && hasSignature(frame, 0, SIGNATURE);
}

/** Returns a copy of a full message with the bit that offers to accept another kind of frame. */
export function withOffer(message: Uint8Array, bit: number): Uint8Array {
  const copy = new Uint8Array(message);
  copy[STANCE_OFFSET] = (copy[STANCE_OFFSET] ?? 0) | bit;
  return copy;
}

/** A run of fewer than three bytes would save nothing. */
function startsRun(bytes: Uint8Array, at: number): boolean {
  return bytes[at] === bytes[at + 1] && bytes[at] === bytes[at + 2];
}

export function compact(message: Uint8Array): Uint8Array {
  const { length } = message;
  const frame = new Uint8Array(PREFIX_BYTES + length + Math.ceil(length / COUNT_MAX) + 1);
  let end = PREFIX_BYTES;
  for (let at = 0; at < length;) {
    const start = at;
    const limit = Math.min(start + COUNT_MAX, length);
    if (startsRun(message, start)) {
      const byte = message[start] as number;
      while (at < limit && message[at] === byte) at++;
      frame[end++] = RUN_BIT | (at - start);
      frame[end++] = byte;
    } else {
      while (at < limit && !startsRun(message, at)) at++;
      frame[end++] = at - start;
      frame.set(message.subarray(start, at), end);
      end += at - start;
    }
  }
  writeLatin1(frame, COMPACT_SIGNATURE, Header.signature.offset);
  writeUint32(frame, Header.totalLength.offset, end);
  return frame.subarray(0, end);
}

/** Returns the message in a compact frame, or undefined if the frame is malformed. */
export function expand(frame: Uint8Array): Uint8Array | undefined {
  let end = 0;
  for (let at = PREFIX_BYTES; at < frame.length;) {
    const head = frame[at++] as number;
    const count = head & COUNT_MAX;
    const isRun = (head & RUN_BIT) !== 0;
    const next = at + (isRun ? 1 : count);
    if (count === 0 || next > frame.length || end + count > space.length) return undefined;
    if (isRun) space.fill(frame[at] as number, end, end + count);
    else space.set(frame.subarray(at, next), end);
    end += count;
    at = next;
  }
  const isComplete = end >= HEADER_BYTES && end === uint32At(space, Header.totalLength.offset);
  return isComplete ? space.slice(0, end) : undefined;
}
