/**
 * Encodes and decodes the cursor of a SCAN over all shards, and converts it from and to the cursors of the individual
 * servers.
 */

import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { infoVersion } from "../../resp/info-fields.ts";

/** All state is in the cursor, so a walk can continue on another node. */
export interface Cursor {
  readonly slot: number;
  /** The slot is being moved, and the walk has finished the keys of its source. */
  readonly isAtTarget: boolean;
  /** 16 bits that stand for the process to which `position` means something. Any other begins the slot again. */
  readonly fingerprint: number;
  readonly position: bigint;
}

export const fingerprintMax = 0xffff;

export function cursorAt(slot: number, isAtTarget = false): Cursor {
  return { slot, isAtTarget, fingerprint: 0, position: 0n };
}

/** With a position of this size, the cursor is below 2^53. Some clients keep it in a double. */
const shortBits = 22;

/**
 * Positions count from their highest bit, so dropping the high bits goes back a little, and a key may come twice. Returns
 * undefined if that would undo the step that began at `from`: the walk must take another one first.
 */
export function shortened(next: Cursor, from: Cursor): Cursor | undefined {
  const position = BigInt.asUintN(shortBits, next.position);
  if (position === next.position) return next;
  const standsStill =
    next.slot === from.slot && position === BigInt.asUintN(shortBits, from.position);
  return standsStill ? undefined : { ...next, position };
}

/** The position is in the highest bits. */
export function cursorText({ slot, isAtTarget, fingerprint, position }: Cursor): string {
  if (slot >= SLOT_COUNT) return "0";
  const low = slot | (isAtTarget ? 1 << 14 : 0) | (fingerprint << 15);
  return String((position << 31n) | BigInt(low));
}

/** Accepts what a single server does: a sign, an empty text, and anything after a null byte. */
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

/** How a kind of server that walks its slots in ascending order puts slot and position into its cursor. */
export interface CursorForm {
  encode(slot: number, position: bigint): bigint;
  decode(cursor: bigint): { readonly slot: number; readonly position: bigint };
}

/** The long form of `assembly/types/keys/scan-cursor.ts`, which forwarding links get. The position is a hash. */
const atollForm: CursorForm = {
  encode: (slot, position) => (BigInt(slot) << 32n) | reversed(position),
  decode: (cursor) => ({ slot: Number(cursor >> 32n), position: reversed(cursor) }),
};

const laterForm: CursorForm = {
  encode: (slot, position) => (position << 14n) | BigInt(slot),
  decode: (cursor) => ({ slot: Number(cursor) % SLOT_COUNT, position: cursor >> 14n }),
};

/** Returns the form of the server with this INFO; undefined if it walks all its keys in no order of slots. */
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
