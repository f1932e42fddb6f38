/**
 * Encodes and decodes short pings, which replace full pings while a cluster is healthy and unchanged. Only Atoll has
 * them, and they are sent only to a node that has offered to accept them. The rules are in `membership/short-pings.ts`.
 */
import { uint32At, writeLatin1, writeUint32 } from "../../base/bytes/bytes.ts";
import { SHORT_BYTES, SHORT_SIGNATURE, Short } from "./layout.ts";

/**
 * The types of short ping; the index is the type's number on the wire. "retry" answers a short ping, and asks for a
 * full ping instead.
 */
const types = ["ping", "pong", "retry"] as const;

export interface ShortPing {
  readonly type: (typeof types)[number];
  /** The sender's replication offset. */
  readonly offset: number;
}

const wordRange = 2 ** 32;

/** Returns a buffer for `encodeShortPing`, which already has the fields that never change. */
export function newShortFrame(): Uint8Array {
  const frame = new Uint8Array(new ArrayBuffer(SHORT_BYTES));
  writeLatin1(frame, SHORT_SIGNATURE, Short.signature.offset);
  writeUint32(frame, Short.totalLength.offset, SHORT_BYTES);
  return frame;
}

export function encodeShortPing({ type, offset }: ShortPing, frame: Uint8Array): Uint8Array {
  const at = Short.replicationOffset.offset;
  writeUint32(frame, at, Math.floor(offset / wordRange));
  writeUint32(frame, at + 4, offset % wordRange);
  frame[Short.type.offset] = types.indexOf(type);
  return frame;
}

const signatureWord = uint32At(newShortFrame(), Short.signature.offset);

/** Returns true if a short ping begins at `at`. The signature and the length field must have arrived. */
export function startsShortPing(bytes: Uint8Array, at: number): boolean {
  return (
    uint32At(bytes, at) === signatureWord &&
    uint32At(bytes, at + Short.totalLength.offset) === SHORT_BYTES
  );
}

/** Returns undefined unless the frame is a valid short ping. */
export function decodeShortPing(frame: Uint8Array): ShortPing | undefined {
  if (frame.length !== SHORT_BYTES || !startsShortPing(frame, 0)) return undefined;
  const at = Short.replicationOffset.offset;
  const offset = uint32At(frame, at) * wordRange + uint32At(frame, at + 4);
  const type = types[frame[Short.type.offset] as number];
  return type === undefined || offset > Number.MAX_SAFE_INTEGER ? undefined : { type, offset };
}
