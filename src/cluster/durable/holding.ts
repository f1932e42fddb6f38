/** The slots of a durable shard and its part in a move of slots, as its member list records them (`moves.ts`). */
import { SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { addSlot, emptySlots, slotRanges } from "../slots/slot-bitmap.ts";

/** Slot ranges in ascending order, such as `0-5460:6000-6000`. Equal sets have equal texts. */
export type Slots = string;

/** The target's list says `awaited`. The source's list says `offered`, and then `given`. */
export type Stage = "awaited" | "offered" | "given";

export interface Move {
  readonly stage: Stage;
  /** The number of the shard at the other end. */
  readonly peer: number;
  /** The source's list when the move began. They identify the move. */
  readonly term: number;
  readonly version: number;
  readonly slots: Slots;
}

export interface Holding {
  readonly slots: Slots;
  readonly move?: Move;
}

export const allSlots: Holding = { slots: `0-${SLOT_COUNT - 1}` };
export const noSlots: Holding = { slots: "" };

/** Each event of the cluster needs the same few bitmaps. */
const knownBitmaps = new Map<Slots, Uint8Array>();
const knownBitmapsMax = 256;

/** The result must not be changed. */
export function bitmapOf(slots: Slots): Uint8Array {
  const known = knownBitmaps.get(slots);
  if (known !== undefined) return known;
  const bitmap = emptySlots();
  for (const [first, last] of rangesOf(slots))
    for (let slot = first; slot <= last; slot++) addSlot(bitmap, slot);
  if (knownBitmaps.size >= knownBitmapsMax) knownBitmaps.clear();
  knownBitmaps.set(slots, bitmap);
  return bitmap;
}

export function slotsIn(bitmap: Uint8Array): Slots {
  return slotRanges(bitmap)
    .map((range) => range.join("-"))
    .join(":");
}

function rangesOf(slots: Slots): (readonly [first: number, last: number])[] {
  return [...slots.matchAll(/(\d+)-(\d+)/g)].map(([, first, last]) => [
    Number(first),
    Number(last),
  ]);
}

/** Formats a holding as `slots`, or as `slots/stage.peer.term.version.slots` during a move. */
export function holdingText({ slots, move }: Holding): string {
  if (move === undefined) return slots;
  return `${slots}/${[move.stage, move.peer, move.term, move.version, move.slots].join(".")}`;
}

const ranges = "\\d{1,5}-\\d{1,5}(?::\\d{1,5}-\\d{1,5})*";
const holdingPattern = new RegExp(
  `^(${ranges})?(?:/(awaited|offered|given)\\.(\\d{1,3})\\.(\\d{1,15})\\.(\\d{1,15})\\.(${ranges}))?$`,
);

/** Returns undefined if the text is not a valid holding. */
export function parseHolding(text: string): Holding | undefined {
  const [whole, slots = "", stage, peer, term, version, moved = ""] =
    holdingPattern.exec(text) ?? [];
  if (whole === undefined || !isAscending(slots) || !isAscending(moved)) return undefined;
  if (stage === undefined) return { slots };
  const order = { term: Number(term), version: Number(version) };
  return { slots, move: { stage: stage as Stage, peer: Number(peer), ...order, slots: moved } };
}

function isAscending(slots: Slots): boolean {
  return rangesOf(slots).every(
    ([first, last], at, all) =>
      (all[at - 1]?.[1] ?? -1) < first && first <= last && last < SLOT_COUNT,
  );
}
