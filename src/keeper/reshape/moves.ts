/**
 * Plans the slot migrations of a change of shape. A box may hold both the source and the target, and then has the
 * moving keys twice. So the slots move in parts that leave room for the clients' writes, and for the way back.
 */
import { assert } from "../../base/assert.ts";
import { fitTolerance } from "../../base/memory-shares.ts";
import type { Transfer } from "../../base/redis/slot-shares.ts";
import {
  emptyShardBytes,
  memoryFactor,
  memoryReserveBytes,
  moveBytesMax,
  reshapeDiskReserveBytes,
  reshapeFullPart,
} from "../limits.ts";
import { type MemoryPlan, memoryOf } from "../memory-plan.ts";
import { neededTransfers } from "../moves.ts";
import type { LiveShard, Shard } from "../placement.ts";
import { countOf, lastOf } from "../ranges.ts";
import { type Task, task, type Wait, wait } from "../verdict.ts";
import { PooledMemory } from "./pooled-memory.ts";

/**
 * One migration fills at most this part of the room in its target, because slots differ in size and clients write too.
 */
export const movedRoomPart = 0.5;

interface Bound {
  readonly bytes: number;
  /** What is wrong if not even one slot fits. */
  readonly lack: string;
}

/** Like `nextMove`. If one migration does not fit, another may make room for it. */
export function nextPartialMove(
  shards: readonly Shard[],
  memory: MemoryPlan,
  dissolved = 0,
): Task | Wait | undefined {
  const verdicts = neededTransfers(shards, dissolved).map((each) => partOf(each, memory));
  return verdicts.find(({ kind }) => kind === "task") ?? verdicts[0];
}

function partOf(transfer: Transfer<LiveShard>, memory: MemoryPlan): Task | Wait {
  const source = transfer.source.primary;
  const target = transfer.target.primary;
  const bytesPerSlot = source.usedBytes / countOf(source.slots);
  // A cache that has filled up during the change evicts keys anyway, and would never have room again.
  const isEvicting = target.evicts && target.usedBytes * fitTolerance >= target.limitBytes;
  const bounds = [...machineBounds(transfer), ...(isEvicting ? [] : planBounds(transfer, memory))];
  const lack = bounds.find(({ bytes }) => bytes < bytesPerSlot)?.lack;
  if (lack !== undefined) return wait(`${lack} for more slots of ${source.shown}`);
  const mostBytes = Math.min(
    isEvicting ? emptyShardBytes * movedRoomPart : moveBytesMax,
    ...bounds.map(({ bytes }) => bytes),
  );
  const count = Math.max(1, Math.min(transfer.count, Math.floor(mostBytes / bytesPerSlot)));
  const slots = lastOf(source.slots, count);
  const action = { kind: "move", port: source.port, slots, targetId: target.id } as const;
  return task(source.box, action, `move ${count} slots from ${source.shown} to ${target.shown}`);
}

function machineBounds({ target }: Transfer<LiveShard>): Bound[] {
  return [...target.copies.keys()].flatMap(({ shown, report }) => [
    {
      bytes: ((report.freeBytes - memoryReserveBytes) / memoryFactor) * movedRoomPart,
      lack: `${shown} has too little free memory`,
    },
    {
      bytes: ((report.diskFreeBytes ?? Infinity) - reshapeDiskReserveBytes) * movedRoomPart,
      lack: `${shown} has too little disk space`,
    },
  ]);
}

function planBounds({ source, target }: Transfer<LiveShard>, memory: MemoryPlan): Bound[] {
  const { id, usedBytes, limitBytes, shown } = target.primary;
  const ofBoxes = [...target.copies].flatMap(([box, node]) => {
    const pool = memoryOf(memory, box);
    assert(pool instanceof PooledMemory, "memory is pooled during a change of shape");
    const count = pool.copies.length + Number(!pool.holds(id));
    const lack = `${box.shown} has too little memory`;
    return [
      { bytes: (pool.roomWith(count) / count) * movedRoomPart, lack },
      // A box that also holds the source gets its room back after the migration.
      { bytes: source.copies.has(box) ? Infinity : pool.roomWith(count, reshapeFullPart), lack },
      {
        bytes: (node.site.configuredBytes || Infinity) * reshapeFullPart - usedBytes,
        lack: `the maxmemory of ${node.shown} is too low`,
      },
    ];
  });
  const bytes = (limitBytes - usedBytes) * movedRoomPart;
  return [...ofBoxes, { bytes, lack: `the memory limit of ${shown} is too low` }];
}
