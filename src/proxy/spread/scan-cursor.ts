/**
 * Encodes and decodes the cursor of a SCAN over all shards, and converts it from and to the cursors of the individual
 * servers.
 */

import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { infoVersion } from "../../resp/info-fields.ts";

/**
 * The decoded cursor of a SCAN over all shards. It holds all state, so the client can continue the scan through another
 * node.
 */
export interface Cursor {
  readonly slot: number;
  /** True if the slot is migrating, and the scan has finished the source node and continues on the target node. */
  readonly isAtTarget: boolean;
  /**
   * A 16-bit hash that identifies the server process for which `position` is valid. On any other process, the scan
   * restarts the slot.
   */
  readonly fingerprint: number;
  readonly position: bigint;
}

export const fingerprintMax = 0xffff;

export function cursorAt(slot: number, isAtTarget = false): Cursor {
  return { slot, isAtTarget, fingerprint: 0, position: 0n };
}

/**
 * If the position fits in this many bits, the cursor stays below 2^53. That matters because some clients store it in a
 * double.
 */
const shortBits = 22;

/**
 * Truncates the position of `next` to `shortBits` bits. Positions are incremented starting at their highest bit, so
 * dropping the high bits moves the scan back slightly, and a key may be returned twice. Returns undefined if that would
 * cancel all progress since `from`; the scan must then take another step first.
 */
export function shortened(next: Cursor, from: Cursor): Cursor | undefined {
  const position = BigInt.asUintN(shortBits, next.position);
  if (position === next.position) return next;
  const standsStill =
    next.slot === from.slot && position === BigInt.asUintN(shortBits, from.position);
  return standsStill ? undefined : { ...next, position };
}

/**
 * Encodes the cursor as a decimal number. From the lowest bit up, it holds the slot, `isAtTarget`, the fingerprint and
 * the position.
 */
export function cursorText({ slot, isAtTarget, fingerprint, position }: Cursor): string {
  if (slot >= SLOT_COUNT) return "0";
  const low = slot | (isAtTarget ? 1 << 14 : 0) | (fingerprint << 15);
  return String((position << 31n) | BigInt(low));
}

/**
 * Parses a client's cursor. Like a standalone server, it accepts a sign, an empty string, and anything after a null
 * byte.
 */
export function parseCursor(text: string): Cursor | undefined {
  const match = /^(?:([+-]?)0*(\d{1,20}))?(?:\0|$)/.exec(text);
  const size = BigInt(match?.[2] ?? 0);
  if (match === null || size >= 2n ** 64n) return undefined;
  const value = BigInt.asUintN(64, match[1] === "-" ? -size : size);
  const low = Number(value & 0x7fffffffn);
  return {
    slot: low % SLOT_COUNT,
    isAtTarget: (low & (1 << 14)) !== 0,
    fingerprint: low >> 15,
    position: value >> 31n,
  };
}

/**
 * The SCAN cursor format of a server that scans its slots in ascending order: how it encodes the slot and the position
 * within it.
 */
export interface CursorForm {
  encode(slot: number, position: bigint): bigint;
  decode(cursor: bigint): { readonly slot: number; readonly position: bigint };
}

/**
 * Atoll's long cursor format, which it uses on forwarding links (see `assembly/types/keys/scan-cursor.ts`). The
 * position is a hash.
 */
const atollForm: CursorForm = {
  encode: (slot, position) => (BigInt(slot) << 32n) | reversed(position),
  decode: (cursor) => ({ slot: Number(cursor >> 32n), position: reversed(cursor) }),
};

const laterForm: CursorForm = {
  encode: (slot, position) => (position << 14n) | BigInt(slot),
  decode: (cursor) => ({ slot: Number(cursor) % SLOT_COUNT, position: cursor >> 14n }),
};

/**
 * Determines a server's cursor format from its INFO output. Returns undefined if the server does not scan in slot
 * order.
 */
export function cursorFormOf(info: string): CursorForm | undefined {
  if (infoVersion(info, "atoll") !== undefined) return atollForm;
  const valkey = infoVersion(info, "valkey") ?? 0;
  const redis = infoVersion(info, "redis") ?? 0;
  return valkey >= 800 || redis >= 704 ? laterForm : undefined;
}

/** Returns the lowest 32 bits in reverse order. */
function reversed(value: bigint): bigint {
  const bits = BigInt.asUintN(32, value).toString(2).padStart(32, "0");
  return BigInt(`0b${[...bits].reverse().join("")}`);
}
