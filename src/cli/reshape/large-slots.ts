/**
 * Finds a slot that is too large for a change of shape. The keeper plans with slots of equal size, and the engine does not
 * count the bytes of a slot, so this adds up the estimates of MEMORY USAGE.
 */
import { keyHashSlot, SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { megabytes } from "../../base/text/megabytes.ts";
import { movedRoomPart } from "../../keeper/reshape/moves.ts";
import type { ReshapePreview } from "../../keeper/reshape/preview.ts";

/** The keeper's own margins cover a slot of this size. */
const HARMLESS_BYTES = 2 ** 20;

export interface KeySize {
  readonly key: string;
  readonly bytes: number;
}

/**
 * A slot moves as a whole, and any shard may get it. So it must fit into the part of a shard's free room that one
 * migration may use. `sizes` is read only if the site has enough data for a larger slot.
 */
export async function largeSlotProblem(
  { present, target, usedBytes, capacityAfterBytes }: ReshapePreview,
  sizes: AsyncIterable<KeySize>,
): Promise<string | undefined> {
  if (present.shards === target.shards || !Number.isFinite(capacityAfterBytes)) return undefined;
  const roomBytes = (capacityAfterBytes - usedBytes) / Math.max(present.shards, target.shards);
  const bytesMax = Math.max(HARMLESS_BYTES, roomBytes * movedRoomPart);
  if (usedBytes <= bytesMax) return undefined;
  const slotBytes = new Float64Array(SLOT_COUNT);
  for await (const { key, bytes } of sizes) {
    const slot = keyHashSlot(key);
    slotBytes[slot] = (slotBytes[slot] ?? 0) + bytes;
  }
  const largest = slotBytes.reduce((left, right) => Math.max(left, right));
  if (largest <= bytesMax) return undefined;
  return (
    `Slot ${slotBytes.indexOf(largest)} holds about ${megabytes(largest)}, but this change has room for only ${megabytes(bytesMax)} in one slot. ` +
    "Trim or split its large keys, spread its keys over several hash tags, or give the boxes more memory."
  );
}
