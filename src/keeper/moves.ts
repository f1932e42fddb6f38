/** Plans the next slot migration for `decide.ts`, so that all shards end up with about the same number of slots. */

import { assert } from "../base/assert.ts";
import { fitTolerance } from "../base/memory-shares.ts";
import { sharesOf, type Transfer, transfersOf } from "../base/redis/slot-shares.ts";
import { megabytes } from "../base/text/megabytes.ts";
import { bytesNeeded } from "./box-memory.ts";
import { moveBytesMax, slotTolerance } from "./limits.ts";
import type { MemoryPlan } from "./memory-plan.ts";
import { isLive, type LiveShard, type Shard } from "./placement.ts";
import { countOf, lastOf } from "./ranges.ts";
import { type Task, task, type Wait, wait } from "./verdict.ts";

/** A partial migration fills only this part of the room in its target, because slots differ in size. */
const movedRoomPart = 0.8;

/**
 * Returns the next slot migration, or a reason to wait if memory is short. `dissolved` is the number of shards at the
 * end of the list that must give up all their slots.
 */
export function nextMove(
  shards: readonly Shard[],
  memory: MemoryPlan,
  dissolved = 0,
): Task | Wait | undefined {
  const [transfer] = neededTransfers(shards, dissolved);
  if (transfer === undefined) return undefined;
  const source = transfer.source.primary;
  const target = transfer.target.primary;
  const bytesPerSlot = source.usedBytes / countOf(source.slots);
  // On an overbooked box, the target's limit rises as the shards beside it shrink. So the slots move in smaller parts.
  const isOverbooked = memory.boxes.some((box) => box.isOverbooked && box.holds(target.id));
  const roomBytes = (target.limitBytes - target.usedBytes) * movedRoomPart;
  const mostBytes = Math.min(
    moveBytesMax,
    isOverbooked && roomBytes > bytesPerSlot ? roomBytes : Infinity,
  );
  const count = Math.max(1, Math.min(transfer.count, Math.floor(mostBytes / bytesPerSlot)));
  const bytes = count * bytesPerSlot;
  const what = `${count} slots from ${source.shown} to ${target.shown}`;
  // A new box must not cost a cache its keys. But in a cache that is full anyway, new writes soon fill the target too,
  // and the slots would never even out.
  const isEvicting = source.usedBytes * fitTolerance >= source.limitBytes && !isOverbooked;
  const mayEvict = dissolved > 0 || isEvicting || target.site.limitingBoxes === undefined;
  // The target primary and all its replicas receive the data, so each of them needs enough memory.
  for (const node of transfer.target.copies.values()) {
    const { shown, report } = node.box;
    if (report.freeBytes < bytesNeeded(bytes)) {
      const needed = megabytes(bytesNeeded(bytes), "rounded up");
      const free = megabytes(report.freeBytes, "rounded up");
      return wait(`${what} need ${needed}, but ${shown} has ${free} free`);
    }
    if (!(node.evicts && mayEvict) && node.usedBytes + bytes > node.limitBytes) {
      const needed = megabytes(bytes, "rounded up");
      return wait(`${what} need ${needed}, which is beyond the memory limit of ${node.shown}`);
    }
  }
  const slots = lastOf(source.slots, count);
  const action = { kind: "move", port: source.port, slots, targetId: target.id } as const;
  return task(source.box, action, `move ${what}`);
}

export function neededTransfers(
  shards: readonly Shard[],
  dissolved: number,
): Transfer<LiveShard>[] {
  assert(shards.every(isLive), "a shard gets its primary before slots move");
  const holders = shards.map((node, at) => ({
    node,
    slotCount: countOf(node.primary.slots),
    weight: at < shards.length - dissolved ? 1 : 0,
  }));
  return transfersOf(sharesOf(holders, slotTolerance) ?? []);
}
