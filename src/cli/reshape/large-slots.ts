/**
 * Finds a slot that is too large for a change of shape. The keeper plans with slots of equal size, and the engine does
 * not count the bytes of a slot, so this adds up the estimates of MEMORY USAGE.
 */

import { keyHashSlot, SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { bytesText } from "../../base/text/format.ts";
import { movedRoomPart } from "../../keeper/reshape/moves.ts";
import type { ReshapePreview } from "../../keeper/reshape/preview.ts";
import type { Findings } from "./consequences.ts";

/** The keeper's own margins cover a slot of this size. */
const HARMLESS_BYTES = 2 ** 20;

const REMEDY =
  "Trim or split its large keys, spread its keys over several hash tags, or give the boxes more memory.";

export interface KeySize {
  readonly key: string;
  readonly bytes: number;
}

/** Checks the change, and also its way back. `sizes` is read only if the site has enough data for too large a slot. */
export async function largeSlotFindings(
  change: ReshapePreview,
  sizes: AsyncIterable<KeySize>,
): Promise<Findings> {
  const { present, target, usedBytes, isUnderWay } = change;
  const none = { obstacles: [], warnings: [] };
  if (present.shards === target.shards && (!isUnderWay || target.shards === 1)) return none;
  const bytesMax = slotBytesMax(change, target.shards, change.capacityAfterBytes);
  const backBytesMax = isUnderWay
    ? Infinity
    : slotBytesMax(change, present.shards, change.capacityBeforeBytes);
  if (usedBytes <= Math.min(bytesMax, backBytesMax)) return none;
  const { slot, bytes } = await largestSlot(sizes);
  const found = `Slot ${slot} holds about ${bytesText(bytes)}`;
  if (bytes > bytesMax) {
    const text = `${found}, but this change has room for only ${bytesText(bytesMax)} in one slot. ${REMEDY}`;
    // A change that is stuck must be able to return, and the large slot may never have moved.
    return change.isWayBack ? { ...none, warnings: [text] } : { ...none, obstacles: [text] };
  }
  if (bytes <= backBytesMax) return none;
  const warning =
    `${found}. Once this change has finished, ` +
    `you can take it back only if no slot exceeds about ${bytesText(backBytesMax)}.`;
  return { ...none, warnings: [warning] };
}

/**
 * A slot moves as a whole, so it must fit into the free room of the shard that gets it. One of several shards then
 * keeps it on top of an equal share of the data, and must still have room for writes. A single shard needs no such
 * margin, because its final size does not depend on the sizes of the slots.
 */
function slotBytesMax(
  { present, target, usedBytes }: ReshapePreview,
  shards: number,
  capacityBytes: number,
): number {
  if (!Number.isFinite(capacityBytes)) return Infinity;
  const roomBytes = (capacityBytes - usedBytes) / Math.max(present.shards, target.shards);
  return Math.max(HARMLESS_BYTES, shards === 1 ? roomBytes : roomBytes * movedRoomPart);
}

async function largestSlot(
  sizes: AsyncIterable<KeySize>,
): Promise<{ slot: number; bytes: number }> {
  const slotBytes = new Float64Array(SLOT_COUNT);
  for await (const { key, bytes } of sizes) {
    const slot = keyHashSlot(key);
    slotBytes[slot] = (slotBytes[slot] ?? 0) + bytes;
  }
  const bytes = slotBytes.reduce((left, right) => Math.max(left, right));
  return { slot: slotBytes.indexOf(bytes), bytes };
}
